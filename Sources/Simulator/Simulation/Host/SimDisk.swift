/// A node's disk: the log, the data, and the two workers that write them.
///
/// As in `Runtime`, one worker persists all queued log items with one sync, and the other writes
/// committed entries to the data without a sync. A write and its report are separate events. A
/// crash between them keeps an unreported write, and a crash before the write may lose or keep the
/// batch. After a crash the data is at some point since its last flush, and the log contains the
/// rest.
internal import Base
internal import Node
internal import Peers
internal import Placement
internal import Raft
internal import Replication
internal import Storage
internal import TokenRules

struct SimDisk {
    enum LogItem: Sendable {
        case append(core: Int, LogAppend)
        case compact(GroupID, GroupBase)
        case clear(ClearStep)
    }

    enum DataItem: Sendable {
        case apply(core: Int, LogApply)
        /// A staged snapshot, and the log write that follows its installation.
        case install(SnapshotStage, core: Int, LogAppend)
        case clear(ClearStep)

        var batch: WriteBatch {
            switch self {
            case .apply(_, let apply): apply.batch
            case .install(let stage, _, _): stage.batch
            case .clear(let step): step.batch
            }
        }
    }

    /// Selects the log or the data.
    enum Part: CaseIterable {
        case log
        case data
    }

    /// The fate of an unsynced log batch at a power loss.
    enum Tail {
        case lost
        case kept
        case drawn
    }

    let log = MemoryLog()
    /// Two deleted keys make a run, so that the few keys of a world have some.
    let engine = MemoryEngine(runs: DeletedRuns(recordsPerRun: 3), records: SimRecords())
    private(set) var logQueue = SimQueue<LogItem>()
    private(set) var dataQueue = SimQueue<DataItem>()
    private var order = InstallOrder<LogItem>()
    private var incoming: [GroupID: IncomingSnapshots] = [:]
    /// The content of each incoming snapshot, by its group and number.
    private(set) var stages: [GroupID: [UInt64: SnapshotStage]] = [:]
    /// Set by the first write that failed; none is tried after it.
    private(set) var failure: StorageError?
    /// The device refuses all writes.
    private var isBroken = false
    /// The file with the cluster's state, which a crash leaves as it is.
    var cluster: ClusterState?
    /// The same for the copy of the tokens.
    var tokens: TokenTable?
    var lineages = LineageRecord(cluster: "")
    var space = SimSpace()
    /// Makes the next write to this part fail permanently.
    var failsNext: Part?

    /// A copy of the directory of a stopped store.
    func cloned() -> SimDisk {
        var clone = SimDisk()
        clone.log.copy(log)
        clone.engine.copy(engine)
        (clone.cluster, clone.tokens, clone.lineages) = (cluster, tokens, lineages)
        return clone
    }

    var isIdle: Bool { logQueue.isIdle && dataQueue.isIdle && order.isIdle }

    // MARK: The log

    /// True if the worker was idle and has to be woken.
    mutating func submit(_ items: [LogItem]) -> Bool {
        logQueue.add(items)
        return logQueue.takeNext()
    }

    /// The log worker's current items as one batch.
    private var logBatch: LogBatch {
        var batch = LogBatch()
        for item in logQueue.underWay {
            switch item {
            case .append(_, let append): batch.add(append)
            case .compact(let group, let base): batch.setBase(base, of: group)
            case .clear(let step):
                if case .tombstone(let old) = step.action {
                    batch.destroy(old.replica, of: old.group)
                }
            }
        }
        return batch
    }

    mutating func writeLog() {
        let batch = logBatch
        attempt(.log, batch.byteCount) { disk throws(StorageError) in
            try disk.log.begin(batch)
            disk.log.sync()
        }
        logQueue.isDone = true
    }

    /// Returns the events that report the batch to the cores; none if it failed.
    mutating func reportLog() -> [(core: Int, event: ShardEvent)] {
        let items = logQueue.finish()
        guard failure == nil else { return [] }
        return items.compactMap { item in
            guard case .append(let core, let append) = item else { return nil }
            return (core, .logged(append.group, append.write.token))
        }
    }

