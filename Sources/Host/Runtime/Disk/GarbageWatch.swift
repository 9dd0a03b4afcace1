/// Returns the disk space of deleted and expired values and of truncated log entries while the disk
/// is not full, on its own thread. `GarbageCensus` and `QuotaSweep` decide what to compact; this
/// file only limits the share of time that the work takes.
internal import Base
internal import Logging
internal import NIOPosix
internal import RocksStorage
internal import Storage
internal import Synchronization

final class GarbageWatch: Sendable {
    /// The state that only the thread uses.
    private struct Work: Sendable {
        var compaction: GarbageCompaction
        var mayWorkAt = Instant.origin
        var sweep = QuotaSweep()
        var maySweepAt = Instant.origin
        var mayReclaimLogAt = Instant.origin
        /// The last logged problem, so that retries do not repeat it.
        var problem: StorageError?
    }

    /// Pause in relation to the duration of the work. Estimates never end under a load of writes,
    /// and get 2 % of a thread. Compactions have to keep up with it, and get a quarter. So do
    /// estimates that are behind.
    private static let restPerTime = (census: 50, compaction: 3)
    /// Time after which a turn starts no further sample: 2 % of the interval between two turns.
    private static let samplingPerTurn = Duration.milliseconds(10)
    /// The same for the pieces of exceeded quotas, whose tenants wait.
    private static let sweepingPerTurn = Duration.milliseconds(100)
    /// Pause after a compaction that failed or found no space.
    private static let restAfterFailure = Duration.seconds(30)
    /// Interval of the checks of the log. Under load RocksDB compacts it several times as often.
    private static let logInterval = Duration.seconds(60)

    private let store: Store
    private let clock: CompactionClock
    private let quotas: QuotaHost
    private let thread: NIOThreadPool
    private let logger: Logger
    private let isWorking = Atomic(false)
    private let work: Mutex<Work>

    init(
        store: Store, clock: CompactionClock, quotas: QuotaHost, thread: NIOThreadPool,
        logger: Logger
    ) {
        self.store = store
        self.clock = clock
        self.quotas = quotas
        self.thread = thread
        self.logger = logger
        let first = Clocks.monotonic() + Self.logInterval
        work = Mutex(Work(compaction: GarbageCompaction(store.engine), mayReclaimLogAt: first))
    }

    /// Starts a turn unless one is running. `DiskWatch` calls it after each check.
    func startTurn() {
        guard !isWorking.exchange(true, ordering: .acquiring) else { return }
        thread.submit { [self] state in
            defer { isWorking.store(false, ordering: .releasing) }
            guard state == .active else { return }
            work.withLock { takeTurn(&$0) }
        }
    }

    private func takeTurn(_ work: inout Work) {
        clock.advance(at: Clocks.monotonic()) { store.engine.openViews }
        // This also reports the compactions of a full disk and of a snapshot.
        if let error = store.engine.takeCompactionFailure() { report(error, &work) }
        do throws(StorageError) {
            try reclaimLog(&work)
            try compactData(&work)
            try sweepQuotas(&work)
        } catch {
            work.mayWorkAt = Clocks.monotonic() + Self.restAfterFailure
            report(error, &work)
        }
    }

    private func compactData(_ work: inout Work) throws(StorageError) {
        let start = Clocks.monotonic()
        guard work.mayWorkAt <= start else { return }
        // The choice precedes the samples, so that the views of their time have been closed.
        if let merge = work.compaction.choose(expired: clock.expired, at: start) {
            let isDone = work.compaction.run(merge)
            let end = Clocks.monotonic()
            let rest = end.since(start) * Self.restPerTime.compaction
            work.mayWorkAt = end + (isDone ? rest : max(rest, Self.restAfterFailure))
            return
        }
        let (usual, short) = Self.restPerTime
        let rest = work.compaction.isBehind(at: start) ? short : usual
        let end = start + Self.samplingPerTurn * (usual / rest)
        while try work.compaction.sampleTable(at: start), Clocks.monotonic() < end {}
        work.mayWorkAt = start + Clocks.monotonic().since(start) * rest
    }

    private func sweepQuotas(_ work: inout Work) throws(StorageError) {
        let (start, engine, exceeded) = (Clocks.monotonic(), store.engine, quotas.exceeded)
        work.sweep.follow(exceeded: exceeded, at: start)
        guard work.maySweepAt <= start else { return }
        work.maySweepAt = start + Self.restAfterFailure
        var now = start
        while now < start + Self.sweepingPerTurn,
            let piece = work.sweep.beginPiece(among: engine.tableFiles(of: .raw), at: now)
        {
            let hasGarbage = try engine.hasGarbage(in: piece, expired: clock.expired)
            // A refused tenant writes nothing more, so its rows could stay in memory for good.
            let isRefused = !hasGarbage && exceeded.contains { $0.overlaps(piece) }
            let isUncompressed = try isRefused ? engine.isWorthFlushing(piece) : false
            let readAt = Clocks.monotonic()
            work.sweep.end(piece, readIn: readAt.since(now), at: readAt)
            if hasGarbage {
                let flushes = work.sweep.takeFlush(at: readAt)
                guard try engine.removeGarbage(in: piece, flushing: flushes) else { return }
            } else if isUncompressed, work.sweep.takeFlush(at: readAt) {
                try engine.flush()
            }
            now = Clocks.monotonic()
        }
        work.maySweepAt = now + now.since(start) * Self.restPerTime.compaction
    }

    private func reclaimLog(_ work: inout Work) throws(StorageError) {
        let now = Clocks.monotonic()
        guard work.mayReclaimLogAt <= now else { return }
        work.mayReclaimLogAt = now + Self.logInterval
        guard try store.log.isMostlyGarbage(),
            store.engine.hasSpareRoom(for: store.log.spaceNeeds.compactionBytes)
        else { return }
        try store.log.reclaim()
    }

    private func report(_ error: StorageError, _ work: inout Work) {
        guard work.problem != error else { return }
        work.problem = error
        logger.error(
            "the space of deleted data cannot be freed; the node tries again",
            metadata: [
                "event": "compaction_failed", "error": "\(error)",
                "try": "dmesg | tail   # look for errors of the disk",
            ])
    }
}
