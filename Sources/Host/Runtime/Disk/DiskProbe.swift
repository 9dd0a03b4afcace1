/// Syncs the disk of an idle log, and tells the first shard if that does not end.
///
/// History without it: (1) a disk hangs while nothing is written, so `SyncPace` sees nothing,
/// (2) another node is called safe to stop, (3) the next write finds no majority.
internal import Base
internal import Dispatch
internal import Failpoints
internal import Injection
internal import Logging
internal import Node
internal import RocksStorage
internal import Storage
internal import Synchronization

final class DiskProbe: Sendable {
    /// Ticks without a write until a probe begins, and until it counts as hung. They are counted,
    /// so that a paused process does not look like a hung disk.
    private static let idleTicks = 2
    private static let hungTicks = 7
    private static let tick = DispatchTimeInterval.seconds(1)

    private struct State: Sendable {
        var isStopped = false
        var isRunning = false
        var isHung = false
        var hasFailed = false
        var logBytes = 0
        /// Since the disk has answered last.
        var ticks = 0
    }

    private let store: Store
    private let workers: StoreWorkers
    private let core: Core?
    private let logger: Logger
    private let queue: DispatchQueue
    /// A serial queue gets a thread even if those of the global ones are blocked.
    private let timer = DispatchQueue(label: "disk-probe")
    private let state = Mutex(State())

    /// - Parameter queue: where the disk may block.
    init(_ store: Store, workers: StoreWorkers, core: Core?, queue: DispatchQueue, logger: Logger) {
        self.store = store
        self.workers = workers
        self.core = core
        self.queue = queue
        self.logger = logger
    }

    func start() {
        timer.asyncAfter(deadline: .now() + Self.tick) { [weak self] in self?.passTick() }
    }

    func stop() { state.withLock { $0.isStopped = true } }

    private func passTick() {
        let logBytes = workers.statistics.logBytes
        state.withLock { state in
            guard !state.isStopped else { return }
            state.ticks = logBytes == state.logBytes ? state.ticks + 1 : 0
            state.logBytes = logBytes
            if state.ticks >= Self.idleTicks, !state.isRunning {
                state.isRunning = true
                queue.async { self.probe() }
            }
            if state.isHung != (state.ticks >= Self.hungTicks) {
                state.isHung.toggle()
                let shard = UnitAddress(core: 0, unit: .shard)
                let notice = Envelope(
                    from: shard, to: shard, body: .toShard(.hungDisk(state.isHung)))
                core?.post([.received(notice)])
            }
            start()
        }
    }

    /// A disk that fails has answered, and the next write decides about the store.
    private func probe() {
        workers.failpoints.reached(.diskProbe)
        var hasFailed = false
        do throws(StorageError) {
            try store.log.probeDisk()
        } catch {
            hasFailed = true
            if !state.withLock({ $0.hasFailed }) {
                logger.warning(
                    "the disk of the log cannot be synced; see dmesg",
                    metadata: ["event": "mark_not_kept", "error": "\(error)"])
            }
        }
        state.withLock { state in
            (state.isRunning, state.ticks, state.hasFailed) = (false, 0, hasFailed)
        }
    }
}