    mutating func takeNextLog() -> Bool { failure == nil && logQueue.takeNext() }

    // MARK: The data

    mutating func submit(_ items: [DataItem]) -> Bool {
        dataQueue.add(items)
        return dataQueue.takeNext()
    }

    // MARK: Snapshots

    /// Returns the items that the log and the data can write now. Items behind a snapshot wait.
    mutating func split(
        _ items: [LogItem], at now: Instant
    ) -> (log: [LogItem], data: [DataItem]) {
        let (log, installs) = order.sort(items) { item in
            switch item {
            case .append(_, let append): (append.group, append.write.snapshot)
            case .compact(let group, _): (group, nil)
            case .clear(let step): (step.group ?? .first, nil)
            }
        }
        var data: [DataItem] = []
        for install in installs {
            guard case .append(let core, let append) = install.item else { continue }
            let effects = stepIncoming(.taken(install.snapshot), of: install.group, at: now)
            for case .install(let number, _) in effects {
                guard let stage = stages[install.group]?[number] else { continue }
                data.append(.install(stage, core: core, append))
            }
        }
        invariant(data.count == installs.count, "a snapshot that a replica takes was staged")
        return (log, data)
    }

    /// Passes an event to the incoming snapshots and executes the removals.
    @discardableResult
    mutating func stepIncoming(
        _ event: IncomingSnapshots.Event, of group: GroupID, at now: Instant
    ) -> [IncomingSnapshots.Effect] {
        var effects: [IncomingSnapshots.Effect] = []
        incoming[group, default: IncomingSnapshots(of: group)].step(event, at: now, into: &effects)
        for case .remove(let number) in effects { stages[group]?[number] = nil }
        return effects
    }

    /// Drops the incoming snapshots of a region whose replica is destroyed.
    mutating func forget(_ group: GroupID) {
        incoming[group] = nil
        stages[group] = nil
    }

    /// The steps of destructions and erasures in the current batch of a worker.
    func clearSteps(of part: Part) -> [ClearStep] {
        switch part {
        case .log:
            logQueue.underWay.compactMap { if case .clear(let step) = $0 { step } else { nil } }
        case .data:
            dataQueue.underWay.compactMap { if case .clear(let step) = $0 { step } else { nil } }
        }
    }

    /// Stores a chunk. Returns nil if it is refused.
    mutating func take(
        _ chunk: SnapshotChunk, at now: Instant
    ) throws(DecodeError) -> SnapshotAnswer? {
        let group = chunk.group
        stepIncoming(.deadlineReached, of: group, at: now)
        var effects = stepIncoming(.came(chunk), of: group, at: now)
        for case .write(let number, let arrival) in effects {
            var stage =
                stages[group]?[number]
                ?? SnapshotStage(of: group, arrival.snapshot, origin: arrival.origin)
            let isNext = try stage.add(chunk)
            invariant(isNext && stage.arrival.wanted == arrival.wanted + 1, "none is missing")
            stages[group, default: [:]][number] = stage
            let written = IncomingSnapshots.Event.written(
                number, stage.arrival, byteCount: chunk.content.count)
            effects = stepIncoming(written, of: group, at: now)
        }
        for case .answer(let answer) in effects { return answer }
        return nil
    }

    mutating func writeData() {
        var batch = WriteBatch()
        let items = dataQueue.underWay
        for item in items { batch.append(item.batch) }
        let installs = items.contains { if case .install = $0 { true } else { false } }
        let flushes = clearSteps(of: .data).contains {
            if case .flush = $0.action { true } else { false }
        }
        attempt(.data, batch.byteCount) { disk throws(StorageError) in
            try disk.engine.write(batch, sync: false)
            // An installed snapshot is durable before the log is truncated
            // (docs/dev/bugs-of-other-systems.md row 66).
            if installs || flushes { disk.engine.flush() }
        }
        dataQueue.isDone = true
    }

