/// The progress of a follower as its leader knows it, and the window of unacknowledged appends.
///
/// It decides what may be sent next; `RaftGroup` sends it.
package import Base

/// What a leader knows of one follower's log, and how much it may send. The states are those of
/// etcd's raft.
///
/// - *Probing*: the leader does not know where the logs agree, and sends one append at a time.
/// - *Replicating*: it knows, and sends as many appends as the window allows without waiting.
/// - *AwaitingSnapshot*: the next entry is compacted. The follower receives a snapshot first.
///
/// Appends are sent in order. An append counts as in flight until the follower refuses a later one
/// or its connection breaks. History: on a slow link, 300 ms without a reply counted as a loss, and
/// entries of 4 MB were sent repeatedly while the first copies were still in flight.
package struct Progress: Hashable, Sendable {
    package enum State: Hashable, Sendable {
        case probing
        case replicating
        case awaitingSnapshot
    }

    package let id: ReplicaID
    package private(set) var state = State.probing
    /// The last entry that the follower has persisted and that equals the leader's.
    package private(set) var match: LogIndex = 0
    /// The next entry to send; always above `match`.
    package private(set) var next: LogIndex
    /// While probing: the reply to an append is missing.
    package private(set) var isWaiting = false
    /// The next append has no entries and only asks whether the earlier ones have arrived.
    package private(set) var wantsProbe = false
    package private(set) var window: SendWindow
    /// When the leader last decided to send earlier entries again.
    private var wentBackAt: Instant

    /// The newest broadcast that the follower has answered in this term.
    package private(set) var answeredRound: UInt64 = 0
    /// When that broadcast was sent. The follower grants no vote for an election timeout from then
    /// on.
    package private(set) var promisedSince = Instant.origin
    /// When the last message of the follower arrived.
    package var heardAt: Instant
    /// The mark of the last heartbeat reply. A reply that was overtaken only makes the follower's
    /// data seem older than it is.
    package var mark: FollowerMark?
    /// The priority that the follower last reported.
    package var priority = 0
    package var hasNoRoom = false
    /// The commit index of the last heartbeat to the follower.
    package var sentCommit: LogIndex = 0
    /// The value of `match` at the last heartbeat reply.
    private var matchAtHeartbeat: LogIndex = 0
    /// Whether an append was sent since the last heartbeat reply.
    private var hasSent = false
    /// The broadcast after which the follower reported that it sleeps; nil while it is awake.
    package var asleepSince: UInt64?
    /// The latest time for which the follower is known to have all that the leader had then.
    package private(set) var currentAt: Instant?
    /// The end of the leader's log at `goalAt`, which the follower has to reach next.
    private var goal: LogIndex
    private var goalAt: Instant

    /// - Parameter last: the end of the leader's log, if that is beyond `next - 1`.
    package init(
        id: ReplicaID, next: LogIndex, last: LogIndex = 0, window: SendWindow, at now: Instant
    ) {
        self.id = id
        self.next = next
        self.window = window
        wentBackAt = now
        heardAt = now
        (goal, goalAt) = (max(next - 1, last), now)
    }

    /// Measures the lag in time, because under load every follower lacks some entries.
    package mutating func measureLag(lastIndex: LogIndex, at now: Instant) {
        guard match >= goal else { return }
        currentAt = match == lastIndex ? now : goalAt
        (goal, goalAt) = (lastIndex, now)
    }

    package var maySend: Bool {
        switch state {
        case .probing: !isWaiting
        case .replicating: !window.isFull
        case .awaitingSnapshot: false
        }
    }

    /// Whether the follower is due a probe, or an entry of a log that ends at `last`.
    @inline(__always)
    func awaitsAppend(through last: LogIndex) -> Bool {
        wantsProbe || (state == .probing || next <= last) && maySend
    }

    package mutating func sent(_ entries: [Entry]) {
        invariant(state != .awaitingSnapshot, "nothing is sent beside a snapshot")
        isWaiting = state == .probing
        next += LogIndex(entries.count)
        if !entries.isEmpty {
            window.add(
                through: next - 1, bytes: entries.reduce(0) { $0 + $1.byteCount },
                count: entries.count)
        }
        wantsProbe = false
        hasSent = true
    }

    /// Records that the follower has persisted everything up to `index`.
    /// - Returns: whether the leader did not know this yet.
    package mutating func accepted(through index: LogIndex, logBegins first: LogIndex) -> Bool {
        let isProgress = index > match
        match = max(match, index)
        switch state {
        case .probing:
            // Otherwise the reply belongs to an older append.
            if match + 1 >= probed { state = .replicating }
        case .replicating: break
        case .awaitingSnapshot:
            // The follower can continue from the log after all.
            guard match + 1 >= first else { return isProgress }
            state = .replicating
            next = match + 1
        }
        next = max(next, match + 1)
        window.free(through: match)
        return isProgress
    }

    /// The follower had no matching entry at `index` when it received an append that was sent at
    /// `sentAt`. The logs may agree at `hint`. Refusals of appends from before the last return to
    /// an earlier position are ignored (docs/dev/bugs-of-other-systems.md row 15). History: (1) one
    /// of several appends was lost, (2) the next one was refused, and all were sent again, (3) the
    /// one after it was refused too, and all were sent a third time.
    package mutating func refused(
        at index: LogIndex, hint: LogIndex, sentAt: Instant, at now: Instant
    ) {
        guard state != .awaitingSnapshot, sentAt >= wentBackAt, index > match else { return }
        probe(from: min(hint + 1, index), at: now)
    }

    /// The connection broke, so all appends in flight may be lost.
    package mutating func lost(at now: Instant) {
        switch state {
        case .probing: probe(from: probed, at: now)
        case .replicating: probe(from: match + 1, at: now)
        case .awaitingSnapshot: break
        }
    }

    package mutating func answered(_ beat: Beat) {
        answeredRound = max(answeredRound, beat.round)
        promisedSince = max(promisedSince, beat.sentAt)
    }

    /// The follower answered a heartbeat. If it lacks entries, and no append was sent or
    /// acknowledged since the previous reply, then earlier appends may be lost.
    package mutating func answeredHeartbeat(lastIndex: LogIndex) {
        let isQuiet = match == matchAtHeartbeat && !hasSent
        matchAtHeartbeat = match
        hasSent = false
        // History: (1) the connection to a follower of an idle group breaks, (2) the probe is lost,
        // and no entry follows, (3) the follower never counts as a target for a transfer again.
        if state == .probing, match == lastIndex { state = .replicating }
        guard match < lastIndex, isQuiet else { return }
        wantsProbe = state != .awaitingSnapshot
    }

    package mutating func needsSnapshot() {
        state = .awaitingSnapshot
        window.removeAll()
        isWaiting = false
        wantsProbe = false
    }

    /// The transfer of a snapshot has ended. When the next message of the follower arrives, a probe
    /// after the snapshot's position shows whether it is installed. If not, another one is sent.
    /// - Parameter index: the position of the snapshot; nil if the transfer failed.
    package mutating func snapshotEnded(at index: LogIndex?, _ now: Instant) {
        guard state == .awaitingSnapshot else { return }
        probe(from: max(match, index ?? 0) + 1, at: now)
        isWaiting = true
    }

    private mutating func probe(from index: LogIndex, at now: Instant) {
        state = .probing
        wentBackAt = now
        next = max(match + 1, index)
        isWaiting = false
        wantsProbe = false
        window.removeAll()
    }

    /// While probing: the first entry that was sent or is sent next.
    private var probed: LogIndex { window.first ?? next }
}

