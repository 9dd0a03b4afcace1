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
        /// The `ChangeFeed` has the watch and its version.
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
    /// The version of the snapshot, or that at which the watch has begun or paused.
    package var version: Timestamp?
    /// Whether the first progress event is queued, so that the client may resume.
    package var isResumable = false
    /// Whether a request for changes has all commits from before its arrival.
    package var hasCaughtUp = false
    package fileprivate(set) var isWritable = false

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

    package var hasParts: Bool { !parts.isEmpty }
    fileprivate var isIdle: Bool { parts.isEmpty && (isWritable || request.format.wait != nil) }
    /// The parts that were not sent, oldest first.
    package var unsent: [Bytes] { Array(parts) }
}

package struct Watches: Sendable {
    /// By how much pages and queues shrink while the clients of the core hold too much.
    private static let shrinkage = 64

    package let limits: FeedLimits
    private let capacity: Int
    private var watches: [ExchangeID: Watch] = [:]
    private var openedCount = 0
    private var rangeCount = 0
    /// The bytes that wait for all clients. A large part that several share counts once.
    private var held = HeldResponses(limit: 0)
    private let heldLimit: Int
    /// The watches that have paused for a lack of memory, and not for their client.
    private var starved: Deque<ExchangeID> = []
    private var pageQueue: Deque<ExchangeID> = []
    private var pagesInFlight = 0
    /// Whether `LargeEvents` are being encoded, whose bytes are not counted yet.
    var isEncoding = false
    /// No watch is due before this time.
    package private(set) var nextDeadline = Instant.distantFuture

    /// - Parameter cores: those of the node, which share its limit.
    package init(limits: FeedLimits = FeedLimits(), cores: Int = 1) {
        self.limits = limits
        capacity = (limits.watches + cores - 1) / cores
        let least = min(limits.heldBytes, Limits.heldBytesPerCoreMin / 2)
        heldLimit = max(least, limits.heldBytes / cores)
    }

    package var count: Int { watches.count }
    package var isEmpty: Bool { watches.isEmpty }
    package var isFull: Bool { rangeCount >= capacity }

    /// The open watches, oldest first.
    package var exchanges: [ExchangeID] { Self.inOrder(watches) }

    package subscript(_ exchange: ExchangeID) -> Watch? {
        _read { yield watches[exchange] }
        _modify { yield &watches[exchange] }
    }

    package mutating func open(_ watch: Watch) {
        openedCount += 1
        rangeCount += watch.request.ranges.count
        watches[watch.context.exchange] = watch
        watches[watch.context.exchange]?.number = openedCount
    }

    package mutating func remove(_ exchange: ExchangeID) -> Watch? {
        guard let watch = watches.removeValue(forKey: exchange) else { return nil }
        rangeCount -= watch.request.ranges.count
        for part in watch.parts + [watch.sent, watch.response] { held.release(part) }
        if watch.stage == .starved { starved.removeAll { $0 == exchange } }
        if watch.stage == .readingPage { pagesInFlight -= 1 }
        if case .queuedForPage = watch.stage { pageQueue.removeAll { $0 == exchange } }
        if watches.isEmpty { nextDeadline = .distantFuture }
        return watch
    }

    private static func inOrder(_ watches: [ExchangeID: Watch]) -> [ExchangeID] {
        watches.map { ($0.value.number, $0.key) }.sorted { $0.0 < $1.0 }.map(\.1)
    }

    // MARK: Parts

    package var pageBytes: Int { shrunk(limits.pageBytes) }
    package var snapshotEntries: Int { shrunk(limits.snapshotEntries) }

    private func shrunk(_ limit: Int) -> Int {
        held.bytes > heldLimit ? max(1, limit / Self.shrinkage) : limit
    }

    /// Queues events, which also postpone the next progress event.
    /// - Returns: whether the watch has to pause.
    @discardableResult
    package mutating func queue(_ part: Bytes, for exchange: ExchangeID, at now: Instant) -> Bool {
        guard let place = watches.index(forKey: exchange) else { return false }
        let dueAt = now + limits.progressPause
        watches.values[place].parts.append(part)
        watches.values[place].queuedBytes += part.count
        watches.values[place].dueAt = dueAt
        held.hold(part)
        nextDeadline = min(nextDeadline, dueAt)
        return watches.values[place].queuedBytes - part.count > shrunk(limits.queuedBytes)
    }

    /// What the connection gets next, if it has room. Small parts are joined.
    package mutating func takePart(of exchange: ExchangeID) -> Bytes? {
        guard let place = watches.index(forKey: exchange), watches.values[place].isWritable,
            var part = watches.values[place].parts.popFirst()
        else { return nil }
        held.release(part)
        while let size = watches.values[place].parts.first?.count,
            part.count + size <= Limits.streamUnsentBytes
        {
            held.release(watches.values[place].parts[0])
            part += watches.values[place].parts.removeFirst()
        }
        held.hold(part)
        watches.values[place].queuedBytes -= part.count
        watches.values[place].sent = part
        watches.values[place].isWritable = false
        return part
    }

    /// The connection has sent nearly all that it was given.
    package mutating func noteWritable(_ exchange: ExchangeID) {
        guard let place = watches.index(forKey: exchange) else { return }
        held.release(watches.values[place].sent)
        watches.values[place].sent = []
        watches.values[place].isWritable = true
    }

    // MARK: Streamed responses

    mutating func beginResponse(_ body: Bytes, to exchange: ExchangeID) {
        guard let place = watches.index(forKey: exchange) else { return }
        watches.values[place].stage = .responding(byteCount: 0)
        watches.values[place].response = body
        held.hold(body)
    }

    /// Returns nil after the last part. An ordinary client gets one part, like a watch: many can
    /// share it, and its connection is dropped if it holds that memory for long. An archive gets
    /// small parts, because it has to pass every commit even on a slow link.
    mutating func takeNextOfResponse(to exchange: ExchangeID) -> Bytes? {
        guard let watch = watches[exchange], case .responding(let start) = watch.stage,
            start < watch.response.count
        else { return nil }
        let part =
            watch.request.format.detail.isForArchive
            ? Bytes(watch.response[start...].prefix(limits.archivePartBytes)) : watch.response
        watches[exchange]?.stage = .responding(byteCount: start + part.count)
        return part
    }

    // MARK: Memory

    /// Whether large events may be encoded for this watch. A client that is behind gets only half
    /// of the room, so that the rest is in connections, where a slow reader is noticed.
    package func hasRoom(for exchange: ExchangeID) -> Bool {
        held.bytes <= (watches[exchange]?.isIdle == true ? heldLimit : heldLimit / 2)
    }

    /// The watch follows again when its client has taken its events, or the core has room.
    package mutating func pause(_ exchange: ExchangeID, at version: Timestamp) {
        let isIdle = watches[exchange]?.isIdle == true
        watches[exchange]?.stage = isIdle ? .starved : .paused
        watches[exchange]?.version = version
        if isIdle { starved.append(exchange) }
    }

    /// The watches that may follow again. Those of one version share their next read.
    package mutating func takeStarved() -> [ExchangeID] {
        guard held.bytes <= heldLimit, !isEncoding, let first = starved.first else { return [] }
        let version = watches[first]?.version
        let taken = starved.filter { watches[$0]?.version == version }
        starved = starved.filter { watches[$0]?.version != version }
        return Array(taken)
    }

    // MARK: Snapshots

    /// Lets a watch wait for its turn to read a page.
    package mutating func queueForPage(_ exchange: ExchangeID) {
        guard case .snapshot(let rest)? = watches[exchange]?.stage else { return }
        watches[exchange]?.stage = .queuedForPage(rest)
        pageQueue.append(exchange)
    }

    /// The next watch that may read a page, and the keys that it lacks.
    package mutating func nextPage() -> (watch: Watch, rest: KeyRange)? {
        guard pagesInFlight < Limits.snapshotPagesPerCore, held.bytes <= heldLimit,
            let exchange = pageQueue.popFirst(),
            let watch = watches[exchange], case .queuedForPage(let rest) = watch.stage
        else { return nil }
        watches[exchange]?.stage = .readingPage
        pagesInFlight += 1
        return (watch, rest)
    }

    /// - Parameter rest: nil after the last page of a range.
    package mutating func pageArrived(for exchange: ExchangeID, rest: KeyRange?) {
        guard watches[exchange]?.stage == .readingPage else { return }
        if rest == nil { watches[exchange]?.snapshotRange += 1 }
        let next =
            rest ?? watches[exchange].flatMap { $0.request.ranges[$0.snapshotRange...].first }
        watches[exchange]?.stage = next.map { .snapshot($0) } ?? .paused
        pagesInFlight -= 1
    }

    // MARK: Time

    package mutating func setDue(_ exchange: ExchangeID, at time: Instant) {
        watches[exchange]?.dueAt = time
        nextDeadline = min(nextDeadline, time)
    }

    /// The watches whose time has come. Each is due again after the pause of progress events.
    /// The search visits all watches, so it rests for a fiftieth of that pause.
    package mutating func takeDue(at now: Instant) -> [ExchangeID] {
        guard nextDeadline <= now else { return [] }
        let due = Self.inOrder(watches.filter { $0.value.dueAt <= now })
        for exchange in due { watches[exchange]?.dueAt = now + limits.progressPause }
        let next = watches.values.lazy.map(\.dueAt).min() ?? .distantFuture
        nextDeadline = max(next, now + limits.progressPause / 50)
        return due
    }
}
