/// Receives snapshots: executes the decisions of each region's `IncomingSnapshots` with files.
///
/// A region's snapshot thread writes chunks and deletes folders. The decisions of the replica come
/// from the event loop of its core and from the thread that installs snapshots.
internal import Base
internal import Failpoints
internal import Injection
internal import Logging
internal import NIOPosix
internal import Peers
internal import Raft
internal import Replication
internal import RocksStorage
internal import Storage
internal import Synchronization

final class SnapshotReceiver: Sendable {
    private struct State: Sendable {
        var incoming: IncomingSnapshots
        /// The files by the number of their copy, from its first chunk on.
        var files: [UInt64: SnapshotFiles] = [:]
    }

    /// The regions that have received a chunk since the start, and were not destroyed afterwards.
    private struct Regions: Sendable {
        /// The regions that have a snapshot here, or a part of one. Each transfer visits them.
        var active: [GroupID: State] = [:]
        /// The other regions, which remember the terms of their senders.
        var idle: [GroupID: IncomingSnapshots] = [:]
        var countsOfDestroyed = IncomingSnapshots.Counts()
    }

    private let directory: DataDirectory
    private let engine: RocksEngine
    private let threads: SnapshotThreads
    private let failpoints: FailpointRegistry
    private let logger: Logger
    private let regions = Mutex(Regions())
    /// Keeps two threads from claiming the same space. Event loops never wait for it.
    private let reserving = Mutex(())

    init(
        _ directory: DataDirectory, _ engine: RocksEngine, threads: SnapshotThreads,
        failpoints: FailpointRegistry, logger: Logger
    ) {
        self.directory = directory
        self.engine = engine
        self.threads = threads
        self.failpoints = failpoints
        self.logger = logger
    }

    var counts: IncomingSnapshots.Counts {
        regions.withLock { regions in
            var sum = regions.countsOfDestroyed
            for state in regions.active.values { sum.add(state.incoming.counts) }
            for incoming in regions.idle.values { sum.add(incoming.counts) }
            return sum
        }
    }

    /// The next time at which an unused snapshot may have to be deleted.
    var nextDeadline: Instant? {
        regions.withLock { $0.active.values.compactMap(\.incoming.nextDeadline).min() }
    }

    @discardableResult
    private func step(
        _ group: GroupID, _ event: IncomingSnapshots.Event
    ) -> [IncomingSnapshots.Effect] {
        var effects: [IncomingSnapshots.Effect] = []
        let old = regions.withLock { regions in
            if case .came = event, regions.active[group] == nil {
                let known = regions.idle.removeValue(forKey: group)
                regions.active[group] = State(incoming: known ?? IncomingSnapshots(of: group))
            }
            regions.active[group]?.incoming.step(event, at: Clocks.monotonic(), into: &effects)
            let old = effects.compactMap { effect -> SnapshotFiles? in
                guard case .remove(let number) = effect else { return nil }
                return regions.active[group]?.files.removeValue(forKey: number)
            }
            if regions.active[group]?.incoming.isEmpty == true {
                regions.idle[group] = regions.active.removeValue(forKey: group)?.incoming
            }
            return old
        }
        for files in old { remove(files, of: group) }
        return effects
    }

    /// Deletes the files on a thread that may wait for the disk. If this does not happen, the next
    /// start deletes them.
    private func remove(_ files: SnapshotFiles, of group: GroupID) {
        threads[group].submit { [logger] state in
            guard state == .active else { return }
            do throws(StorageError) {
                try files.remove()
            } catch {
                logger.warning(
                    "an unused snapshot cannot be deleted; the next start tries again",
                    metadata: ["event": "snapshot_left", "reason": "\(error)"])
            }
        }
    }

    // MARK: Input, on the snapshot thread

    /// The region of a first chunk; nil for every other record, whose faults `take` reports.
    static func region(beginningWith record: Bytes) -> (region: RegionDescriptor, origin: UInt64)? {
        do throws(DecodeError) {
            let chunk = try SnapshotChunk(decoding: record)
            var arrival = SnapshotArrival(of: chunk.group, chunk.snapshot, origin: chunk.origin)
            return try arrival.take(chunk).map { _ in (arrival.region, chunk.origin) }
        } catch {
            return nil
        }
    }

