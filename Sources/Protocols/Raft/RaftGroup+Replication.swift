/// The leader's part of replication: proposals, appends, acknowledgements, commitment.
package import Base

extension RaftGroup {
    mutating func propose(
        _ proposal: ProposalID, _ byteCount: Int, at now: Instant, into effects: inout RaftEffects
    ) {
        invariant(byteCount > 0, "only the blank entry of a new leader has no bytes")
        wake(at: now, into: &effects)
        if let refusal = refusal(ofBytes: byteCount) {
            effects.append(.refused(proposal, refusal))
            return
        }
        leadership!.uncommittedBytes += byteCount
        appendOwn(.command(byteCount: byteCount))
        effects.append(.accepted(proposal, trail.last))
    }

    private func refusal(ofBytes byteCount: Int) -> RaftRefusal? {
        guard let leadership else { return .notLeader(leader) }
        if let transfer = leadership.transfer { return .transferring(to: transfer.target) }
        // A single command always fits. Otherwise a large one could never be proposed.
        let isFull =
            leadership.uncommittedBytes > 0
            && leadership.uncommittedBytes + byteCount > settings.uncommittedBytes
        return isFull ? .tooMuchUncommitted : nil
    }

    mutating func appendOwn(_ content: Entry.Content) {
        invariant(role == .leader, "only a leader adds entries of its own")
        trail.append(Entry(term: term, content))
        writes.appended(from: trail.lastIndex)
        leadership?.quietRounds = 0
    }

    // MARK: Messages to followers

    /// A numbered group contacts a new learner only after its addition is committed. History
    /// otherwise: (1) a message creates the replica, (2) the next leader replaces the entry, (3) no
    /// committed membership reaches the number that proves the removal, so the replica stays.
    private func mayContact(_ member: ReplicaID) -> Bool {
        commit >= trail.membershipIndex || membership.number == 0 || membership.isVoter(member)
            || trail.membership(at: commit).contains(member)
    }

    /// Sends each follower as many entries as its window allows.
    mutating func replicate(at now: Instant, into effects: inout RaftEffects) {
        // Moved out while it changes, so that Swift does not copy its arrays.
        guard var leadership = leadership.take() else { return }
        let beat = Beat(round: leadership.round, sentAt: now)
        for place in leadership.followers.indices {
            guard mayContact(leadership.followers[place].id) else { continue }
            sendAppends(to: &leadership.followers[place], beat, into: &effects)
        }
        self.leadership = leadership
    }

    private func sendAppends(
        to follower: inout Progress, _ beat: Beat, into effects: inout RaftEffects
    ) {
        while follower.awaitsAppend(through: trail.lastIndex) {
            // The first entries of a numbered group may write keys that it has given up since.
            let mayReplay = follower.next > 1 || membership.number == 0
            guard mayReplay, let previousTerm = trail.term(at: follower.next - 1) else {
                follower.needsSnapshot()
                let effect = RaftEffect.sendSnapshot(
                    to: follower.id, term: term, beat: beat, atLeast: trail.base.index)
                effects.append(effect)
                return
            }
            var entries: [Entry] = []
            if follower.maySend {
                entries = trail.entries(
                    from: follower.next,
                    countLimit: min(settings.appendEntries, follower.window.entryRoom),
                    byteLimit: min(settings.appendBytes, follower.window.byteRoom))
            }
            let previous = LogPosition(index: follower.next - 1, term: previousTerm)
            let append = Append(previous: previous, entries: entries, commit: commit, beat: beat)
            send(.append(append), to: follower.id, into: &effects)
            follower.sent(entries)
        }
    }

