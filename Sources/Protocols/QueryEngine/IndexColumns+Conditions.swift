/// Whether an index with conditions has entries for all rows that a query may return.
internal import Base
internal import JSONBytes
internal import QuerySyntax

extension IndexColumns {
    /// Compares its conditions with those that the rows of a query meet.
    /// - Returns: a bit for each of the query's conditions that all indexed rows meet, and the
    ///   first condition of the index that the query does not ensure.
    func compare(
        with given: [Condition], of asking: Query
    ) -> (met: UInt64, lacking: IndexCondition?) {
        var met: UInt64 = 0
        for (place, own) in query.conditions.enumerated() {
            let related = given.indices.filter {
                asking.reads(given[$0].column, as: own.column, of: self)
            }
            guard related.contains(where: { given[$0].implies(own) }) else {
                return (0, conditions[place])
            }
            for number in related where own.implies(given[number]) { met |= 1 << number }
        }
        return (met, nil)
    }
}

extension IndexCondition {
    /// The obstacle of a query without it.
    var obstacle: String {
        let words = [(column.path ?? column.name).cited, "as", column.type, operation]
        return "where lacks its condition "
            + (words + constants.map(\.cited)).joined(separator: " ")
    }
}

extension Condition {
    /// Whether each cell that meets it also meets another condition on the same column. It may
    /// miss that, but is never wrong about it.
    fileprivate func implies(_ other: Condition) -> Bool {
        switch operation {
        case .isNull: other.operation == .isNull
        // A `float64` is compared by its rank, which is also its constant.
        case .equal, .among:
            numbers.allSatisfy { !$0.isExact || other.holds(for: .number($0.floor)) }
                && texts.allSatisfy { $0.withUnsafeBytes { other.holds(for: .bytes($0)) } }
        default:
            other.operation == .notNull
                || operation == other.operation && numbers == other.numbers && texts == other.texts
                    && containment?.constant == other.containment?.constant
        }
    }
}
