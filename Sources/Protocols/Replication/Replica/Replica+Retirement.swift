/// How a removed replica ends: it takes no message any more, and waits until the host has finished
/// its writes. Only then may its log and its data be deleted (`ReplicaDestruction`).

internal import Raft

extension Replica {
    /// Whether the host has no work of this replica, and will report nothing more but flushes.
    package var isAtRest: Bool { isSettled && !raft.isWriting && !isRangeChanging }

    /// The entries that were known to be committed are applied by now. Of the others this replica
    /// will never learn.
    mutating func giveUpProposalsWhenAtRest(into effects: inout [ReplicaEffect]) {
        guard isAtRest else { return }
        for proposal in doubtful { effects.append(.settled(proposal.id, .unknown)) }
        doubtful = []
    }
}

extension ReplicaEvent {
    /// Whether the event finishes earlier work, or expects a refusal.
    var concernsRetired: Bool {
        switch self {
        case .persisted, .applied, .turnEnded, .propose, .read, .changeMembership,
            .transferLeadership:
            true
        case .flushed, .received, .setPriority, .setNoRoom, .adoptSplit, .campaign,
            .announceCommit, .wake, .retire, .unreachable, .snapshotEnded, .deadlineReached:
            false
        }
    }
}
