/// The messages of a merge. Like all about placement, they may be lost, delayed or duplicated.
package import Raft
package import Replication

package enum MergeMessage: Hashable, Sendable {
    /// From the director to the leader of a region. It is dropped at any other epoch.
    case order(RegionRoute, MergeStep)
    /// The answer to `ask` without an obstacle: the most thousandths of an event loop that the
    /// region has needed.
    case calm(RegionRoute, load: Int)
    /// The answer to an order, without an obstacle if the region has drained.
    case answer(RegionRoute, MergeObstacle?)
    /// From the director to each voter: answer when your disk has these freezes.
    case secure([RegionDescriptor])
    case secured([MergePart])
    /// From the director to each voter of a new region, once the merge is committed.
    case seed(MergeSeed)
    /// The store needs the seed of this region no more.
    case planted(GroupID)
}

package enum MergeStep: Hashable, Sendable {
    /// How much load has the region had within so many report pauses?
    case ask(quietFor: UInt64)
    /// Hold back new writes for a while, and answer when the others have ended.
    case drain
    /// Drain, and then freeze.
    case freeze(term: Term)
    /// Ends a freeze or a drain.
    case thaw
}

/// Why a region does not merge now. The raw values are sent between stores, and frozen.
package enum MergeObstacle: UInt64, Hashable, Sendable {
    case inUse = 1
    case closedKeys = 3
    case changing, silent, diskFull, indexing, elsewhere

    package var text: String {
        switch self {
        case .inUse: "is in use"
        case .closedKeys: "takes part in a transaction, a range delete or a restore"
        case .changing: "is being moved or split"
        case .silent: "has not answered in time"
        case .diskFull: "is on a full disk"
        case .indexing: "is building or removing an index"
        case .elsewhere: "cannot move to the stores of its neighbour now; see martlet moves"
        }
    }
}

extension Membership {
    /// That of a region which has merged into another one. It proves the removal of every replica.
    package static let dissolved = Membership(number: .max)
}
