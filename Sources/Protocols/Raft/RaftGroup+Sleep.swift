/// The leader's deadline, and hibernation: a group without work has no deadlines.
///
/// After several heartbeats without work the leader asks all followers to sleep. When all of them
/// have confirmed it, not just a majority (docs/dev/bugs-of-other-systems.md row 51), the leader
/// sleeps too. The first message, proposal or read wakes a replica: a leader sends heartbeats
/// again, and a follower waits an election timeout for its leader.
///
/// Thousands of groups that are awake would delay each other's heartbeats, and then never become
/// quiet. So a crowded group sleeps at its first quiet heartbeat. It also sleeps while a minority
/// is absent, but only for a limited time, after which the leader looks for the absent followers.
///
/// A follower that waits for a snapshot sleeps with the others, and the end of the transfer wakes
/// the leader. History otherwise: (1) a store joins, and receives its regions one at a time, (2)
/// all others send heartbeats meanwhile, (3) the cost of the join is quadratic in the regions.
package import Base

extension RaftGroup {
    mutating func handleLeaderDeadline(at now: Instant, into effects: inout RaftEffects) {
        expireTransfer(at: now, into: &effects)
        guard let deadline = leadership?.heartbeatDeadline, deadline <= now else { return }
        guard !isAsleep else { return wake(at: now, into: &effects) }
        guard hearsQuorum(at: now) else {
            becomeFollower(of: nil, in: term, at: now, into: &effects)
            return
        }
        countQuietRounds(at: now)
        leadership!.heartbeatDeadline = settings.heartbeat(after: now)
        leadership!.isBroadcastDue = true
        fallAsleep(at: now)
    }

    private mutating func countQuietRounds(at now: Instant) {
        guard let leadership, let needed = settings.quietRoundsBeforeSleep else { return }
        let (last, isCrowded) = (trail.lastIndex, isCrowded)
        let isQuiet =
            commit == last && writes.lastToken == nil && leadership.transfer == nil
            && leadership.reads.isEmpty && !membership.isJoint
            && allPresent(at: now) {
                ($0.match == last && $0.sentCommit == last || $0.state == .awaitingSnapshot)
                    && (isCrowded || $0.answeredRound == leadership.round)
            }
        self.leadership!.quietRounds = isQuiet ? leadership.quietRounds + 1 : 0
        self.leadership!.asksSleep = self.leadership!.quietRounds >= (isCrowded ? 1 : needed)
        if !leadership.asksSleep { self.leadership!.sleepRound = leadership.round + 1 }
    }

    mutating func fallAsleep(at now: Instant) {
        guard let leadership, leadership.asksSleep, !isAsleep else { return }
        let round = isCrowded ? leadership.sleepRound : leadership.round
        func sleeps(_ follower: Progress) -> Bool {
            follower.asleepSince.map { $0 >= round } == true
        }
        guard allPresent(at: now, sleeps) else { return }
        let rest = settings.electionTimeout * settings.timeoutsAsleepWithoutFollower
        self.leadership!.heartbeatDeadline = agreeToSleep(sleeps) ? nil : now + rest
        self.leadership!.isBroadcastDue = false
        isAsleep = true
    }

    /// Whether all followers are ready, or in a crowded group a majority and all that are present.
    private func allPresent(at now: Instant, _ isReady: (Progress) -> Bool) -> Bool {
        if agreeToSleep(isReady) { return true }
        guard isCrowded, let leadership,
            leadership.followers.allSatisfy({ isReady($0) || isAbsent($0, at: now) })
        else { return false }
        let id = id
        return membership.tally { $0 == id || leadership.progress(of: $0).map(isReady) == true }
            == .won
    }

    private func isAbsent(_ follower: Progress, at now: Instant) -> Bool {
        follower.heardAt + settings.electionTimeout <= now
    }

    /// Whether a follower that answers gets a snapshot, which a new leader would begin anew.
    package func isSendingSnapshot(at now: Instant) -> Bool {
        guard let leadership else { return false }
        return leadership.followers.contains { follower in
            guard follower.state == .awaitingSnapshot else { return false }
            guard let round = follower.asleepSince else { return !isAbsent(follower, at: now) }
            if isAsleep { return round >= leadership.sleepRound }
            return now < max(follower.heardAt, leadership.activeSince) + settings.electionTimeout
        }
    }

    /// Only heartbeats find out what a follower lacks after its wait, so the group has to be awake.
    /// The first one is not sent early: its probe could overtake the snapshot, and cause another.
    mutating func wakeIfAwaitingSnapshot(
        _ follower: ReplicaID, at now: Instant, into effects: inout RaftEffects
    ) {
        guard leadership?.asksSleep == true,
            leadership?.progress(of: follower)?.state == .awaitingSnapshot
        else { return }
        let wasBroadcastDue = leadership!.isBroadcastDue
        wake(at: now, into: &effects)
        leadership!.isBroadcastDue = wasBroadcastDue
    }

    /// Whether a sleeping follower leaves a pre-vote unanswered, and wakes its leader instead. The
    /// candidate asks again. History: (1) a store restarts while the groups sleep without it, (2)
    /// the other follower supports it, because it has not heard of the leader for long, (3) every
    /// group loses a healthy leader.
    func defersPreVote(_ message: RaftMessage) -> Bool {
        guard isCrowded, isAsleep, leadership == nil, case .preVote = message.body else {
            return false
        }
        return membership.contains(message.from)
    }

    mutating func wakeUp(
        for message: RaftMessage, at now: Instant, into effects: inout RaftEffects
    ) {
        switch message.body {
        case .heartbeatReply, .appendReply:
            // A follower that was absent is back.
            let sender = isAsleep ? leadership?.progress(of: message.from) : nil
            if let sender, isAbsent(sender, at: now), leadership?.heartbeatDeadline != nil {
                wake(at: now, into: &effects)
            }
        case .voteReply, .preVoteReply, .readIndexReply: break
        case .heartbeat(let heartbeat) where heartbeat.asksSleep: break
        case .heartbeat, .append, .snapshot, .timeoutNow:
            // Only a leader that is awake sends these.
            if leadership == nil { isAsleep = false }
            restoreDeadline(at: now)
        case .preVote, .vote, .readIndex, .wakeUp:
            // A removed replica that does not know of its removal requests votes forever. It gets
            // its reply, and the group continues to sleep. A member that is not known here yet was
            // added by a group that is awake.
            if membership.contains(message.from) { wake(at: now, into: &effects) }
        }
    }

    private mutating func restoreDeadline(at now: Instant) {
        guard leadership == nil, electionDeadline == nil, mayCampaign, !isAsleep else { return }
        electionDeadline = now + randomizedTimeout
    }

    /// Ends hibernation and restarts the count of quiet heartbeats.
    mutating func wake(at now: Instant, into effects: inout RaftEffects) {
        guard leadership != nil else {
            guard isAsleep else { return }
            isAsleep = false
            restoreDeadline(at: now)
            if let leader { send(.wakeUp, to: leader, into: &effects) }
            return
        }
        leadership!.quietRounds = 0
        guard leadership!.asksSleep else { return }
        leadership!.asksSleep = false
        leadership!.isBroadcastDue = true
        guard isAsleep else { return }
        isAsleep = false
        leadership!.activeSince = now
        let lastIndex = trail.lastIndex
        for place in leadership!.followers.indices {
            leadership!.followers[place].measureLag(lastIndex: lastIndex, at: now)
        }
        leadership!.heartbeatDeadline = now + settings.heartbeatInterval
    }
}
