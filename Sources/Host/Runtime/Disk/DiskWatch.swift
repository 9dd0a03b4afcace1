/// Checks the disk several times per second, reports its state to all units, and lets a full store
/// free space.
///
/// A file system can hang, so the checks run on their own thread. Freeing space needs long flushes
/// and compactions and uses another thread. Persistent problems are logged when they start and when
/// they end.
internal import Base
internal import Dispatch
internal import Failpoints
internal import Injection
internal import Logging
internal import NIOPosix
internal import Node
internal import RocksStorage
internal import Storage
internal import Synchronization
internal import Telemetry

final class DiskWatch: Sendable {
    private struct State: Sendable {
        var isStopped = false
        var isTidying = false
        /// The number of log truncations at the last flush that should free space. After the next
        /// truncation the log's space is reclaimed.
        var logWaitsFor: UInt64?
        /// The value of `logBytes` at the last time when all data was known to be flushed.
        var logBytesFlushed = 0
        /// The last logged problem of each topic; empty if there are none.
        var problems: [Topic: String] = [:]
        var events = DiskEvents()
    }

    private enum Topic: Hashable, Sendable {
        case look
        case presence
        case flushed
        case reclaim
        case reserve
        case mark
    }

    /// Intervals of the checks while there is plenty of space, while it is scarce, and while other
    /// programs could use the rest within a moment. Between two checks the use of accepted writes
    /// is estimated, and other programs write to the same disk.
    private static let interval = DispatchTimeInterval.milliseconds(500)
    private static let intervalWhenScarce = DispatchTimeInterval.milliseconds(50)
    private static let intervalWhenTight = DispatchTimeInterval.milliseconds(10)

    /// Maximum time that a stopping node waits for a check.
    private static let stopTimeout = DispatchTimeInterval.seconds(2)

    private let store: Store
    private let cores: [Core]
    private let upkeep: NIOThreadPool
    private let garbage: GarbageWatch
    private let probe: DiskProbe
    private let logger: Logger
    private let workers: StoreWorkers
    private let failpoints: FailpointRegistry
    private let queue = DispatchQueue(label: "disk-watch")
    private let state = Mutex(State())

    init(
        store: Store, workers: StoreWorkers, cores: [Core], upkeep: NIOThreadPool,
        garbage: GarbageWatch, failpoints: FailpointRegistry, logger: Logger
    ) {
        self.failpoints = failpoints
        self.store = store
        self.workers = workers
        self.cores = cores
        self.upkeep = upkeep
        self.garbage = garbage
        self.logger = logger
        probe = DiskProbe(store, workers: workers, core: cores.first, queue: queue, logger: logger)
    }

    /// Returns after the first check, so that all units know the state of the disk before the first
    /// request.
    func start() async {
        await onQueue { self.lookLater(after: self.look()) }
        probe.start()
    }

    /// Returns when no check is running, or after a timeout: a file system that hangs must not keep
    /// a node from stopping.
    func stop() async {
        state.withLock { $0.isStopped = true }
        probe.stop()
        await withCheckedContinuation { continuation in
            let isDone = Atomic<Bool>(false)
            let end: @Sendable () -> Void = {
                if !isDone.exchange(true, ordering: .relaxed) { continuation.resume() }
            }
            queue.async(execute: end)
            DispatchQueue.global().asyncAfter(deadline: .now() + Self.stopTimeout, execute: end)
        }
    }

    private func onQueue(_ body: @escaping @Sendable () -> Void) async {
        await withCheckedContinuation { continuation in
            queue.async {
                body()
                continuation.resume()
            }
        }
    }

    private func lookLater(after interval: DispatchTimeInterval) {
        // The reference is weak, so that a scheduled check does not keep a stopped node and its
        // lock on the data.
        queue.asyncAfter(deadline: .now() + interval) { [weak self] in
            guard let self, !state.withLock({ $0.isStopped }) else { return }
            lookLater(after: look())
        }
    }

