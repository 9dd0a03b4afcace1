/// The logs of all Raft groups of a store, in a separate RocksDB.
///
/// Every write is one batch in its write-ahead log and one sync. No other log of a node is synced.
/// A truncated record after the last sync is dropped at the start. A log is refused if it is
/// damaged before that point (`LogCheck`, and the recovery mode in `RocksTuning`) or ends before it
/// (`SyncedMark`).
///
/// Compacted entries are deleted later, some with each write: see `LogExtent`. They are deleted one
/// by one and not with RocksDB's range deletions, for the reason in `RangeDeletion`. The entries of
/// an erased log are deleted in the same way. Until then they lie behind its tombstone, where no
/// reader sees them.
package import Base
private import CRocksDB
package import Raft
package import Replication
package import Storage
private import Synchronization

// @unchecked Sendable: `database` is immutable and shared; the rest of the state is behind the
// mutex.
package final class RocksLog: RaftLogStore, @unchecked Sendable {
    /// The state that only the writing thread uses.
    private struct Writer: @unchecked Sendable {
        var batch: OpaquePointer
        let options: OpaquePointer
        var extents: [GroupID: LogExtent]
        /// Groups with compacted entries that are not yet deleted.
        var groupsWithGarbage: [GroupID] = []
        /// The entries of erased logs that are not yet deleted, as their garbage.
        var remains: [GroupID: LogExtent]
        var refusal: StorageError?
        /// The buffer for the key of each operation.
        var key: Bytes = []

        mutating func setKey(_ new: LogKey) {
            key.removeAll(keepingCapacity: true)
            new.encode(into: &key)
        }
    }

    /// Maximum size of a write batch's buffer that is kept after use.
    private static let batchBytesKept = 1 << 20

    let database: LogDatabase
    private let memtableBytes: UInt64
    /// nil if the log is open for reading only.
    private let mark: SyncedMark?
    private let writer: Mutex<Writer>
    /// The contents that were read when the log was opened, until the first call of `recover`.
    private let found: Mutex<[RecoveredLog]?>
    /// The groups of `Writer.remains`, for readers, which must not wait for a sync.
    private let erased: Mutex<Set<GroupID>>

    /// Opens the database in the folder `path`, or creates it if `creating`, and reads all of it.
    /// Without `creating` a missing database is an error, because a new empty one would hide the
    /// loss.
    /// - Parameters:
    /// - readOnly: no file is created or written, and every write fails.
    /// - lease: the lock of the data directory, kept while files may be open.
    package init(
        path: String, options: RocksLogOptions, creating: Bool, readOnly: Bool = false,
        lease: any Sendable
    ) throws(StorageError) {
        memtableBytes = UInt64(options.memtableBytes)
        if !readOnly { try SyncedMark.syncFiles(in: path) }
        database = try LogDatabase(
            path: path, options: options, creating: creating, readOnly: readOnly, lease: lease)
        // This check comes first, because a missing end can make the rest look damaged.
        try SyncedMark.check(in: path, found: database.lastSequence)
        mark = readOnly ? nil : try SyncedMark(in: path, at: database.lastSequence)
        let (recovery, remains) = try database.recover()
        guard let batch = rocksdb_writebatch_create(), let options = rocksdb_writeoptions_create()
        else { fatalError("out of memory") }
        rocksdb_writeoptions_set_sync(options, 1)
        let groupsWithGarbage = recovery.extents.keys.sorted().filter {
            recovery.extents[$0]?.garbage.isEmpty == false
        }
        writer = Mutex(
            Writer(
                batch: batch, options: options, extents: recovery.extents,
                groupsWithGarbage: groupsWithGarbage, remains: remains))
        erased = Mutex(Set(remains.keys))
        found = Mutex(recovery.logs)
    }

    deinit {
        writer.withLock { writer in
            rocksdb_writebatch_destroy(writer.batch)
            rocksdb_writeoptions_destroy(writer.options)
        }
    }

    /// The space that RocksDB needs besides the log's own writes.
    package var spaceNeeds: DiskGuard.Needs { database.spaceNeeds }

    /// A count of the synced changes, which never decreases. Can be read from any thread.
    package var syncedPosition: UInt64 { mark?.position ?? 0 }

    /// Persists how far the log was synced, for a start after a power failure: see `SyncedMark`.
    /// Called periodically, from any thread.
    package func persistMark() throws(StorageError) { try mark?.persist() }

    /// Returns when the disk has answered. Can be called from any thread.
    package func probeDisk() throws(StorageError) { try mark?.touch() }

    /// Other stores know entries that this log has lost. From now on, every start refuses this log.
    package func noteLoss() throws(StorageError) {
        try writer.withLock { writer throws(StorageError) in
            // Later writes must not replace this mark.
            writer.refusal = writer.refusal ?? .truncated("the Raft log has lost entries")
            try mark?.noteLoss()
        }
    }

    /// Whether compacted entries fill at least half of the tables, and more than a memtable.
    /// `reclaim` then writes less than it frees. Blocks; can be called from any thread.
    package func isMostlyGarbage() throws(StorageError) -> Bool {
        let total = database.tableBytes
        guard total > memtableBytes else { return false }
        let extents = writer.withLock { $0.refusal == nil ? $0.extents : [:] }
        var garbage: UInt64 = 0
        for (group, extent) in extents {
            // All that lies in the range of a log without entries is left from an erased one.
            let last = extent.last == 0 ? .max - 1 : extent.base
            garbage += try database.tableBytes(of: group, through: last)
        }
        return garbage > memtableBytes && 2 * garbage >= total
    }

    /// Frees the space of compacted entries in the write-ahead log and in tables. Blocks; can be
    /// called from any thread.
    package func reclaim() throws(StorageError) {
        // Each write deletes some entries, but there are no writes while the disk is full.
        var isClean = false
        while !isClean {
            try write(LogBatch())
            isClean = writer.withLock { $0.groupsWithGarbage.isEmpty && $0.remains.isEmpty }
        }
        try database.flush()
        database.compact()
    }

    package func recover() throws(StorageError) -> [RecoveredLog] {
        let kept = found.withLock { found in
            defer { found = nil }
            return found
        }
        if let kept { return kept }
        return try database.recover().recovery.logs
    }

    package func entries(
        of group: GroupID, in range: Range<LogIndex>, byteLimit: Int
    ) throws(StorageError) -> [Bytes] {
        guard !erased.withLock({ $0.contains(group) }) else { return [] }
        return try database.entries(of: group, in: range, byteLimit: byteLimit)
    }

    // MARK: Writing

    package func write(_ batch: LogBatch) throws(StorageError) {
        found.withLock { $0 = nil }
        try writer.withLock { writer throws(StorageError) in
            if let refusal = writer.refusal { throw refusal }
            do throws(StorageError) {
                try write(batch, &writer)
            } catch {
                writer.refusal = error
                database.abandon()
                throw error
            }
        }
    }

    private func write(_ batch: LogBatch, _ writer: inout Writer) throws(StorageError) {
        fill(from: batch, &writer)
        deleteGarbage(&writer)
        deleteRemains(&writer)
        let target = writer.batch
        if rocksdb_writebatch_count(target) > 0 {
            let options = writer.options
            try calling { rocksdb_write(database.pointer, options, target, $0) }
            try mark?.note(database.lastSequence)
        }
        erased.withLock { if !$0.isEmpty { $0.formIntersection(writer.remains.keys) } }
        var byteCount = 0
        _ = rocksdb_writebatch_data(target, &byteCount)
        guard byteCount > Self.batchBytesKept else {
            rocksdb_writebatch_clear(target)
            return
        }
        rocksdb_writebatch_destroy(target)
        guard let fresh = rocksdb_writebatch_create() else { fatalError("out of memory") }
        writer.batch = fresh
    }

    // Hot path: every entry of every write.
    private func fill(from batch: LogBatch, _ writer: inout Writer) {
        for operation in batch.operations {
            switch operation {
            case .base(let group, let index, let range):
                // Without the tombstone, the remains would count as entries of the new log.
                if writer.remains[group] != nil, !Self.isTombstone(batch.arena[range]) {
                    _ = deleteRemains(of: group, countLimit: .max, &writer)
                }
                writer.extents[group, default: LogExtent(base: index)].moveBase(to: index)
                if writer.extents[group]?.garbage.isEmpty == false,
                    !writer.groupsWithGarbage.contains(group)
                {
                    writer.groupsWithGarbage.append(group)
                }
                put(LogKey(group, .base), range, of: batch, &writer)
            case .hardState(let group, let range):
                invariant(
                    writer.extents[group] != nil, "the log of group \(group) begins with its base")
                put(LogKey(group, .hardState), range, of: batch, &writer)
            case .erase(let group): erase(group, &writer)
            case .cut(let group, let index):
                let dropped = change(group, &writer) { $0.cut(from: index) }
                delete(group, dropped, &writer)
            case .entry(let group, let index, let range):
                change(group, &writer) { $0.append(index) }
                put(LogKey(group, .entry(index)), range, of: batch, &writer)
            }
        }
    }

    private func change<Result>(
        _ group: GroupID, _ writer: inout Writer, _ body: (inout LogExtent) -> Result
    ) -> Result {
        let place = writer.extents.index(forKey: group)
        invariant(place != nil, "the log of group \(group) begins with its base")
        return body(&writer.extents.values[place!])
    }

    private func deleteGarbage(_ writer: inout Writer) {
        var countLeft = Limits.logEntriesDeletedPerWrite
        while let group = writer.groupsWithGarbage.last {
            let limit = countLeft
            guard let range = change(group, &writer, { $0.takeGarbage(countLimit: limit) }) else {
                // The group has no more garbage, or this write has reached its limit.
                if countLeft == 0 { return }
                writer.groupsWithGarbage.removeLast()
                continue
            }
            delete(group, range, &writer)
            countLeft -= range.count
        }
    }

    private func erase(_ group: GroupID, _ writer: inout Writer) {
        guard var extent = writer.extents.removeValue(forKey: group) else { return }
        writer.groupsWithGarbage.removeAll { $0 == group }
        for key in [LogKey(group, .base), LogKey(group, .hardState)] {
            withCChars(key.bytes) { rocksdb_writebatch_delete(writer.batch, $0, $1) }
        }
        extent.moveBase(to: extent.last)
        guard !extent.garbage.isEmpty else { return }
        writer.remains[group] = extent
        erased.withLock { _ = $0.insert(group) }
    }

    private static func isTombstone(_ record: ArraySlice<UInt8>) -> Bool {
        do throws(DecodeError) {
            return try GroupBase(decoding: Bytes(record)).isDestroyed
        } catch {
            fatalError("a batch contains the bases that it has encoded: \(error)")
        }
    }

    private func deleteRemains(_ writer: inout Writer) {
        var countLeft = Limits.logEntriesDeletedPerWrite
        while countLeft > 0, let group = writer.remains.keys.first {
            countLeft -= deleteRemains(of: group, countLimit: countLeft, &writer)
        }
    }

    /// Returns the number of deleted entries.
    private func deleteRemains(of group: GroupID, countLimit: Int, _ writer: inout Writer) -> Int {
        var count = 0
        while let range = writer.remains[group]?.takeGarbage(countLimit: countLimit - count) {
            delete(group, range, &writer)
            count += range.count
        }
        if writer.remains[group]?.garbage.isEmpty == true { writer.remains[group] = nil }
        return count
    }

    private func put(
        _ key: LogKey, _ range: Range<Int>, of batch: LogBatch, _ writer: inout Writer
    ) {
        let target = writer.batch
        writer.setKey(key)
        withCChars(writer.key) { key, keyCount in
            batch.arena.withUnsafeBytes { arena in
                let record = UnsafeRawBufferPointer(rebasing: arena[range])
                rocksdb_writebatch_put(
                    target, key, keyCount,
                    record.baseAddress?.assumingMemoryBound(to: CChar.self), record.count)
            }
        }
    }

    private func delete(_ group: GroupID, _ range: Range<LogIndex>, _ writer: inout Writer) {
        let target = writer.batch
        for index in range {
            writer.setKey(LogKey(group, .entry(index)))
            withCChars(writer.key) { rocksdb_writebatch_delete(target, $0, $1) }
        }
    }
}
