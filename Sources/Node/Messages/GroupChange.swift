/// The changes of a group that an operator or a sweep requests, and their results.
package import Base
package import Raft
package import Replication

package enum GroupChange: Hashable, Sendable {
    /// Adds a learner on that store.
    case add(StoreID)
    case remove(StoreID)
    /// Transfers the leadership to that store.
    case transfer(to: StoreID)
    /// Transfers the leadership to the most up-to-date voter, and lowers this replica's election
    /// priority. Completes at once on a follower or a single replica.
    case yield
    /// A `yield` of a store that is about to stop, and so cannot wait for transactions to end.
    case stop
    /// Makes the keys below this stored key a new region (`KeySpace.border`).
    case split(border: Key)

    package static func split(at key: Key, in space: KeySpace = .raw) -> GroupChange {
        .split(border: space.border(at: key))
    }
}

package struct GroupChangeID: Hashable, Sendable {
    package var number: UInt64
    package init(_ number: UInt64) { self.number = number }

    /// The id of all splits by size. Those of operators count up from 1.
    package static let automatic = GroupChangeID(.max)
}

/// The result of a change. For a transfer, `done` means that this store no longer leads or was the
/// target.
package enum GroupChangeResult: Hashable, Sendable {
    case done
    /// Ask that store, if it is known. Nothing was done.
    case notLeader(StoreID?)
    /// Another change is in progress. Nothing was done.
    case underWay
    /// The log's queue is full. Nothing was done.
    case overloaded
    /// The resulting membership or the transfer target is invalid. Nothing was done.
    case impossible(String)
    /// The transfer target did not catch up in time.
    case timedOut
    /// This replica lost its leadership meanwhile.
    case unknown
    /// The region builds its indexes for a split, and will then split by itself.
    case preparing
}

extension GroupChangeResult {
    /// The result of a proposed membership or split.
    package init(_ fate: ProposalFate) {
        switch fate {
        case .applied: self = .done
        case .superseded, .unknown: self = .unknown
        case .refused(.notLeader(let leader)): self = .notLeader(leader?.store)
        case .refused(.membership(let error)): self = .impossible("\(error)")
        case .refused: self = .underWay
        }
    }

    package init(failedTransfer refusal: RaftRefusal) {
        switch refusal {
        case .timedOut: self = .timedOut
        case .notLeader(let leader): self = .notLeader(leader?.store)
        case .noTransferTarget: self = .impossible("that replica is not a voter")
        default: self = .underWay
        }
    }
}
