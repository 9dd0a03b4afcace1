/// The messages of a merge. Like all about placement, they may be lost, delayed or duplicated.
package import Raft
package import Replication

package enum MergeMessage: Hashable, Sendable {
    /// From the director to the leader of a region. It is dropped at any other epoch.
    case order(RegionRoute, MergeStep)
    /// The answer to `ask` or `freeze`, without an obstacle if the region is willing.
    case answer(RegionRoute, MergeObstacle?)
    /// The answer to `read`.
    case part(MergePart)
    /// From the director to each member of a new region, once the merge is committed.
    case seed(MergeSeed)
}

package enum MergeStep: Hashable, Sendable {
    /// Would the region freeze? It has to be without a write for so many report pauses. With 0,
    /// which is for an operator, it holds back new writes instead.
    case ask(quietFor: UInt64)
    case freeze(quietFor: UInt64, term: Term)
    case read
    case thaw

    package var isByHand: Bool {
        switch self {
        case .ask(let quietFor), .freeze(let quietFor, _): quietFor == 0
        case .read, .thaw: false
        }
    }
}

/// Why a region does not merge now. The raw values are sent between stores, and frozen.
package enum MergeObstacle: UInt64, Hashable, Sendable {
    case inUse = 1
    case tooLarge, closedKeys, changing, silent, diskFull

    package var text: String {
        switch self {
        case .inUse: "is in use"
        case .tooLarge: "has too much data"
        case .closedKeys: "takes part in a transaction, a range delete or a restore"
        case .changing: "is being moved or split"
        case .silent: "has not answered in time"
        case .diskFull: "is on a full disk"
        }
    }
}

extension Membership {
    /// That of a region which has merged into another one. It proves the removal of every replica.
    package static let dissolved = Membership(number: .max)
}
