/// Changes of the membership and their consequences (Raft §6, thesis §4), and leadership transfer.
///
/// Only one change is in progress at a time, and the leader first commits an entry of its own term.
/// Otherwise two leaders that each change one voter could commit with majorities that do not
/// overlap (Ongaro on raft-dev, 2015; docs/dev/bugs-of-other-systems.md row 28).
internal import Base

extension RaftGroup {
    mutating func changeMembership(
        _ proposal: ProposalID, _ changes: [MembershipChange], at now: Instant,
        into effects: inout RaftEffects
    ) {
        wake(at: now, into: &effects)
        do throws(RaftRefusal) {
            let next = try membership(after: changes)
            appendMembership(next)
            effects.append(.accepted(proposal, trail.last))
            applyMembership(at: now)
        } catch {
            effects.append(.refused(proposal, error))
        }
    }

    private func membership(after changes: [MembershipChange]) throws(RaftRefusal) -> Membership {
        guard let leadership else { throw .notLeader(leader) }
        if let transfer = leadership.transfer { throw .transferring(to: transfer.target) }
        guard mayChangeMembership else { throw .changeUnderWay }
        do throws(MembershipError) {
            return try membership.applying(changes)
        } catch {
            throw .membership(error)
        }
    }

    /// Adapts the election deadline, or the leader's list of followers, to the membership at the
    /// end of the log.
    mutating func applyMembership(at now: Instant) {
        guard leadership != nil else {
            if !mayCampaign {
                electionDeadline = nil
            } else if electionDeadline == nil, !isAsleep {
                electionDeadline = now + randomizedTimeout
            }
            return
        }
        let window = SendWindow(
            entryLimit: settings.windowEntries, byteLimit: settings.windowBytes)
        let next = max(trail.first, leadership!.firstIndex)
        leadership!.followers = otherMembers.map { member in
            leadership!.progress(of: member)
                ?? Progress(id: member, next: next, last: trail.lastIndex, window: window, at: now)
        }
        leadership!.isBroadcastDue = true
    }

    /// Finishes a committed change. The current leader leaves a joint membership with a new entry.
    /// That entry is in the log immediately, so it is not added twice
    /// (docs/dev/bugs-of-other-systems.md row 30).
    mutating func finishMembershipChange(at now: Instant, into effects: inout RaftEffects) {
        guard commit >= trail.membershipIndex else { return }
        if membership.isJoint {
            appendOwn(.membership(membership.afterJoint))
            applyMembership(at: now)
        } else if !membership.isVoter(id) {
            stepDownAfterRemoval(at: now, into: &effects)
        }
    }

    /// The leader is no longer a voter. It sends the commit index to the others and asks the voter
    /// with the longest log to take over.
    private mutating func stepDownAfterRemoval(
        at now: Instant, into effects: inout RaftEffects
    ) {
        leadership!.isBroadcastDue = true
        broadcast(at: now, into: &effects)
        let voters = followers.filter { membership.isVoter($0.id) }
        if let target = voters.max(by: { ($0.match, $1.id) < ($1.match, $0.id) }) {
            send(.timeoutNow, to: target.id, into: &effects)
        }
        becomeFollower(of: nil, in: term, at: now, into: &effects)
    }

    // MARK: Leadership transfer

    mutating func transferLeadership(
        to target: ReplicaID, at now: Instant, into effects: inout RaftEffects
    ) {
        wake(at: now, into: &effects)
        guard leadership != nil else {
            effects.append(.transferFailed(to: target, .notLeader(leader)))
            return
        }
        guard target != id, membership.isVoter(target) else {
            effects.append(.transferFailed(to: target, .noTransferTarget))
            return
        }
        if let current = leadership!.transfer {
            guard current.target != target else { return }
            effects.append(.transferFailed(to: current.target, .transferring(to: target)))
        }
        leadership!.transfer = LeaderState.Transfer(
            target: target, deadline: now + settings.electionTimeout)
        startTargetElection(at: now, into: &effects)
    }

    /// Asks the transfer target to campaign after it has persisted the whole log
    /// (docs/dev/bugs-of-other-systems.md row 13). From then on the target can be elected at any
    /// time, even if the message is late, because the promises to this leader do not bind its
    /// voters. So the leader has no lease for the rest of the term.
    ///
    /// It first waits for the commit, so that its clients get an outcome. History: (1) the target
    /// has a write before the leader has synced it, (2) the target is elected, and removes this
    /// replica, (3) the old leader never learns of the commit. The wait takes at most half of the
    /// transfer's time, because the leader's disk may be the reason for the transfer.
    mutating func startTargetElection(at now: Instant, into effects: inout RaftEffects) {
        guard let transfer = leadership?.transfer,
            leadership!.progress(of: transfer.target)?.match == trail.lastIndex,
            commit == trail.lastIndex || transfer.deadline <= now + settings.electionTimeout / 2
        else { return }
        leadership!.isLeaseGivenUp = true
        send(.timeoutNow, to: transfer.target, into: &effects)
    }

    mutating func expireTransfer(at now: Instant, into effects: inout RaftEffects) {
        guard let transfer = leadership?.transfer, transfer.deadline <= now else { return }
        leadership!.transfer = nil
        effects.append(.transferFailed(to: transfer.target, .timedOut))
    }
}

extension RaftRefusal: Error {}
