/// The rules that a simulated disk keeps, each as a function that is named after the correct rule.
///
/// A known bug (`HostBug`) breaks one rule. Only this type and `HostRules` can see which one is
/// switched on, so `SimDisk` contains only the correct steps. Some rules forbid a step, and their
/// functions do nothing without the bug.
internal import Base
internal import Node
internal import Raft
internal import Raw
internal import Replication
internal import Storage

struct DiskRules {
    private let bug: HostBug?
    private let replica: ReplicaID
    private var logWriteCount = 0
    /// The data before the last write; nil without `snapshotIsMislabelled`.
    private var viewBefore: (any EngineView)?

    init(of replica: ReplicaID, bug: HostBug?) {
        self.replica = replica
        self.bug = bug
    }

    // MARK: The log

    /// Readers do not see an entry that was only handed to the log
    /// (docs/dev/bugs-of-other-systems.md row 18).
    func hideUntilApplied(_ items: [SimDisk.LogItem], from engine: MemoryEngine) {
        guard bug == .visibleBeforeSync else { return }
        for case .append(_, let append) in items {
            for record in append.records {
                do {
                    guard let batch = try CommandRecord.batch(ofEntry: record) else { continue }
                    try engine.write(batch, sync: false)
                } catch {
                    invariant(false, "a proposed entry can be decoded: \(error)")
                }
            }
        }
    }

    /// Every write of the log ends with a sync (docs/dev/bugs-of-other-systems.md rows 70 and 71).
    mutating func mustSyncNextWrite() -> Bool {
        logWriteCount += 1
        return !(bug == .syncSkipped || bug == .syncSometimesSkipped && logWriteCount % 8 == 0)
    }

    /// A write that fails is never reported as done (docs/dev/bugs-of-other-systems.md row 69).
    var stopsAtFailure: Bool { bug != .failedSyncAcknowledged }

    // MARK: The data

    /// One write contains all waiting items in their order.
    func mergeInOrder(_ items: [SimDisk.DataItem]) -> [SimDisk.DataItem] {
        if bug == .mergeLosesLast, items.count > 1 { return items.dropLast() }
        return bug == .mergeReversed ? items.reversed() : items
    }

    /// An item is written with all of its operations and no others
    /// (docs/dev/bugs-of-other-systems.md rows 52 and 67).
    func exactBatch(of item: SimDisk.DataItem) -> WriteBatch {
        switch bug {
        case .deleteIsLeftOut: return withoutDeletes(item)
        case .snapshotLacksTime:
            var batch = item.batch
            if case .install = item { batch.delete(.raw, TimeRecord.key) }
            return batch
        case .snapshotClearsOldRange:
            var batch = WriteBatch()
            if case .install = item { batch.deleteRange(.raw, RawSpace.range(.all)) }
            batch.append(item.batch)
            return batch
        default: return item.batch
        }
    }

    /// Implements `deleteIsLeftOut`: store 2 skips the deletes of every third entry.
    private func withoutDeletes(_ item: SimDisk.DataItem) -> WriteBatch {
        guard case .apply(_, let apply) = item, replica.store.number == 2, apply.through % 3 == 0
        else { return item.batch }
        var batch = WriteBatch()
        for operation in item.batch.operations where operation.kind != .delete {
            let key = Key(Bytes(item.batch.arena[operation.key]))
            let value = Bytes(item.batch.arena[operation.value])
            if operation.kind == .put {
                batch.put(operation.family, key, value)
            } else {
                let range = KeyRange(start: key, end: value.isEmpty ? nil : Key(value))
                batch.deleteRange(operation.family, range)
            }
        }
        return batch
    }

    /// The cache gives a read the record that a search of its view would find.
    func exactCache() -> any RecordCache {
        guard let bug, HostBug.ofRecords.contains(bug) else { return SimRecords() }
        return WrongRecords(bug)
    }

    /// A flush writes out all column families (docs/dev/bugs-of-other-systems.md rows 58 and 59).
    func flushEverything(in engine: MemoryEngine) {
        switch bug {
        case .flushReportedEarly: break
        case .flushLeavesFamilyOut: engine.flush(leavingOut: .raw)
        default: engine.flush()
        }
    }

    /// A flush makes the applied entries durable, and no later one
    /// (docs/dev/bugs-of-other-systems.md row 60).
    func flushedIndex(applied index: LogIndex) -> LogIndex {
        bug == .flushReportedTooFar ? index + 1 : index
    }

    // MARK: Snapshots

    /// No view of the data is kept across a write.
    mutating func releaseView(beforeWriteTo engine: MemoryEngine) {
        if bug == .snapshotIsMislabelled { viewBefore = engine.view() }
    }

    /// A snapshot takes its data and its position from one view (docs/dev/bugs-of-other-systems.md
    /// row 62).
    func consistentView(of engine: MemoryEngine) -> any EngineView {
        guard let viewBefore else { return engine.view() }
        return MislabelledView(content: viewBefore, label: engine.view())
    }

    /// An installed snapshot is durable before the log is truncated
    /// (docs/dev/bugs-of-other-systems.md row 66).
    func flushInstalledSnapshot(in engine: MemoryEngine) {
        if bug != .snapshotIsNotFlushed { engine.flush() }
    }

    // MARK: Crashes

