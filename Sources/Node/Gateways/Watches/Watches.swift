/// The watches of a gateway as their clients see them: what each has been sent, what waits for its
/// connection, and when it needs a progress event or its answer.
///
///     open ─▶ [snapshot, page by page] ─▶ following ⇄ paused ─▶ remove
///
/// A watch whose client is slow pauses. It then keeps only its version and the events that were
/// already read, and follows again when those are sent. So it loses nothing while history lasts.
package import API
package import Base
internal import DequeModule
package import Transactions

package struct Watch: Sendable {
    package enum Stage: Hashable, Sendable {
        /// These keys of the initial entries are left. No page is requested.
        case snapshot(KeyRange)
        case queuedForPage(KeyRange)
        case readingPage
        /// A `ChangeFeed` has the watch, and may know a later version of it.
        case following
        /// Another thread encodes its next events.
        case encoding
        case paused
        /// Its client has taken everything, and the core has no room for its next events.
        case starved
        /// A request for changes sends its response as a stream, and has queued this much of it.
        case responding(byteCount: Int)
    }

    package let context: ExchangeContext
    package var request: WatchRequest
    /// The time for the beginning, and for each page of the snapshot.
    package let timeout: Duration
    package var stage: Stage
    /// The version of the snapshot, or one up to which all commits of the watch are queued.
    package var version: Timestamp?
    /// Whether the first progress event is queued, so that the client may resume.
    package var isResumable = false
    /// Whether a request for changes has all commits from before its arrival.
    package var hasCaughtUp = false
    package fileprivate(set) var isWritable = false
    /// nil unless it follows a feed.
    var follower: Follower?
    /// Whether it is due, and has asked its feed for its version.
    var isAsking = false
    /// The work for `WatchRequest.matching` since its client last got a commit, in bytes.
    var judgedBytes = 0
    /// Whether its present follower gets the values that `WatchRequest.matching` needs.
    var isJudging = false
    /// The last commit that was too large to judge.
    var unjudgedCommit = Timestamp.zero

    /// Ascends in the order of opening.
    fileprivate var number = 0
    /// The index of the range whose initial entries are being read.
    fileprivate var snapshotRange = 0
    fileprivate var dueAt = Instant.distantFuture
    fileprivate var parts: Deque<Bytes> = []
    fileprivate var queuedBytes = 0
    /// The part that the connection has not acknowledged.
    fileprivate var sent = Bytes()
    /// The whole body, in the stage `responding`.
    fileprivate var response = Bytes()

    package init(_ request: WatchRequest, _ context: ExchangeContext, timeout: Duration) {
        self.context = context
        self.request = request
        self.timeout = timeout
        stage = request.isInitial ? .snapshot(request.ranges[0]) : .paused
        version = request.since
    }

    var canJudge: Bool { request.matching != nil && version ?? .newest >= unjudgedCommit }
    package var hasParts: Bool { !parts.isEmpty }
    fileprivate var isIdle: Bool { parts.isEmpty && (isWritable || request.format.wait != nil) }
    /// The parts that were not sent, oldest first.
    package var unsent: [Bytes] { Array(parts) }
}