    /// Returns the events for the cores, and the log items that waited for an installation.
    mutating func reportData(
        at now: Instant
    ) -> (told: [(core: Int, event: ShardEvent)], log: [LogItem]) {
        let items = dataQueue.finish()
        guard failure == nil else { return ([], []) }
        var told: [(core: Int, event: ShardEvent)] = []
        var log: [LogItem] = []
        for item in items {
            switch item {
            case .apply(let core, let apply):
                told.append((core, .applied(apply.group, through: apply.through)))
            case .clear: break
            case .install(let stage, let core, let append):
                stepIncoming(.installed(stage.snapshot), of: append.group, at: now)
                log +=
                    [.append(core: core, append)] + order.finish(stage.snapshot, of: append.group)
            }
        }
        return (told, log)
    }

    mutating func takeNextData() -> Bool { failure == nil && dataQueue.takeNext() }

    func flush() { engine.flush() }

    /// Valid directly after a flush.
    func flushedIndex(of group: GroupID) throws(StorageError) -> LogIndex? {
        try RecoveredReplica.applied(of: group, in: engine)?.snapshot.position.index
    }

    // MARK: Faults

    private mutating func attempt(
        _ part: Part, _ byteCount: Int,
        _ body: (borrowing SimDisk) throws(StorageError) -> Void
    ) {
        guard failure == nil else { return }
        if failsNext == part {
            failsNext = nil
            fail(part, "the device does not answer")
        } else if !space.take(byteCount) {
            fail(part, "no space left on the device")
        }
        do throws(StorageError) {
            try body(self)
        } catch {
            failure = error
        }
    }

    /// Reports a failure for a write that succeeded.
    mutating func fail(_ error: StorageError) { failure = failure ?? error }

    private mutating func fail(_ part: Part, _ reason: String) {
        isBroken = true
        switch part {
        case .log: log.failWrites(after: 0, with: .failed(reason))
        case .data: engine.failWrites(after: 0, with: .failed(reason))
        }
    }

    /// Power loss.
    mutating func crash(_ generator: inout SeededGenerator, tail: Tail) {
        do throws(StorageError) {
            if !logQueue.isDone, !isBroken, failure == nil, tail != .lost {
                try log.begin(logBatch)
            }
        } catch {
            invariant(false, "a disk without faults takes a write: \(error)")
        }
        lose(tail, &generator)
        logQueue = SimQueue()
        dataQueue = SimQueue()
        order = InstallOrder()
        incoming = [:]
        stages = [:]
        failure = nil
        isBroken = false
        failsNext = nil
        space.forget()
    }

    private func lose(_ tail: Tail, _ generator: inout SeededGenerator) {
        switch tail {
        case .kept:
            log.crash(keeping: log.unsyncedCount)
            engine.flush()
            engine.crash()
        case .lost, .drawn:
            log.crash(keepingUnsynced: &generator)
            engine.crash(keepingUnsynced: &generator)
        }
    }

    // MARK: Compactions

    /// Drops expired values, as RocksDB's compactions do.
    mutating func compact(
        dropping isExpired: (UnsafeRawBufferPointer) -> Bool
    ) throws(StorageError) {
        var dead = WriteBatch()
        _ = try engine.view().scan(.raw, .all, reverse: false, tier: .disk) { key, record in
            if isExpired(record) { dead.delete(.raw, Key(Bytes(key))) }
            return .more
        }
        guard !dead.isEmpty else { return }
        try engine.write(dead, sync: false)
        space.give(dead.byteCount * 8)
    }
}

/// The waiting items and the current batch of a disk worker.
struct SimQueue<Item: Sendable>: Sendable {
    private var waiting: [Item] = []
    private(set) var underWay: [Item] = []
    var isDone = false

    var isIdle: Bool { waiting.isEmpty && underWay.isEmpty }

    mutating func add(_ items: [Item]) { waiting += items }

    /// Starts a batch of all waiting items. Returns false if there are none or the worker is busy.
    mutating func takeNext() -> Bool {
        guard underWay.isEmpty, !waiting.isEmpty else { return false }
        swap(&underWay, &waiting)
        isDone = false
        return true
    }

    mutating func finish() -> [Item] {
        invariant(isDone, "a batch is written before it is reported")
        defer { underWay = [] }
        return underWay
    }
}