    /// A power loss leaves the data as it was after some write since the last flush.
    func keepPrefixOfWrites(in engine: MemoryEngine, _ generator: inout SeededGenerator) {
        guard bug == .flushLeavesFamilyOut else { return engine.crash(keepingUnsynced: &generator) }
        // The last flush was just before the crash.
        engine.flush(leavingOut: .raw)
        engine.crash()
    }

    /// A power loss changes nothing but the tails that `loseTails` removes
    /// (docs/dev/bugs-of-other-systems.md rows 1, 56, 58, 61 and 72).
    func keepDurableState(of disk: SimDisk, across loseTails: () -> Void) throws(StorageError) {
        let newest = try disk.engine.get(.meta, AppliedRecord.key(of: .first), tier: .disk)
        loseTails()
        if let found = try disk.log.recover().first { try damage(disk, found) }
        if bug == .flushTornApart, case .found(let record) = newest {
            var torn = WriteBatch()
            torn.put(.meta, AppliedRecord.key(of: .first), record)
            try disk.engine.write(torn, sync: true)
        }
    }

    private func damage(_ disk: SimDisk, _ found: RecoveredLog) throws(StorageError) {
        var batch = LogBatch()
        switch bug {
        case .voteWrittenApart:
            batch.setHardState(HardState(term: found.hardState.term, vote: nil), of: .first)
        case .stagedCountsAsRestored:
            let stages = disk.stages[.first]?.values.map(\.snapshot)
            guard let staged = stages?.max(by: { $0.position < $1.position }) else { return }
            let record = AppliedRecord(group: .first, snapshot: staged).encoded
            var facts = WriteBatch()
            facts.put(.meta, AppliedRecord.key(of: .first), record)
            facts.put(.meta, AppliedRecord.stagedKey(of: .first), record)
            try disk.engine.write(facts, sync: true)
        case .writeGoesAstray:
            guard let last = found.entries.last, found.entries.count > 1 else { return }
            let index = found.lastIndex
            let records = try disk.log.entries(of: .first, in: index - 1..<index, byteLimit: .max)
            let write = LogWrite(
                token: DurabilityToken(number: 0), firstIndex: index, entries: [last])
            batch.add(write, of: .first, replica: replica) { _ in records[0] }
        case .snapshotLeavesOldLog:
            guard let applied = try RecoveredReplica.applied(of: .first, in: disk.engine),
                try found.recovered(applied: applied).repair != nil
            else { return }
            batch.setBase(GroupBase(replica: replica, snapshot: applied.snapshot), of: .first)
        default: break
        }
        if !batch.operations.isEmpty { try disk.log.write(batch) }
    }

    // MARK: Restarts

    /// A restart recovers the whole log, including the entries that are not applied
    /// (docs/dev/bugs-of-other-systems.md row 73).
    func recoverWholeLog(of disk: SimDisk, isRestart: Bool) throws(StorageError)
        -> RecoveredStore
    {
        let store = try RecoveredStore(log: disk.log, data: disk.engine)
        guard bug == .logIsForgotten, isRestart,
            let applied = try RecoveredReplica.applied(of: .first, in: disk.engine)
        else { return store }
        var batch = LogBatch()
        batch.cut(.first, from: applied.snapshot.position.index + 1)
        try disk.log.write(batch)
        return try RecoveredStore(log: disk.log, data: disk.engine)
    }

    /// Only a directory that was just created founds region 1.
    func foundOnlyWhenNew(_ disk: SimDisk) throws(StorageError) {
        guard bug == .firstRegionIsFoundedAgain, replica.store.number == 1,
            try disk.log.recover().first?.base.isDestroyed == true,
            try RecoveredReplica.applied(of: .first, in: disk.engine) == nil
        else { return }
        let start = SnapshotIdentity(position: .start, membership: Membership(voters: [replica]))
        var batch = LogBatch()
        batch.setBase(GroupBase(replica: replica, snapshot: start), of: .first)
        try disk.log.write(batch)
    }

    /// A restart leaves the expiry time of every value as it is.
    func keepExpiryTimes(in engine: MemoryEngine) throws(StorageError) {
        guard bug == .expiryStartsAnew else { return }
        var moved = WriteBatch()
        _ = try engine.view().scan(.raw, .all, reverse: false, tier: .disk) { key, record in
            do throws(DecodeError) {
                let (valueCount, expiresAt) = try RawRecord.decode(record)
                guard let expiresAt else { return .more }
                let later = WallTime(milliseconds: expiresAt.milliseconds + 500)
                let value = Bytes(record[..<valueCount])
                moved.put(.raw, Key(Bytes(key)), RawRecord.encode(value, expiresAt: later))
                return .more
            } catch {
                return .stop
            }
        }
        if !moved.isEmpty { try engine.write(moved, sync: true) }
    }
}

/// Implements `snapshotIsMislabelled`: the data of one view with the metadata of a later one.
private final class MislabelledView: EngineView {
    private let content: any EngineView
    private let label: any EngineView

    init(content: any EngineView, label: any EngineView) {
        self.content = content
        self.label = label
    }

    func get(
        _ family: ColumnFamily, _ key: Key, tier: ReadTier
    ) throws(StorageError) -> Lookup {
        try label.get(family, key, tier: tier)
    }

    func scan(
        _ family: ColumnFamily, _ range: KeyRange, reverse: Bool, tier: ReadTier,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) -> ScanOutcome {
        try content.scan(family, range, reverse: reverse, tier: tier, visit)
    }
}