/// The appends in flight to a follower, limited in entries and in bytes. One always fits.
package struct SendWindow: Hashable, Sendable {
    private struct Append: Hashable, Sendable {
        var through: LogIndex
        var bytes: Int
        var count: Int
    }

    private let entryLimit: Int
    private let byteLimit: Int
    /// The appends in flight, oldest first.
    private var appends: [Append] = []
    package private(set) var entryCount = 0
    package private(set) var byteCount = 0

    package init(entryLimit: Int, byteLimit: Int) {
        self.entryLimit = entryLimit
        self.byteLimit = byteLimit
    }

    package var first: LogIndex? {
        appends.first.map { $0.through + 1 - LogIndex($0.count) }
    }

    package var isFull: Bool { entryCount >= entryLimit || byteCount >= byteLimit }
    /// The maximum size of the next append, so that at most one entry exceeds the window.
    package var entryRoom: Int { max(1, entryLimit - entryCount) }
    package var byteRoom: Int { max(0, byteLimit - byteCount) }

    package mutating func add(through index: LogIndex, bytes: Int, count: Int) {
        appends.append(Append(through: index, bytes: bytes, count: count))
        byteCount += bytes
        entryCount += count
    }

    package mutating func free(through index: LogIndex) {
        let freed = appends.prefix { $0.through <= index }
        for append in freed {
            byteCount -= append.bytes
            entryCount -= append.count
        }
        appends.removeFirst(freed.count)
    }

    package mutating func removeAll() {
        appends.removeAll(keepingCapacity: true)
        byteCount = 0
        entryCount = 0
    }
}
