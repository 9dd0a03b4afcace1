/// The order of a stored number and a bound, for comparisons of transactions.
internal import Base

extension Transaction.Comparison.Order {
    /// A value is a number exactly if an increment accepts it.
    func holds(for current: VersionedValue?, bound: Int64) -> Bool {
        let found: Int64? = if let current { Int64(canonical: current.value) } else { 0 }
        guard let number = found else { return false }
        return switch self {
        case .less: number < bound
        case .atMost: number <= bound
        case .greater: number > bound
        case .atLeast: number >= bound
        }
    }
}
