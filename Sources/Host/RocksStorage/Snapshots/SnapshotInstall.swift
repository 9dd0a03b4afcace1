/// Replaces the spans of one region by the tables of a snapshot. Other regions keep their data.
///
/// RocksDB ingests tables in one step and deletes data in others, so after a crash the installation
/// is repeated. (1) A mark with the folder's name is written to disk. (2) The mark is changed to
/// state that the data is invalid; it is on disk before the first deletion. (3) The old data is
/// erased (`KeyErasure`) and compacted, and tables of other regions are cut around the spans.
/// RocksDB would otherwise add them to level 0, to stall writes and be rewritten. (4) Links
/// to the tables are ingested; the tables themselves stay. (5) The metadata is written and the mark
/// is deleted, in one batch that is flushed. (6) The folder is deleted. A start that finds the mark
/// continues with (2). If the folder is then missing, the data is still valid unless the mark
/// states otherwise.
///
/// One thread installs one snapshot at a time, so all regions share one mark. The record in the
/// folder names the region. Other regions write meanwhile, and wait only for the ingestion itself.
internal import Base
private import CRocksDB
private import CRocksExtras
internal import Failpoints
private import Glibc
internal import Injection
internal import Replication
package import Storage

/// A key range of a region, and the size of a snapshot's tables for it.
struct IngestedSpan {
    var range: KeyRange
    /// Nil if it is not known.
    var byteCount: UInt64?
}

extension RocksEngine {
    private static let installKey = Bytes("install".utf8)
    private static let linkSuffix = ".in"

    /// Installs a snapshot; nothing else may write the spans of its region meanwhile. After an
    /// error the store has to restart, because the data may be partly deleted.
    package func install(_ files: SnapshotFiles) throws(StorageError) {
        guard let record = files.record else {
            return invariant(false, "only a complete snapshot is installed")
        }
        do throws(StorageError) {
            try set(InstallMark(name: files.name))
            try flushTogether()
            try options.failpoints.check(.snapshotMarked)
            try replaceSpans(files.name, files.folder, record, files.spans(of: record.region))
        } catch {
            end(error)
            throw error
        }
    }

    /// Whether a snapshot of this size cannot be stored, although that of a small region can.
    package func takesOnlyPieces(of byteCount: UInt64) -> Bool {
        !space.mayStore(byteCount) && space.mayStore(Limits.regionBytesMin)
    }

    /// The mark of an installation that a crash has interrupted; nil if there is none.
    func interruptedInstall() throws(StorageError) -> InstallMark? {
        let options = makeReadOptions(.disk)
        defer { rocksdb_readoptions_destroy(options) }
        guard
            case .found(let mark) = try database.get(
                in: database.marks, Self.installKey, .disk, options)
        else { return nil }
        return InstallMark(decoding: mark)
    }

    /// Removes the mark; the data is unchanged.
    func forgetInstall() throws(StorageError) {
        try settle(WriteBatch())
        try flushTogether()
    }

    func replaceSpans(
        _ name: String, _ folder: String, _ record: SnapshotRecord, _ spans: [IngestedSpan]
    ) throws(StorageError) {
        // The tables have to exist before any data is deleted.
        let tables = try naming { () throws(SystemFailure) in
            try SystemFiles.names(in: folder).filter { $0.hasSuffix(".sst") }
        }
        try set(InstallMark(name: name, hasBegun: true))
        try clear(spans)
        try options.failpoints.check(.snapshotCleared)
        try takeIn(tables, in: folder)
        try options.failpoints.check(.snapshotTakenIn)
        try settle(record.metadata)
        // Tables that went to level 0 nevertheless must not make the region wait here.
        try flushTogether(mayStall: true)
        try naming { () throws(SystemFailure) in try SystemFiles.removeFolder(folder) }
    }

    private func clear(_ spans: [IngestedSpan]) throws(StorageError) {
        try KeyErasure(of: spans.map(\.range), in: self).dropTables()
        var deleted: [KeyRange] = []
        for span in spans where try deleteKeys(in: span.range) { deleted.append(span.range) }
        // The mark is flushed too if there is no data, because RocksDB ingests tables without a
        // flush.
        try flushTogether()
        for span in spans {
            cutTables(around: span)
            // Earlier deletions keep the tables from the last level just as values do.
            let isLarge = span.byteCount ?? .max >= UInt64(options.tableBytes)
            let isOccupied =
                isLarge && tableFiles(of: .raw).contains { $0.level > 0 && $0.overlaps(span.range) }
            if isOccupied || deleted.contains(span.range) {
                compact(.raw, span.range, cuts: span.range.borders)
            }
        }
    }

    /// RocksDB ingests a table only into a level on which no table's range overlaps it. Without the
    /// space for a cut, the tables go to a higher level, which is only slower.
    func cutTables(around span: IngestedSpan) {
        guard span.byteCount != 0 else { return }
        let limit = span.byteCount.map { $0 * Limits.bytesCutPerIngestedByte } ?? .max
        _ = run(BorderCuts(of: span.range, tableBytesMax: limit), on: .raw, .asManyAsPossible)
    }

