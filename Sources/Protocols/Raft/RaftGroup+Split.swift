/// The start of a group that is split from another group.
///
/// Every replica begins empty, and may vote before its store has applied the split. The split then
/// acts like a snapshot: it replaces the log, and keeps the term, the vote and the promise to a
/// leader. History that a newly created replica would allow: (1) the empty replica votes for A,
/// (2) the split resets its vote, (3) it votes for B in the same term.
internal import Base

extension RaftGroup {
    mutating func adoptSplit(
        _ start: SnapshotIdentity, at now: Instant, into effects: inout RaftEffects
    ) {
        invariant(trail.lastIndex == 0, "only an empty replica is initialized by a split")
        if term < start.position.term {
            becomeFollower(of: nil, in: start.position.term, at: now, into: &effects)
        }
        writes.replaced(by: start, kept: 0)
        trail = LogTrail(start)
        commit = start.position.index
        applied = commit
        applyMembership(at: now)
        if isSoleVoter { electionDeadline = now }
    }

    /// This is an ordinary campaign: voters keep their promises, so it cannot depose a leader that
    /// the group has elected in the meantime.
    mutating func campaignEarly(at now: Instant, into effects: inout RaftEffects) {
        guard role == .follower, !isAsleep, !hasLiveLeader(at: now) else { return }
        startPreVote(at: now, into: &effects)
    }
}
