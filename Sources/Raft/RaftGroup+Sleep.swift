/// The leader's deadline, and hibernation: a group without work has no deadlines.
///
/// After several heartbeats without work the leader asks all followers to sleep. When all of them
/// have confirmed it, not just a majority (docs/bugs.md row 51), the leader sleeps too. The first
/// message, proposal or read wakes a replica: a leader sends heartbeats again, and a follower waits
/// an election timeout for its leader.
internal import Base

extension RaftGroup {
    mutating func handleLeaderDeadline(at now: Instant, into effects: inout RaftEffects) {
        expireTransfer(at: now, into: &effects)
        guard let deadline = leadership?.heartbeatDeadline, deadline <= now else { return }
        guard hearsQuorum(at: now) else {
            becomeFollower(of: nil, in: term, at: now, into: &effects)
            return
        }
        countQuietRounds()
        leadership!.heartbeatDeadline = now + settings.heartbeatInterval
        leadership!.isBroadcastDue = true
        fallAsleep()
    }

    private mutating func countQuietRounds() {
        guard let leadership, let needed = settings.quietRoundsBeforeSleep else { return }
        let last = trail.lastIndex
        let isQuiet =
            commit == last && writes.lastToken == nil && leadership.transfer == nil
            && leadership.reads.isEmpty && !membership.isJoint
            && agreeToSleep {
                $0.match == last && $0.sentCommit == last && $0.answeredRound == leadership.round
            }
        self.leadership!.quietRounds = isQuiet ? leadership.quietRounds + 1 : 0
        self.leadership!.asksSleep = self.leadership!.quietRounds >= needed
    }

    mutating func fallAsleep() {
        guard let leadership, leadership.asksSleep,
            agreeToSleep({ $0.asleepSince == leadership.round })
        else { return }
        self.leadership!.heartbeatDeadline = nil
        self.leadership!.isBroadcastDue = false
        isAsleep = true
    }

    mutating func wakeUp(
        for message: RaftMessage, at now: Instant, into effects: inout RaftEffects
    ) {
        switch message.body {
        case .heartbeatReply, .appendReply, .voteReply, .preVoteReply, .readIndexReply: break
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
        leadership!.heartbeatDeadline = now + settings.heartbeatInterval
    }
}
