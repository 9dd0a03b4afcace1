/// The tables of an incoming snapshot, written beside the database until they are complete.
///
///     snapshots/NAME/000001.sst    sorted, none overlaps another or leaves its span
///     snapshots/NAME/SNAPSHOT      written last: the `SnapshotRecord`
///
/// A folder without the last file results from a crash or an aborted transfer, and is deleted at
/// the next start. `SnapshotInstall` replaces the data of the region by the tables.
internal import Base
private import CRocksDB
private import Glibc
package import Replication
package import Storage
private import Synchronization

// @unchecked Sendable: the owner ensures that one thread at a time uses it.
package final class SnapshotFiles: @unchecked Sendable {
    let name: String
    let folder: String
    private let engine: RocksEngine
    private let environment: OpaquePointer
    private let writer: OpaquePointer
    private var tableCount = 0
    private var tableIsOpen = false
    /// The span of the last key, as an index into the region's `dataRanges`.
    private var span = 0
    /// The size of the completed tables of each span, by that index.
    private var spanBytes: [Int: UInt64] = [:]
    /// The size that the sender has announced.
    private var expectedBytes: UInt64 = 0
    /// The part of it that is not occupied yet. The threads of other snapshots read it.
    private let outstandingBytes = Atomic<UInt64>(0)
    /// Nil until the snapshot is complete.
    package private(set) var record: SnapshotRecord?

    static let recordName = "SNAPSHOT"

    init(_ name: String, in parent: String, engine: RocksEngine) throws(StorageError) {
        self.name = name
        folder = parent + "/" + name
        self.engine = engine
        guard let environment = rocksdb_envoptions_create(),
            let writer = rocksdb_sstfilewriter_create(
                environment, engine.database.tuning.options(of: .raw))
        else { fatalError("out of memory") }
        self.environment = environment
        self.writer = writer
        try naming { () throws(SystemFailure) in
            try SystemFiles.makeFolders(folder)
        }
    }

    deinit {
        rocksdb_sstfilewriter_destroy(writer)
        rocksdb_envoptions_destroy(environment)
    }

    /// Claims the space for the whole snapshot, before its first key. Otherwise several snapshots
    /// that each fit could fill the disk together, and none would be completed.
    /// - Parameter others: the incoming snapshots, which keep their claims.
    package func reserve(_ byteCount: UInt64, beside others: [SnapshotFiles]) throws(StorageError) {
        let claimed = others.reduce(0) { $0 + $1.outstandingBytes.load(ordering: .relaxed) }
        let (sum, isTooLarge) = byteCount.addingReportingOverflow(claimed)
        guard !isTooLarge, engine.space.mayStore(sum) else {
            throw .full(
                "the disk has no space for an incoming snapshot of \(byteCount) bytes, beside "
                    + "\(claimed) for others; free some space, or add a store")
        }
        expectedBytes = byteCount
        noteOutstanding()
    }

    private func noteOutstanding() {
        let written = spanBytes.values.reduce(tableIsOpen ? tableBytes : 0, +)
        outstandingBytes.store(expectedBytes - min(expectedBytes, written), ordering: .relaxed)
    }

    /// Appends keys of the region's spans in ascending order. Each span has its own tables: a table
    /// that surrounds the keys of other regions could not be ingested below them.
    package func append(_ batch: WriteBatch, of region: RegionDescriptor) throws(StorageError) {
        invariant(record == nil, "a complete snapshot gets no more keys")
        guard engine.space.mayStore(UInt64(2 * batch.byteCount)) else {
            throw .full("the disk has no space for an incoming snapshot; free some space")
        }
        defer { noteOutstanding() }
        let starts = region.dataRanges.map(\.start.bytes)
        for operation in batch.operations {
            while span + 1 < starts.count,
                !batch.arena[operation.key].lexicographicallyPrecedes(starts[span + 1])
            {
                if tableIsOpen { try closeTable() }
                span += 1
            }
            if !tableIsOpen { try openTable() }
            try calling { error in
                batch.arena.withUnsafeBytes { put($0, operation, error) }
            }
            if tableBytes >= UInt64(engine.options.tableBytes) { try closeTable() }
        }
    }

    /// The size of the last table.
    private var tableBytes: UInt64 {
        var byteCount: UInt64 = 0
        rocksdb_sstfilewriter_file_size(writer, &byteCount)
        return byteCount
    }

    func spans(of region: RegionDescriptor) -> [IngestedSpan] {
        region.dataRanges.enumerated().map { index, range in
            IngestedSpan(range: range, byteCount: spanBytes[index, default: 0])
        }
    }

    private func put(
        _ arena: UnsafeRawBufferPointer, _ operation: WriteBatch.Operation,
        _ error: UnsafeMutablePointer<ErrorText>
    ) {
        guard let base = arena.baseAddress else { return }
        let key = (base + operation.key.lowerBound).assumingMemoryBound(to: CChar.self)
        let value = (base + operation.value.lowerBound).assumingMemoryBound(to: CChar.self)
        rocksdb_sstfilewriter_put(
            writer, key, operation.key.count, value, operation.value.count, error)
    }

    private func openTable() throws(StorageError) {
        tableCount += 1
        let digits = String(tableCount)
        let name = String(repeating: "0", count: max(0, 6 - digits.count)) + digits + ".sst"
        try calling { rocksdb_sstfilewriter_open(writer, folder + "/" + name, $0) }
        tableIsOpen = true
    }

    private func closeTable() throws(StorageError) {
        try calling { rocksdb_sstfilewriter_finish(writer, $0) }
        tableIsOpen = false
        spanBytes[span, default: 0] += tableBytes
    }

    /// Completes the tables. They are on disk when this returns.
    package func finish(_ record: SnapshotRecord) throws(StorageError) {
        if tableIsOpen { try closeTable() }
        try naming { () throws(SystemFailure) in
            try SystemFiles.replace(
                Self.recordName, in: folder, with: record.encoded, keys: engine.dataKeys)
            try SystemFiles.sync(folder: SystemFiles.parent(of: folder))
        }
        self.record = record
        outstandingBytes.store(0, ordering: .relaxed)
        // The installation would do this too, but while its region waits.
        for span in spans(of: record.region) { engine.cutTables(around: span) }
    }

    /// Deletes the tables.
    package func remove() throws(StorageError) {
        try naming { () throws(SystemFailure) in try SystemFiles.removeFolder(folder) }
    }
}