    /// Stores a chunk and returns the response; nil if this failed, with the reason in the log.
    /// - Parameter size: of the whole snapshot, as its sender has announced it.
    func take(_ record: Bytes, ofSnapshotWith size: UInt64) -> SnapshotAnswer? {
        var origin: UInt64?
        do {
            try failpoints.check(.snapshotArrived)
            let chunk = try SnapshotChunk(decoding: record)
            origin = chunk.origin
            return try answer(in: step(chunk.group, .came(chunk)), to: chunk, record.count, size)
        } catch {
            logger.warning(
                "a chunk of a snapshot cannot be stored",
                metadata: ["event": "snapshot_refused", "reason": "\(error)"])
            guard let origin, case StorageError.full(let reason) = error else { return nil }
            return SnapshotAnswer(
                origin: origin, refusal: reason, lacksSpace: engine.takesOnlyPieces(of: size))
        }
    }

    private func answer(
        in effects: [IncomingSnapshots.Effect], to chunk: SnapshotChunk, _ byteCount: Int,
        _ size: UInt64
    ) throws -> SnapshotAnswer? {
        for effect in effects {
            switch effect {
            case .answer(let answer): return answer
            case .refuse(let refusal): throw StorageError.unreadable("\(refusal)")
            case .write(let number, let arrival):
                let done = try write(chunk, to: number, arrival, size)
                let effects = step(chunk.group, .written(number, done, byteCount: byteCount))
                return try answer(in: effects, to: chunk, byteCount, size)
            case .tell, .install, .remove: break
            }
        }
        return nil
    }

    private func write(
        _ chunk: SnapshotChunk, to number: UInt64, _ arrival: SnapshotArrival, _ size: UInt64
    ) throws -> SnapshotArrival {
        var arrival = arrival
        do {
            guard let batch = try arrival.take(chunk) else {
                throw DecodeError(expected: "the chunk that is wanted", offset: 0)
            }
            let files = try files(of: number, arrival)
            if chunk.number == 0 {
                try reserving.withLock { _ in
                    let all = regions.withLock { $0.active.values.flatMap(\.files.values) }
                    try files.reserve(size, beside: all)
                }
            }
            try files.append(batch, of: arrival.region)
            if arrival.isComplete { try finish(arrival, files) }
            return arrival
        } catch {
            // The chunk may be partly written to a table, so the transfer has to start again.
            step(chunk.group, .failed(number))
            throw error
        }
    }

    private func files(
        of number: UInt64, _ arrival: SnapshotArrival
    ) throws(StorageError) -> SnapshotFiles {
        if let files = regions.withLock({ $0.active[arrival.group]?.files[number] }) {
            return files
        }
        let position = arrival.snapshot.position
        let origin = String(arrival.origin, radix: 16)
        let files = try directory.makeSnapshot(
            "\(arrival.group)-\(position.index)-\(position.term)-\(origin)-\(number)", engine)
        regions.withLock { $0.active[arrival.group]?.files[number] = files }
        return files
    }

    private func finish(_ arrival: SnapshotArrival, _ files: SnapshotFiles) throws {
        try failpoints.check(.snapshotWhole)
        try files.finish(arrival.record)
        logger.info(
            "a snapshot was received",
            metadata: [
                "event": "snapshot_received", "region": "\(arrival.group)",
                "at": "\(arrival.snapshot.position)",
            ])
    }

    func expire() {
        for group in regions.withLock({ Array($0.active.keys) }) { step(group, .deadlineReached) }
    }

    // MARK: Decisions of the replica, on any thread

    /// Returns the summary of the snapshot if this is complete. It then has to be announced to
    /// the replica, which will accept or discard it.
    func offer(_ snapshot: SnapshotIdentity, of group: GroupID) -> SnapshotSummary? {
        for case .tell(let summary) in step(group, .told(snapshot)) { return summary }
        return nil
    }

    func discard(_ position: LogPosition, of group: GroupID) { step(group, .discarded(position)) }

    /// The replica is destroyed. A snapshot that is still arriving may be for its successor.
    func abandon(_ group: GroupID) {
        step(group, .abandoned)
        regions.withLock { regions in
            guard let incoming = regions.idle.removeValue(forKey: group) else { return }
            regions.countsOfDestroyed.add(incoming.counts)
        }
    }

    /// The files of the snapshot that the replica accepts. They are kept until `installed`.
    func staged(_ snapshot: SnapshotIdentity, of group: GroupID) -> SnapshotFiles? {
        for case .install(let number, _) in step(group, .taken(snapshot)) {
            return regions.withLock { $0.active[group]?.files[number] }
        }
        return nil
    }

    /// The snapshot is installed.
    func installed(_ snapshot: SnapshotIdentity, of group: GroupID) {
        step(group, .installed(snapshot))
        logger.notice(
            "a snapshot has replaced the data",
            metadata: [
                "event": "snapshot_installed", "region": "\(group)", "at": "\(snapshot.position)",
            ])
    }
}