    /// Sends a heartbeat to every follower if one is due in this turn.
    mutating func broadcast(at now: Instant, into effects: inout RaftEffects) {
        guard leadership?.isBroadcastDue == true else { return }
        leadership!.isBroadcastDue = false
        leadership!.round += 1
        let beat = Beat(round: leadership!.round, sentAt: now)
        let isSure = isSureToLead(at: now)
        if isSure { effects.append(.viewed(commit, asOf: now)) }
        for place in leadership!.followers.indices {
            guard mayContact(leadership!.followers[place].id) else { continue }
            let known = knownCommit(of: leadership!.followers[place])
            leadership!.followers[place].sentCommit = known
            let heard = isSure ? leadership!.followers[place].mark : nil
            let heartbeat = Heartbeat(
                commit: known, beat: beat, asksSleep: leadership!.asksSleep,
                view: heard.map { LeaderView(commit: commit, heard: $0) })
            send(.heartbeat(heartbeat), to: leadership!.followers[place].id, into: &effects)
        }
        finishConfirmedReads(at: now, into: &effects)
    }

    // MARK: Replies of followers

    /// Whether the follower answers, and would acknowledge a new entry without first catching up.
    package func keepsUp(_ follower: Progress, at now: Instant) -> Bool {
        guard let leadership, follower.state == .replicating, !follower.hasNoRoom else {
            return false
        }
        guard !isAsleep else {
            return follower.asleepSince.map { $0 >= leadership.sleepRound } == true
        }
        let patience = settings.electionTimeout * 2
        let wokenAt = follower.asleepSince == nil ? .origin : leadership.activeSince
        guard now < max(follower.heardAt, wokenAt) + patience else { return false }
        return follower.match >= commit || follower.currentAt.map { now < $0 + patience } == true
    }

    package var hasFullFollower: Bool {
        leadership?.followers.contains(where: \.hasNoRoom) ?? false
    }

    mutating func handleAppendReply(
        _ reply: AppendReply, by follower: ReplicaID, at now: Instant,
        into effects: inout RaftEffects
    ) {
        guard let place = leadership?.place(of: follower) else { return }
        // This reply rejected a message of an earlier term, so it promises nothing to the current
        // leader.
        guard reply.outcome != .outdated else { return }
        leadership!.followers[place].answered(reply.beat)
        switch reply.outcome {
        case .accepted(let index):
            guard index <= trail.lastIndex else {
                // The logs differ although their terms may be equal, see `contradiction`.
                effects.append(.outdone(by: follower, through: index))
                break
            }
            wakeIfAwaitingSnapshot(follower, at: now, into: &effects)
            let isProgress = leadership!.followers[place].accepted(
                through: index, logBegins: trail.first)
            if isProgress {
                advanceCommit(at: now, into: &effects)
                startTargetElection(at: now, into: &effects)
            }
        case .refused(let index, let hint):
            // The follower has no entry of a later term than the hint's at that index.
            let common = trail.last(through: hint.index, termAtMost: hint.term)
            leadership!.followers[place].refused(
                at: index, hint: common.index, sentAt: reply.beat.sentAt, at: now)
        case .outdated: break
        }
        finishConfirmedReads(at: now, into: &effects)
    }

    mutating func handleHeartbeatReply(
        _ reply: HeartbeatReply, by follower: ReplicaID, at now: Instant,
        into effects: inout RaftEffects
    ) {
        guard let place = leadership?.place(of: follower) else { return }
        leadership!.followers[place].mark = reply.mark
        leadership!.followers[place].priority = reply.priority
        leadership!.followers[place].hasNoRoom = reply.hasNoRoom
        leadership!.followers[place].answered(reply.beat)
        let lastIndex = trail.lastIndex
        leadership!.followers[place].measureLag(lastIndex: lastIndex, at: now)
        leadership!.followers[place].asleepSince = reply.isAsleep ? reply.beat.round : nil
        detectLoss(at: place)
        if leadership!.transfer?.target == follower { startTargetElection(at: now, into: &effects) }
        fallAsleep(at: now)
        finishConfirmedReads(at: now, into: &effects)
    }

    /// Commits the entries that a majority has persisted.
    mutating func advanceCommit(at now: Instant, into effects: inout RaftEffects) {
        guard leadership != nil, let reached = majorityMatch, reached > commit, mayCommit(reached)
        else { return }
        leadership!.uncommittedBytes -= newlyCommittedBytes(through: reached)
        setCommit(reached)
        beginHeldReads(at: now, into: &effects)
        finishMembershipChange(at: now, into: &effects)
    }
}