    /// - Returns: the interval until the next check.
    private func look() -> DispatchTimeInterval {
        guard isDirectoryPresent() else { return Self.interval }
        noteStoppedWrites()
        var mayFlush = true
        var interval = Self.interval
        do {
            try failpoints.check(.diskLook)
            let space = try store.lookAtDisk()
            mayFlush = space.mayFlush
            if !space.hasPlenty { interval = Self.intervalWhenScarce }
            if space.isTight { interval = Self.intervalWhenTight }
            keepReserve(space)
            logEvents(isFull: space.space.isFull)
            announce(space)
            if change(.look, to: nil) { logger.notice("the free space can be read again") }
            if !space.space.isFull, change(.reclaim, to: nil) {
                logger.notice("the disk has enough space again")
            }
        } catch {
            if change(.look, to: "\(error)") {
                logger.warning(
                    "the free space cannot be read; the last value stays in use",
                    metadata: ["event": "space_unknown", "error": "\(error)"])
            }
        }
        if mayFlush { persistMark() }
        noteFlushed()
        tidyUp(mayFlush)
        if !workers.hasFailed { garbage.startTurn() }
        return interval
    }

    /// A node never calls itself ready while it refuses writes. History otherwise: (1) the shard of
    /// core 0 hears of a full disk, (2) a client of core 1 gets 507, (3) `/readyz` there says 200.
    private func announce(_ space: DiskGuard) {
        let shard = Event.shard(.diskSpace(space))
        let gateway = Event.gateway(.diskSpace(space))
        for delivery in space.isFull ? [gateway, shard] : [shard, gateway] {
            for core in cores { core.post([delivery]) }
        }
    }

    private func logEvents(isFull: Bool) {
        let (syncs, now) = (workers.statistics.syncDuration, Clocks.monotonic())
        let changes = state.withLock { $0.events.observe(isFull: isFull, syncs: syncs, at: now) }
        for change in changes { logger.log(change) }
    }

    private func noteStoppedWrites() {
        let waited = workers.writeWait
        guard let change = state.withLock({ $0.events.observe(waited: waited) }) else { return }
        for (index, core) in cores.enumerated() {
            let gateway = UnitAddress(core: index, unit: .gateway)
            let body = Envelope.Body.toGateway(.writesStopped(change == .writesStopped))
            let notice = Envelope(from: gateway, to: gateway, body: body)
            core.post([.received(notice)])
        }
        logger.log(change)
    }

    /// Ends all writes if the next start would not find them.
    private func isDirectoryPresent() -> Bool {
        do throws(StorageError) {
            if let loss = try store.presence.findLoss() {
                workers.fail(.failed(loss))
                return false
            }
            if change(.presence, to: nil) { logger.notice("the data directory can be read again") }
        } catch {
            guard change(.presence, to: "\(error)") else { return true }
            logger.warning(
                "the data directory cannot be read; the node tries again",
                metadata: ["event": "data_unreadable", "error": "\(error)"])
        }
        return true
    }

    /// Runs first, because RocksDB may be writing: see `DiskReserve`.
    private func keepReserve(_ space: DiskGuard) {
        do throws(StorageError) {
            store.reserve.expect(space)
            if !space.mayFlush { try store.reserve.giveBack() }
            if store.reserve.wasGivenBack() {
                logger.warning(
                    "other programs have filled the disk, and the reserve was freed",
                    metadata: [
                        "event": "reserve_used", "free": "\(space.space.freeBytes)",
                        "try": "df -h; df -i   # free space; the reserve is then created again",
                    ])
            }
            try store.reserve.make(
                store.reserveBytes, if: space.maySetAside(store.reserveBytes))
            if change(.reserve, to: nil) {
                logger.notice("the reserve on the disk was created again")
            }
        } catch {
            guard change(.reserve, to: "\(error)") else { return }
            logger.warning(
                "the reserve on the disk cannot be created or freed; the node tries again",
                metadata: ["event": "reserve_failed", "error": "\(error)"])
        }
    }

    private func persistMark() {
        do throws(StorageError) {
            try store.log.persistMark()
            if change(.mark, to: nil) {
                logger.notice("the synced end of the log is recorded again")
            }
        } catch {
            guard change(.mark, to: "\(error)") else { return }
            logger.warning(
                "the synced end of the log cannot be recorded; a start could miss its loss",
                metadata: ["event": "mark_not_kept", "error": "\(error)"])
        }
    }

