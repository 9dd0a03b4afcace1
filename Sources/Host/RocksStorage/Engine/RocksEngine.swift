/// The storage engine on disk, based on RocksDB's C interface.
///
/// Reads can run on any thread. Writes run one at a time; each is one RocksDB batch, atomic over
/// all families. There is no write-ahead log: a batch is on disk when the memtables are flushed
/// (`AtomicFlush`), and the caller keeps a log to repeat writes that a crash loses. `DiskGuard`
/// checks the free space before a write enters that log. `RocksTuning` contains the options of
/// RocksDB.
///
/// **After a failed write.** All errors except `.unreadable` are final. The contents of the disk
/// are then unknown, and a second fsync of the same pages can succeed without writing them.
/// Therefore every later write fails with the same error, and the process has to open the store
/// again. `.unreadable` occurs before RocksDB receives the batch, and leaves the store unchanged.
package import Base
private import CRocksDB
package import Sealing
package import Storage
internal import Synchronization

// @unchecked Sendable: `database` is immutable and shared; the rest of the state is behind the
// mutex.
package final class RocksEngine: KeyValueEngine, @unchecked Sendable {
    /// The state that only the writing thread uses.
    private struct Writer: @unchecked Sendable {
        var batch: OpaquePointer
        let options: OpaquePointer
        let unhindered: OpaquePointer
        var refusal: StorageError?
    }

    /// Maximum size of a write batch's buffer that is kept after use.
    private static let batchBytesKept = 1 << 20

    let database: RocksDatabase
    let space: SpaceGate
    let options: RocksOptions
    /// The cache for point reads of the family `raw`.
    let records: LockedRecords
    let runs = LockedRuns()
    private let newestState: NewestState
    private let writer: Mutex<Writer>
    /// Stops manual compactions before their next step.
    let compactionsAreStopped = Atomic(false)
    /// The failed steps of manual compactions since the start.
    let compactionFailures = Mutex<(count: UInt64, unreported: StorageError?)>((0, nil))

    /// Opens the database in the folder `path`, or creates it if `creating`. Otherwise a missing
    /// database is an error, because a new empty one would hide the loss.
    /// - Parameters:
    /// - readOnly: no file is created or written, and every write fails.
    /// - lease: the lock of the data directory, kept while files may be open.
    package init(
        path: String, options: RocksOptions, creating: Bool, readOnly: Bool = false,
        lease: any Sendable
    ) throws(StorageError) {
        space = SpaceGate(path: path, quota: options.quota)
        self.options = options
        records = LockedRecords(byteCount: options.recordCacheBytes)
        database = try RocksDatabase(
            path: path, options: options, creating: creating, readOnly: readOnly, lease: lease)
        newestState = NewestState(database, records)
        guard let batch = rocksdb_writebatch_create(),
            let unhurried = rocksdb_writeoptions_create(),
            let unhindered = rocksdb_writeoptions_create()
        else { fatalError("out of memory") }
        for each in [unhurried, unhindered] { rocksdb_writeoptions_disable_WAL(each, 1) }
        // Such a write is refused while RocksDB waits for flushes or compactions, and does not
        // block.
        rocksdb_writeoptions_set_no_slowdown(unhindered, 1)
        writer = Mutex(Writer(batch: batch, options: unhurried, unhindered: unhindered))
    }

    deinit {
        writer.withLock { writer in
            rocksdb_writebatch_destroy(writer.batch)
            rocksdb_writeoptions_destroy(writer.options)
            rocksdb_writeoptions_destroy(writer.unhindered)
        }
    }

    package func get(
        _ family: ColumnFamily, _ key: Key, tier: ReadTier
    ) throws(StorageError) -> Lookup {
        try newestState.get(family, key, tier: tier)
    }

    /// The keys with which the store seals its other files; nil if it is plain.
    package var dataKeys: KeyRing? { options.dataKeys }

    package var latest: any EngineView { newestState }

    package func view() -> any EngineView {
        RocksView(RocksSnapshot(database, records, options.failpoints, runs: runs.ofNextView))
    }

    package var writeMark: UInt64? { records.restingState }

    package func write(_ batch: WriteBatch, sync: Bool) throws(StorageError) {
        try writer.withLock { writer throws(StorageError) in
            try writing(&writer) { writer throws(StorageError) in
                try write(batch, sync: sync, &writer)
            }
        }
    }

    /// Writes the batch without a sync, for a thread that must not block.
    /// - Returns: false if it would block, and then nothing is written: another thread writes,
    ///   RocksDB delays writes, or the batch contains range deletions, which need reads.
    package func writeAtOnce(_ batch: WriteBatch) throws(StorageError) -> Bool {
        guard !batch.operations.contains(where: { $0.kind == .deleteRange }) else { return false }
        do {
            return try writer.withLockIfAvailable { writer in
                try writing(&writer) { writer throws(StorageError) in
                    try writeAtOnce(batch, &writer)
                }
            } ?? false
        } catch let error as StorageError {
            throw error
        } catch {
            fatalError("only storage fails here: \(error)")
        }
    }

    private func writeAtOnce(
        _ batch: WriteBatch, _ writer: inout Writer
    ) throws(StorageError) -> Bool {
        defer { rocksdb_writebatch_clear(writer.batch) }
        try fill(writer.batch, from: batch)
        space.note(batch)
        let (target, writeOptions) = (writer.batch, writer.unhindered)
        return try changing(batch) { () throws(StorageError) in
            var text: ErrorText = nil
            rocksdb_write(database.pointer, writeOptions, target, &text)
            guard let text else { return true }
            switch RocksStatus(consuming: text) {
            case .incomplete: return false
            case .error(let error): throw error
            }
        }
    }

    private func writing<Result>(
        _ writer: inout Writer, _ body: (inout Writer) throws(StorageError) -> Result
    ) throws(StorageError) -> Result {
        if let refusal = writer.refusal { throw refusal }
        do throws(StorageError) {
            return try body(&writer)
        } catch {
            guard error.endsWrites else { throw error }
            writer.refusal = error
            database.abandon()
            throw error
        }
    }

    /// Runs a change that bypasses `write` while no other write runs. `writeAtOnce` declines
    /// meanwhile, instead of waiting inside RocksDB.
    func excludingWrites(_ body: () throws(StorageError) -> Void) throws(StorageError) {
        try writer.withLock { writer throws(StorageError) in
            try writing(&writer) { _ throws(StorageError) in try body() }
        }
    }

    /// Stops all writes after an error outside of `writing`.
    func end(_ error: StorageError) {
        writer.withLock { $0.refusal = $0.refusal ?? error }
        database.abandon()
    }

    private func write(
        _ batch: WriteBatch, sync: Bool, _ writer: inout Writer
    ) throws(StorageError) {
        guard !batch.isEmpty else {
            if sync { try flush() }
            return
        }
        defer {
            if rocksdbBytes(writer.batch) > Self.batchBytesKept {
                rocksdb_writebatch_destroy(writer.batch)
                guard let fresh = rocksdb_writebatch_create() else { fatalError("out of memory") }
                writer.batch = fresh
            } else {
                rocksdb_writebatch_clear(writer.batch)
            }
        }
        let target = writer.batch
        try fill(target, from: batch)
        space.note(batch)
        let writeOptions = writer.options
        _ = try changing(batch) { () throws(StorageError) in
            try calling { rocksdb_write(database.pointer, writeOptions, target, $0) }
            return true
        }
        if sync { try flush() }
    }

    /// Tells the caches of a batch while `write` passes it to RocksDB, which may decline it.
    private func changing(
        _ batch: WriteBatch, _ write: () throws(StorageError) -> Bool
    ) throws(StorageError) -> Bool {
        try runs.changing(batch) { () throws(StorageError) in try records.changing(batch, write) }
    }

    private func rocksdbBytes(_ batch: OpaquePointer) -> Int {
        var count = 0
        _ = rocksdb_writebatch_data(batch, &count)
        return count
    }

    // Hot path: every operation of every write.
    func fill(_ target: OpaquePointer, from batch: WriteBatch) throws(StorageError) {
        // Only the operations before the last range deletion need to be recorded.
        let lastRange = batch.operations.lastIndex { $0.kind == .deleteRange } ?? 0
        var ranges: [ColumnFamily: RangeDeletion] = [:]
        for (index, operation) in batch.operations.enumerated() {
            invariant(
                operation.key.count <= Limits.storedKeyBytes,
                "a key fits the engine: \(operation.key.count)")
            if operation.kind == .deleteRange {
                try delete(batch.range(of: operation), of: operation.family, &ranges, target)
                continue
            }
            let family = database.handle(of: operation.family)
            batch.arena.withUnsafeBytes { arena in
                let key = bytes(arena, operation.key)
                if operation.kind == .put {
                    rocksdb_writebatch_put_cf(
                        target, family, key, operation.key.count,
                        bytes(arena, operation.value), operation.value.count)
                } else {
                    rocksdb_writebatch_delete_cf(target, family, key, operation.key.count)
                }
            }
            if index < lastRange, operation.kind == .put {
                let key = Key(Bytes(batch.arena[operation.key]))
                ranges[operation.family, default: RangeDeletion()].put(key)
            }
        }
    }

    /// Adds a range deletion. Read errors are reported as `unreadable`, because the store can
    /// continue after them.
    private func delete(
        _ range: KeyRange, of family: ColumnFamily, _ ranges: inout [ColumnFamily: RangeDeletion],
        _ target: OpaquePointer
    ) throws(StorageError) {
        do throws(StorageError) {
            try ranges[family, default: RangeDeletion()].delete(
                range, of: family, in: database, into: target)
        } catch {
            throw .unreadable(error.reason)
        }
    }

    /// The start of a slice of the arena; never a null pointer.
    private func bytes(
        _ arena: UnsafeRawBufferPointer, _ range: Range<Int>
    ) -> UnsafePointer<CChar> {
        guard let base = arena.baseAddress else { return Self.noBytes }
        return (base + range.lowerBound).assumingMemoryBound(to: CChar.self)
    }

    private static var noBytes: UnsafePointer<CChar> {
        UnsafeRawPointer(StaticString("").utf8Start).assumingMemoryBound(to: CChar.self)
    }
}