package struct Watches: Sendable {
    /// By how much pages and queues shrink while the clients of the core hold too much.
    private static let shrinkage = 64
    /// The number of unsent parts that take as long to pass on as a watch takes to end.
    private static let partsPerVisit = 16

    package let limits: FeedLimits
    /// A watch keeps its slot here and among the timers. A dictionary would copy it for each read.
    private var watches: [Watch?] = []
    private var slots: [ExchangeID: Int] = [:]
    private var openedCount = 0
    private var ranges: CoreShare
    private var holdings: Holdings
    /// The bytes that wait for all clients. A large part that several share counts once.
    private var held = HeldResponses(limit: 0) { didSet { memory.used = held.bytes } }
    private var memory: CoreShare
    /// The watches that have paused for a lack of memory, and not for their client.
    private var starved: Deque<ExchangeID> = []
    private var pageQueue: Deque<ExchangeID> = []
    private var pagesInFlight = 0
    /// The bytes of the changes of all `LargeEvents`, whose events are not counted yet.
    private var encodingBytes = 0
    /// A timer may be earlier than its watch is due, so that an event does not have to move it.
    private var timers = DeadlineHeap()
    private var freeSlots: [Int] = []
    /// No watch is due before this time.
    package private(set) var nextDeadline = Instant.distantFuture

    package init(limits: FeedLimits = FeedLimits(), budgets: NodeBudgets = NodeBudgets()) {
        self.limits = limits
        let even = (limits.watches + budgets.cores - 1) / budgets.cores
        ranges = budgets.share(of: .watches, total: limits.watches, least: even)
        holdings = Holdings(beyond: even)
        let least = min(limits.heldBytes, Limits.heldBytesPerCoreMin / 2)
        memory = budgets.share(of: .watchBytes, total: limits.heldBytes, least: least)
    }

    package var count: Int { slots.count }
    package var isEmpty: Bool { slots.isEmpty }
    package var isFull: Bool { !ranges.hasRoom(for: 1) }

    func hasRoom(for request: WatchRequest, of caller: Headroom.Caller) -> Bool {
        !isFull || holdings.admits(request.ranges.count, to: caller)
    }

    /// The open watches, oldest first.
    package var exchanges: [ExchangeID] {
        slots.map { (watches[$0.value]?.number ?? 0, $0.key) }.sorted { $0.0 < $1.0 }.map(\.1)
    }

    func slot(of exchange: ExchangeID) -> Int? { slots[exchange] }

    /// It changes an open watch, and neither opens nor removes one.
    package subscript(_ exchange: ExchangeID) -> Watch? {
        _read { if let slot = slots[exchange] { yield watches[slot] } else { yield nil } }
        _modify {
            var missing: Watch?
            if let slot = slots[exchange] { yield &watches[slot] } else { yield &missing }
        }
    }

    package mutating func open(_ watch: Watch) {
        openedCount += 1
        holdings.add(watch.request.ranges.count, of: watch.context.holder, fits: !isFull)
        ranges.used += watch.request.ranges.count
        let slot = freeSlots.popLast() ?? watches.count
        if slot == watches.count {
            watches.append(nil)
            timers.addSlot()
        }
        slots[watch.context.exchange] = slot
        watches[slot] = watch
        watches[slot]?.number = openedCount
    }

    package mutating func remove(_ exchange: ExchangeID) -> Watch? {
        guard let slot = slots.removeValue(forKey: exchange), let watch = watches[slot].take()
        else { return nil }
        ranges.used -= watch.request.ranges.count
        holdings.release(watch.request.ranges.count, of: watch.context.holder)
        for part in watch.parts + [watch.sent, watch.response] { held.release(part) }
        if watch.stage == .starved { starved.removeFirst(of: exchange) }
        if watch.stage == .readingPage { pagesInFlight -= 1 }
        if case .queuedForPage = watch.stage { pageQueue.removeFirst(of: exchange) }
        timers.set(.distantFuture, of: slot)
        freeSlots.append(slot)
        if isEmpty { nextDeadline = .distantFuture }
        return watch
    }

    /// What a visit counts in a `StepBudget` if it may end the watch, or move it to another feed.
    func visits(toEnd exchange: ExchangeID) -> Int {
        self[exchange].map { $0.request.ranges.count + $0.parts.count / Self.partsPerVisit } ?? 1
    }

    // MARK: Feeds

    /// Returns nil if the watch is no longer this follower.
    func slot(of follower: Follower) -> Int? {
        slots[follower.exchange].flatMap { watches[$0]?.follower == follower ? $0 : nil }
    }

    subscript(slot slot: Int) -> Watch? { _read { yield watches[slot] } }

    mutating func advance(_ exchange: ExchangeID, to version: Timestamp) {
        if let slot = slots[exchange] { advance(slot: slot, to: version) }
    }

    mutating func advance(slot: Int, to version: Timestamp) {
        let reached = max(watches[slot]?.version ?? version, version)
        watches[slot]?.version = reached
    }

    /// A watch that has asked for its version ignores the reply from now on, so it is due again.
    mutating func takeFollower(of exchange: ExchangeID, at now: Instant) -> Follower? {
        if self[exchange]?.isAsking == true { setDue(exchange, at: now) }
        self[exchange]?.isAsking = false
        return self[exchange]?.follower.take()
    }

    // MARK: Parts

    package var pageBytes: Int { shrunk(limits.pageBytes) }
    package var snapshotEntries: Int { shrunk(limits.snapshotEntries) }

    private func shrunk(_ limit: Int) -> Int {
        memory.hasRoom(for: 0) ? limit : max(1, limit / Self.shrinkage)
    }

    /// Queues events, which also postpone the next progress event.
    /// - Returns: whether the watch has to pause.
    @discardableResult
    package mutating func queue(_ part: Bytes, for exchange: ExchangeID, at now: Instant) -> Bool {
        slots[exchange].map { queue(part, slot: $0, at: now) } ?? false
    }

    mutating func queue(_ part: Bytes, slot: Int, at now: Instant) -> Bool {
        guard let waiting = watches[slot]?.queuedBytes else { return false }
        let dueAt = now + limits.progressPause
        watches[slot]?.parts.append(part)
        watches[slot]?.queuedBytes += part.count
        if dueAt < watches[slot]?.dueAt ?? dueAt { setDue(slot: slot, at: dueAt) }
        watches[slot]?.dueAt = dueAt
        held.hold(part)
        return waiting > shrunk(limits.queuedBytes)
    }

    /// What the connection gets next, if it has room. Small parts are joined.
    package mutating func takePart(of exchange: ExchangeID) -> Bytes? {
        guard let slot = slots[exchange], watches[slot]?.isWritable == true,
            var part = watches[slot]?.parts.popFirst()
        else { return nil }
        while let next = watches[slot]?.parts.first,
            part.count + next.count <= Limits.streamUnsentBytes
        {
            watches[slot]?.parts.removeFirst()
            held.release(part)
            held.release(next)
            part += next
            held.hold(part)
        }
        watches[slot]?.queuedBytes -= part.count
        watches[slot]?.sent = part
        watches[slot]?.isWritable = false
        return part
    }

    /// The connection has sent nearly all that it was given.
    /// - Returns: whether this watch or another one has waited for that; nil if it is no watch.
    @discardableResult
    package mutating func noteWritable(_ exchange: ExchangeID) -> Bool? {
        guard let slot = slots[exchange], let sent = watches[slot]?.sent else { return nil }
        held.release(sent)
        watches[slot]?.sent = []
        watches[slot]?.isWritable = true
        return watches[slot]?.stage != .following || watches[slot]?.hasParts == true
            || !starved.isEmpty || !pageQueue.isEmpty
    }

    // MARK: Streamed responses

    mutating func beginResponse(_ body: Bytes, to exchange: ExchangeID) {
        guard let slot = slots[exchange] else { return }
        watches[slot]?.stage = .responding(byteCount: 0)
        watches[slot]?.response = body
        held.hold(body)
    }

    /// Returns nil after the last part. An ordinary client gets one part, like a watch: many can
    /// share it, and its connection is dropped if it holds that memory for long. An archive gets
    /// small parts, because it has to pass every commit even on a slow link.
    mutating func takeNextOfResponse(to exchange: ExchangeID) -> Bytes? {
        guard let watch = self[exchange], case .responding(let start) = watch.stage,
            start < watch.response.count
        else { return nil }
        let part =
            watch.request.format.detail.isForArchive
            ? Bytes(watch.response[start...].prefix(limits.archivePartBytes)) : watch.response
        self[exchange]?.stage = .responding(byteCount: start + part.count)
        return part
    }

    // MARK: Memory

    /// Whether large events may be encoded for this watch. A client that is behind gets only half
    /// of the room, so that the rest is in connections, where a slow reader is noticed.
    package func hasRoom(for exchange: ExchangeID) -> Bool {
        memory.hasRoom(for: self[exchange]?.isIdle == true ? 0 : held.bytes)
    }

    /// Returns false if too much waits for the thread, or if starved watches wait for its end.
    mutating func beginEncoding(_ changeBytes: Int) -> Bool {
        let fits = starved.isEmpty && encodingBytes + changeBytes <= limits.roundBytes
        guard fits || encodingBytes == 0 else { return false }
        encodingBytes += changeBytes
        return true
    }

    mutating func endEncoding(_ changeBytes: Int) { encodingBytes -= changeBytes }

    /// The watch follows again when its client has taken its events, or the core has room.
    package mutating func pause(_ exchange: ExchangeID, at version: Timestamp) {
        let isIdle = self[exchange]?.isIdle == true
        self[exchange]?.stage = isIdle ? .starved : .paused
        self[exchange]?.version = version
        if isIdle { starved.append(exchange) }
    }

    /// The watches that may follow again. Those of one version share their next read.
    package mutating func takeStarved() -> [ExchangeID] {
        guard let first = starved.first, encodingBytes == 0, memory.hasRoom(for: 0) else {
            return []
        }
        let version = self[first]?.version
        let oldest = Array(starved.prefix(limits.visitsPerStep))
        starved.removeFirst(oldest.count)
        starved.prepend(contentsOf: oldest.filter { self[$0]?.version != version })
        return oldest.filter { self[$0]?.version == version }
    }

    // MARK: Snapshots

    /// Lets a watch wait for its turn to read a page.
    package mutating func queueForPage(_ exchange: ExchangeID) {
        guard case .snapshot(let rest)? = self[exchange]?.stage else { return }
        self[exchange]?.stage = .queuedForPage(rest)
        pageQueue.append(exchange)
    }

    /// The next watch that may read a page, and the keys that it lacks.
    package mutating func nextPage() -> (watch: Watch, rest: KeyRange)? {
        guard pagesInFlight < Limits.snapshotPagesPerCore, memory.hasRoom(for: 0),
            let exchange = pageQueue.popFirst(),
            let watch = self[exchange], case .queuedForPage(let rest) = watch.stage
        else { return nil }
        self[exchange]?.stage = .readingPage
        pagesInFlight += 1
        return (watch, rest)
    }

    /// - Parameter rest: nil after the last page of a range.
    package mutating func pageArrived(for exchange: ExchangeID, rest: KeyRange?) {
        guard self[exchange]?.stage == .readingPage else { return }
        if rest == nil { self[exchange]?.snapshotRange += 1 }
        let next =
            rest ?? self[exchange].flatMap { $0.request.ranges[$0.snapshotRange...].first }
        self[exchange]?.stage = next.map { .snapshot($0) } ?? .paused
        pagesInFlight -= 1
    }

    // MARK: Time

    package mutating func setDue(_ exchange: ExchangeID, at time: Instant) {
        if let slot = slots[exchange] { setDue(slot: slot, at: time) }
    }

    private mutating func setDue(slot: Int, at time: Instant) {
        watches[slot]?.dueAt = time
        timers.set(time, of: slot)
        nextDeadline = min(nextDeadline, time)
    }

    /// The watches whose time has come, as many as a step visits. Each is due again after the pause
    /// of progress events. Those within a fiftieth of that pause share a step.
    /// - Parameter mayPostpone: whether an event since a timer was set makes it void.
    package mutating func takeDue(at now: Instant, mayPostpone: Bool) -> [ExchangeID] {
        guard nextDeadline <= now else { return [] }
        var due: [ExchangeID] = []
        for slot in timers.takeDue(at: now, limit: limits.visitsPerStep) {
            guard let dueAt = watches[slot]?.dueAt, let exchange = watches[slot]?.context.exchange
            else { continue }
            let isDue = dueAt <= now || !mayPostpone
            if isDue { due.append(exchange) }
            setDue(slot: slot, at: isDue ? now + limits.progressPause : dueAt)
        }
        let next = timers.earliest
        nextDeadline = next <= now ? next : max(next, now + limits.progressPause / 50)
        return due
    }
}
