/// One core's use of a limit of the whole node.
///
/// A core may take all that the others leave, so the one connection of an application gets as much
/// on 63 cores as on one. It may always take its minimum, so no other core can starve it. Together
/// the cores can therefore exceed the limit by their minimums, if one has borrowed first.
package struct CoreShare: Sendable {
    /// A core reports its use in steps of an even share divided by this number, so that small
    /// requests touch no shared memory.
    private static let stepsPerShare = 16

    package let total: Int
    package let minimum: Int
    private let step: Int
    private let kind: NodeBudgets.Kind
    private let add: NodeBudgets.Addition?
    private var reported = 0

    fileprivate init(_ kind: NodeBudgets.Kind, total: Int, least: Int, in budgets: NodeBudgets) {
        (self.kind, self.total, add) = (kind, total, budgets.add)
        minimum = max(least, total / budgets.cores)
        step = max(1, total / budgets.cores / Self.stepsPerShare)
    }

    /// What this core holds. Its owner keeps it current.
    package var used = 0 {
        didSet { if used < reported || used - reported >= step { report() } }
    }

    /// What this core may hold at present.
    package var limit: Int {
        guard let add else { return minimum }
        return max(minimum, total - (add(kind, 0) - reported))
    }

    package func hasRoom(for more: Int) -> Bool { used + more <= minimum || used + more <= limit }

    private mutating func report() {
        let rounded = used - used % step
        _ = add?(kind, rounded - reported)
        reported = rounded
    }
}

/// The sums of what the cores of a node hold. The host keeps them, because units share no memory.
package struct NodeBudgets: Sendable {
    package enum Kind: Int, CaseIterable, Sendable {
        case connections, requestBytes, responseBytes
        case smallLockWaitBytes, largeLockWaitBytes
        case watches, watchBytes
        case waitingReads
    }

    /// Changes a sum atomically, and returns its new value.
    package typealias Addition = @Sendable (Kind, Int) -> Int

    package let cores: Int
    fileprivate let add: Addition?

    /// - Parameter add: without it, each core keeps to its minimum.
    package init(cores: Int = 1, add: Addition? = nil) { (self.cores, self.add) = (cores, add) }

    /// - Parameter least: a core's minimum, if an even share is less.
    package func share(of kind: Kind, total: Int, least: Int = 0) -> CoreShare {
        CoreShare(kind, total: total, least: least, in: self)
    }
}
