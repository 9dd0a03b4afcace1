/// Lets a follower apply the entries of a busy region together, with the next heartbeat.
///
/// With many regions, nearly every write has an entry of its own. Applying each alone costs a write
/// to the data, with a record of the position that is larger than a small value. No client waits
/// for a follower to apply, unless it reads there. The entries are in the synced log meanwhile, so
/// a postponed entry is no different from one whose commit the follower has not heard of.
internal import Base
internal import DequeModule
internal import Raft

extension Replica {
    /// Region 1 has the records of the cluster, which its followers act on.
    // Hot path: it is `mutating` only so that the replica is not copied.
    mutating func mayPostpone() -> Bool {
        guard group != .first, raft.role == .follower, reads.isEmpty, doubtful.isEmpty,
            !freshness.awaitsEntries, !isRetired,
            postponed < handedOver + Limits.entriesAppliedLater
        else { return false }
        return raft.trail.byteCount(after: handedOver, through: postponed)
            < Limits.appliedAtOnceBytes / 2
    }

    mutating func applyPostponed(into effects: inout [ReplicaEffect]) {
        if postponed > handedOver { apply(through: postponed, into: &effects) }
    }
}

extension ReplicaEvent {
    /// When the event needs the postponed entries.
    enum Urgency {
        case none
        /// Together with those that it commits.
        case after
        case before
    }

    var urgency: Urgency {
        switch self {
        case .persisted, .applied, .turnEnded: .none
        case .received(let message):
            switch message.message.body {
            case .append: .none
            case .heartbeat: .after
            default: .before
            }
        default: .before
        }
    }
}