    /// Ingests the tables. RocksDB moves links to them into its folder, and the tables stay
    /// unchanged for a start that has to ingest them again. History: (1) because of other data or a
    /// view, RocksDB wrote a sequence number into each table, (2) after a crash it refused to
    /// ingest the same table again, (3) in other cases the second sequence number damaged the table
    /// of the first installation, which was still in use.
    private func takeIn(_ tables: [String], in folder: String) throws(StorageError) {
        let links = try naming { () throws(SystemFailure) in
            for name in try SystemFiles.names(in: folder) where name.hasSuffix(Self.linkSuffix) {
                try SystemFiles.removeFile(folder + "/" + name)
            }
            var links: [String] = []
            for name in tables {
                let path = folder + "/" + name
                try SystemFiles.link(path, as: path + Self.linkSuffix)
                links.append(path + Self.linkSuffix)
            }
            return links
        }
        guard !links.isEmpty else { return }
        guard let options = rocksdb_ingestexternalfileoptions_create() else {
            fatalError("out of memory")
        }
        defer { rocksdb_ingestexternalfileoptions_destroy(options) }
        rocksdb_ingestexternalfileoptions_set_move_files(options, 1)
        crocks_leave_tables_unchanged(options)
        let names = links.map { strdup($0) }
        defer { for name in names { free(name) } }
        let pointers = names.map { UnsafePointer<CChar>($0) }
        try changingTables { error in
            rocksdb_ingest_external_file_cf(
                database.pointer, database.handle(of: .raw), pointers, pointers.count, options,
                error)
        }
    }

    private func set(_ mark: InstallMark) throws(StorageError) {
        try writeMarks { batch in
            withCChars(Self.installKey) { key, keyCount in
                withCChars(mark.encoded) { value, valueCount in
                    rocksdb_writebatch_put_cf(
                        batch, database.marks, key, keyCount, value, valueCount)
                }
            }
        }
    }

    /// Writes the metadata and deletes the mark.
    private func settle(_ metadata: WriteBatch) throws(StorageError) {
        try writeMarks { batch throws(StorageError) in
            try fill(batch, from: metadata)
            withCChars(Self.installKey) { key, count in
                rocksdb_writebatch_delete_cf(batch, database.marks, key, count)
            }
        }
    }

    private func writeMarks(
        _ fill: (OpaquePointer) throws(StorageError) -> Void
    ) throws(StorageError) {
        guard let batch = rocksdb_writebatch_create(), let options = rocksdb_writeoptions_create()
        else { fatalError("out of memory") }
        defer {
            rocksdb_writebatch_destroy(batch)
            rocksdb_writeoptions_destroy(options)
        }
        rocksdb_writeoptions_disable_WAL(options, 1)
        try fill(batch)
        try excludingWrites { () throws(StorageError) in
            try records.changingAll { () throws(StorageError) in
                try calling { rocksdb_write(database.pointer, options, batch, $0) }
            }
        }
    }
}

/// The mark of an installation that was prepared or has started.
struct InstallMark: Hashable {
    /// The name of the snapshot's folder.
    var name: String
    /// Whether the old data is no longer valid.
    var hasBegun = false

    private static let begun = Bytes(" begun".utf8)

    init(name: String, hasBegun: Bool = false) {
        self.name = name
        self.hasBegun = hasBegun
    }

    init(decoding bytes: Bytes) {
        hasBegun = bytes.suffix(Self.begun.count) == Self.begun[...]
        name = String(
            decoding: hasBegun ? bytes.dropLast(Self.begun.count) : bytes[...], as: UTF8.self)
    }

    var encoded: Bytes { Bytes(name.utf8) + (hasBegun ? Self.begun : []) }
}

extension DataDirectory {
    static let snapshotsName = "snapshots"

    private var snapshotsFolder: String { path + "/" + Self.snapshotsName }

    /// - Parameter name: the name of a new folder.
    package func makeSnapshot(
        _ name: String, _ engine: RocksEngine
    ) throws(StorageError) -> SnapshotFiles {
        try SnapshotFiles(name, in: snapshotsFolder, engine: engine)
    }

    /// The record of a complete snapshot; nil if the snapshot is incomplete.
    private func record(in folder: String) throws(StorageError) -> SnapshotRecord? {
        let file = folder + "/" + SnapshotFiles.recordName
        let stored: Bytes
        do throws(SystemFailure) {
            stored = try SystemFiles.read(file)
        } catch {
            if error.isAbsence { return nil }
            throw StorageError(error)
        }
        let bytes = try unseal(stored, from: file)
        do throws(DecodeError) {
            return try SnapshotRecord(decoding: bytes)
        } catch {
            throw .corrupt("the record of the snapshot in \(folder): \(error)")
        }
    }

    /// Whether a snapshot has to replace the data because a crash interrupted its installation.
    package func unfinishedInstall(_ engine: RocksEngine) throws(StorageError) -> Bool {
        guard let mark = try engine.interruptedInstall() else { return false }
        if mark.hasBegun { return true }
        return try record(in: snapshotsFolder + "/" + mark.name) != nil
    }

    /// Completes an interrupted installation and deletes remaining files.
    package func finishInstall(_ engine: RocksEngine) throws(StorageError) {
        if let mark = try engine.interruptedInstall() {
            let folder = snapshotsFolder + "/" + mark.name
            if let record = try record(in: folder) {
                let spans = record.region.dataRanges.map { IngestedSpan(range: $0) }
                try engine.replaceSpans(mark.name, folder, record, spans)
            } else if !mark.hasBegun {
                try engine.forgetInstall()
            } else {
                throw .corrupt(
                    "the installation of a snapshot was interrupted, and its folder \(folder) is "
                        + "missing; restore the folder, or let this store join again with an empty "
                        + "directory")
            }
        }
        try naming { () throws(SystemFailure) in try SystemFiles.removeFolder(snapshotsFolder) }
    }
}