    /// Reports to the replicas which parts of their logs are no longer needed.
    private func noteFlushed() {
        guard !state.withLock({ $0.isStopped }), !workers.hasFailed else { return }
        do throws(StorageError) {
            try failpoints.check(.diskFlushed)
            let isFirst = workers.flushed.withLock { $0.isEmpty }
            let logBytes = workers.statistics.logBytes
            let hasAdvanced = try workers.flushed.withLock { positions throws(StorageError) in
                let advanced = try positions.advance(in: store.engine)
                guard !advanced.isEmpty else { return false }
                cores[0].post(
                    advanced.map { .shard(.flushed($0.key, through: $0.value)) })
                return true
            }
            guard hasAdvanced else { return }
            // At the first report, some of the data that the start found may be only in memory.
            if !isFirst { state.withLock { $0.logBytesFlushed = logBytes } }
            if change(.flushed, to: nil) { logger.notice("the log can be truncated again") }
        } catch {
            // Nothing is lost by a read error; the log is only kept longer.
            guard change(.flushed, to: "\(error)") else { return }
            logger.error(
                "the flushed position cannot be read, so the log grows; the node tries again",
                metadata: ["event": "flush_unknown", "error": "\(error)"])
        }
    }

    /// Starts the long operations on their own thread.
    private func tidyUp(_ mayFlush: Bool) {
        let isFirst = state.withLock { state in
            defer { state.isTidying = true }
            return !state.isTidying
        }
        guard isFirst else { return }
        upkeep.submit { [self] workState in
            defer { state.withLock { $0.isTidying = false } }
            guard workState == .active else { return }
            if mayFlush { flushWhenDue() }
            reclaim(mayFlush)
        }
    }

    /// Flushes the data if RocksDB has not done so for a long time. Otherwise the space of deleted
    /// data would not be freed, and the log would grow without limit under writes to few keys.
    /// History: (1) the condition was the growth of the log since its last truncation, (2) an
    /// absent follower prevented truncations, (3) all data was flushed twice per second.
    private func flushWhenDue() {
        let logBytes = workers.statistics.logBytes
        let (isStopped, logBytesFlushed) = state.withLock { ($0.isStopped, $0.logBytesFlushed) }
        guard !isStopped, !workers.hasFailed,
            store.engine.startFlushOfDeletions()
                || logBytes - logBytesFlushed > Limits.logBytesUnflushed
        else { return }
        do throws(StorageError) {
            try store.engine.flush()
            state.withLock { $0.logBytesFlushed = logBytes }
        } catch {
            workers.fail(error)
        }
    }

    /// Frees space: first in the data, and after the next truncation in the log. Entries are kept
    /// until their data is on disk.
    private func reclaim(_ mayFlush: Bool) {
        do {
            try failpoints.check(.diskReclaim)
            if mayFlush { try reclaimLog() }
            let cuts = workers.statistics.cuts
            guard try store.engine.reclaim() else { return }
            state.withLock { $0.logWaitsFor = cuts }
            logger.info(
                "the disk is full: flushed the data, and compacted it as far as there was space")
            _ = change(.reclaim, to: nil)
        } catch {
            guard change(.reclaim, to: "\(error)") else { return }
            logger.error(
                "flushing the store to free space failed; the node tries again",
                metadata: ["event": "flush_failed", "error": "\(error)"])
        }
    }

    private func reclaimLog() throws {
        let cuts = workers.statistics.cuts
        let isDue = state.withLock { $0.logWaitsFor.map { $0 < cuts } ?? false }
        guard isDue, !workers.hasFailed,
            store.engine.hasRoom(for: store.log.spaceNeeds.compactionBytes)
        else { return }
        try store.log.reclaim()
        state.withLock { $0.logWaitsFor = nil }
    }

    /// Records a problem; returns false if it was already the last one.
    private func change(_ topic: Topic, to problem: String?) -> Bool {
        state.withLock { state in
            defer { state.problems[topic] = problem }
            return state.problems[topic] != problem
        }
    }
}
