/// One replica of a replicated log: the Raft consensus algorithm as a value.
///
/// "Raft" is Ongaro and Ousterhout's paper (extended version, 2014), "thesis" Ongaro's (2014).
/// `step` takes an event and returns effects. `nextDeadline` is the time of the next event if
/// nothing else happens: there are no ticks, and a sleeping group has no deadline. A message leaves
/// only after the state on which it depends is on disk: `send` names the write to wait for.
///
/// The core knows the position and the size of an entry, but no bytes, sockets, files or clocks. It
/// does not forward proposals, start membership changes or keep applied state.
package import Base

package struct RaftGroup: Sendable {
    package let id: ReplicaID
    package internal(set) var settings: RaftSettings
    var generator: SeededGenerator

    // Persisted, or being persisted.
    package internal(set) var hardState: HardState
    package internal(set) var trail: LogTrail
    var writes: WriteQueue

    package internal(set) var role = Role.follower
    package internal(set) var leader: ReplicaID?
    /// The last committed entry: a majority has persisted it, so it is never overwritten.
    package internal(set) var commit: LogIndex
    /// The last index that an `apply` effect has reported.
    var applied: LogIndex

    /// When the last message of the leader arrived, or this replica started. In both cases it may
    /// have promised the leader not to vote for an election timeout
    /// (docs/dev/bugs-of-other-systems.md row 39).
    var leaderHeardAt: Instant?
    package internal(set) var electionDeadline: Instant?
    /// The randomized election timeout (Raft §5.2), between one and two election timeouts. Each
    /// campaign draws a new one.
    var randomizedTimeout: Duration
    /// Campaigns since the last contact with a leader. After the first one, this replica no longer
    /// claims priority over other candidates.
    var failedCampaigns = 0
    /// A sleeping replica has no deadline until a message, a proposal or a read arrives.
    package internal(set) var isAsleep = false
    /// Whether the store has so many groups that it cannot afford heartbeats for all of them.
    package var isCrowded = false

    var campaign: Election?
    var leadership: LeaderState?
    var reads: FollowerReads
    /// The last report to the host, so that it receives changes only.
    var reported: RoleReport

    /// - Parameter generator: has to differ from start to start, because it names the reads of this
    ///   incarnation.
    package init(
        id: ReplicaID, settings: RaftSettings, recovered: RecoveredState,
        generator: SeededGenerator, at now: Instant
    ) {
        settings.checkRelations()
        self.id = id
        self.settings = settings
        self.generator = generator
        hardState = recovered.hardState
        trail = LogTrail(recovered.snapshot)
        for entry in recovered.entries { trail.append(entry) }
        invariant(trail.last.term <= hardState.term, "a log holds no entry of a later term")
        invariant(recovered.applied <= trail.lastIndex, "what is applied is in the log")
        writes = WriteQueue(durable: trail.lastIndex)
        applied = max(recovered.snapshot.position.index, recovered.applied)
        commit = max(applied, min(recovered.committed, trail.lastIndex))
        randomizedTimeout = settings.electionTimeout
        reads = FollowerReads(incarnation: self.generator.next())
        reported = RoleReport(role: .follower, term: hardState.term, leader: nil)
        drawElectionTimeout()
        if mayHavePromisedLease { leaderHeardAt = now }
        electionDeadline = isSoleVoter ? now : mayCampaign ? now + randomizedTimeout : nil
    }

    package var term: Term { hardState.term }
    package var membership: Membership { trail.membership }
    /// This replica has persisted every entry up to this index.
    package var durable: LogIndex { writes.durable }
    /// Whether a write is due or in progress.
    package var isWriting: Bool { writes.lastToken != nil }

    /// The progress of the other members; empty unless this replica leads.
    package var followers: [Progress] { leadership?.followers ?? [] }

    package var hasFollowers: Bool { leadership?.followers.isEmpty == false }
    /// The leader waits for its transfer target to take over, and refuses proposals meanwhile.
    package var isHandingOver: Bool { leadership?.transfer != nil }

    /// When the next `deadlineReached` event is due; nil if none is.
    package var nextDeadline: Instant? {
        guard let leadership else {
            return Self.earlier(electionDeadline, reads.retryDeadline)
        }
        return Self.earlier(leadership.heartbeatDeadline, leadership.transfer?.deadline)
    }

    private static func earlier(_ a: Instant?, _ b: Instant?) -> Instant? {
        guard let a, let b else { return a ?? b }
        return min(a, b)
    }

    package mutating func step(
        _ event: RaftEvent, at now: Instant, into effects: inout RaftEffects
    ) {
        switch event {
        case .received(let message): receive(message, at: now, into: &effects)
        case .persisted(let token): handlePersisted(token, at: now, into: &effects)
        case .propose(let proposal, let byteCount):
            propose(proposal, byteCount, at: now, into: &effects)
        case .changeMembership(let proposal, let changes):
            changeMembership(proposal, changes, at: now, into: &effects)
        case .transferLeadership(let target):
            transferLeadership(to: target, at: now, into: &effects)
        case .read(let read): begin(read, at: now, into: &effects)
        case .unreachable(let id):
            withProgress(of: id) { $0.lost(at: now) }
            if id == leader { shortenElectionTimeout() }
        case .snapshotEnded(let id, let index):
            wakeIfAwaitingSnapshot(id, at: now, into: &effects)
            withProgress(of: id) { $0.snapshotEnded(at: index, now) }
        case .compacted(let index):
            invariant(index <= applied, "only what is applied is compacted")
            trail.compact(through: index)
        case .adoptSplit(let start): adoptSplit(start, at: now, into: &effects)
        case .campaign: campaignEarly(at: now, into: &effects)
        case .announceCommit: leadership?.isBroadcastDue = true
        case .setPriority(let priority): settings.priority = priority
        case .setNoRoom(let hasNoRoom):
            guard settings.hasNoRoom != hasNoRoom else { break }
            settings.hasNoRoom = hasNoRoom
            // A sleeping leader would not learn that the follower has space again.
            wake(at: now, into: &effects)
        case .wake: wake(at: now, into: &effects)
        case .retire:
            becomeFollower(of: nil, in: term, at: now, into: &effects)
            electionDeadline = nil
        case .turnEnded: endTurn(at: now, into: &effects)
        case .deadlineReached: handleDeadline(at: now, into: &effects)
        }
        reportProgress(into: &effects)
    }

    private mutating func handleDeadline(at now: Instant, into effects: inout RaftEffects) {
        if leadership != nil {
            handleLeaderDeadline(at: now, into: &effects)
            return
        }
        if let deadline = electionDeadline, deadline <= now {
            startPreVote(at: now, into: &effects)
        }
        reads.retry(at: now)
    }

    private mutating func handlePersisted(
        _ token: DurabilityToken, at now: Instant, into effects: inout RaftEffects
    ) {
        writes.completed(token)
        if let ownVote = campaign?.ownVote, ownVote <= token {
            campaign?.ownVote = nil
            campaign?.record(id, isGranted: true)
            countVotes(at: now, into: &effects)
        }
        guard leadership != nil else { return }
        let before = commit
        advanceCommit(at: now, into: &effects)
        if commit > before { startTargetElection(at: now, into: &effects) }
    }

    /// False if `turnEnded` would neither write nor send anything.
    // Hot path: it is `mutating` only so that the group is not copied.
    package mutating func awaitsEndOfTurn() -> Bool {
        if writes.isDirty { return true }
        guard let isBroadcastDue = leadership?.isBroadcastDue else { return reads.isRequestDue }
        return isBroadcastDue ? true : owesAppends()
    }

    private mutating func owesAppends() -> Bool {
        let last = trail.lastIndex
        guard let followers = leadership?.followers else { return false }
        return followers.indices.contains { followers[$0].awaitsAppend(through: last) }
    }

    /// Sends the messages and the single write that result from all events of an event-loop turn.
    private mutating func endTurn(at now: Instant, into effects: inout RaftEffects) {
        if leadership != nil {
            broadcast(at: now, into: &effects)
            if owesAppends() { replicate(at: now, into: &effects) }
        } else {
            sendReads(at: now, into: &effects)
        }
        if let write = writes.takeWrite(trail, hardState) { effects.append(.persist(write)) }
    }

    private mutating func reportProgress(into effects: inout RaftEffects) {
        let report = RoleReport(role: role, term: term, leader: leader)
        if report != reported {
            reported = report
            effects.append(.roleChanged(report))
        }
        // Entries are applied only after they are persisted here. Otherwise, after a crash, the
        // data would contain entries whose terms the log does not know.
        let ready = min(commit, writes.durable)
        if ready > applied {
            applied = ready
            effects.append(.apply(through: ready))
        }
    }

    // MARK: Shared helpers

    /// Sends a message after the current term and vote, and the write `token`, are on disk.
    func send(
        _ body: RaftMessage.Body, to receiver: ReplicaID, after token: DurabilityToken? = nil,
        into effects: inout RaftEffects
    ) {
        let message = RaftMessage(from: id, to: receiver, term: term, body: body)
        var last = writes.hardStateToken ?? token
        if let token, let other = last, token > other { last = token }
        effects.append(.send(message, after: last))
    }

    mutating func withProgress(of id: ReplicaID, _ change: (inout Progress) -> Void) {
        guard let place = leadership?.place(of: id) else { return }
        change(&leadership!.followers[place])
    }

    mutating func setHardState(_ new: HardState) {
        invariant(
            new.term > hardState.term || new.term == hardState.term && hardState.vote == nil,
            "terms rise, and a vote is given once")
        hardState = new
        writes.hardStateChanged()
    }

    mutating func setCommit(_ index: LogIndex) {
        invariant(index >= commit, "the commit index never falls")
        invariant(index <= trail.lastIndex, "only what is in the log is committed")
        commit = index
    }

    mutating func drawElectionTimeout() {
        let timeout = settings.electionTimeout.wholeNanoseconds
        let extra = UInt64.random(in: 0..<timeout, using: &generator)
        randomizedTimeout = .nanoseconds(Int64(clamping: timeout + extra))
    }
}
