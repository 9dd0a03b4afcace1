/// The sums from which the cores of a simulated node borrow (`NodeBudgets`).
internal import Base

// @unchecked Sendable: real cores are threads, but a whole world runs on one.
final class SimSums: @unchecked Sendable {
    private var sums = NodeBudgets.Kind.allCases.map { _ in 0 }

    @Sendable func add(_ kind: NodeBudgets.Kind, _ change: Int) -> Int {
        sums[kind.rawValue] += change
        return sums[kind.rawValue]
    }
}
