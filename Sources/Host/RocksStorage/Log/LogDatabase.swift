/// The open RocksDB of the Raft logs with its C objects. The last reference closes it.
internal import Base
private import CRocksDB
private import Glibc
internal import Raft
internal import Replication
internal import Storage
private import Synchronization

// @unchecked Sendable: the pointers never change after init, and RocksDB's database, column family
// and option objects may be used from any thread.
final class LogDatabase: @unchecked Sendable {
    let pointer: OpaquePointer
    private let handle: OpaquePointer
    private let tuning: RocksLogTuning
    /// Keeps the directory locked while files are open.
    private let lease: any Sendable

    /// Size of the read-ahead of a scan, which reads entries in order.
    private static let readaheadBytes = 1 << 20

    init(
        path: String, options: RocksLogOptions, creating: Bool, readOnly: Bool,
        lease: any Sendable
    ) throws(StorageError) {
        let tuning = RocksLogTuning(options)
        do throws(StorageError) {
            try LogCheck.verify(folder: path, in: tuning.files)
        } catch {
            guard case .corrupt(let what) = error else { throw error }
            throw .corrupt("the Raft log in \(path) is damaged: \(what)")
        }
        rocksdb_options_set_create_if_missing(tuning.options, creating ? 1 : 0)
        // The handle of the default family is needed for scans.
        let name = strdup("default")
        defer { free(name) }
        var handle: OpaquePointer?
        let pointer = try calling { error in
            var nameView: UnsafePointer<CChar>? = UnsafePointer(name)
            var familyOptions: OpaquePointer? = tuning.options
            guard !readOnly else {
                return rocksdb_open_for_read_only_column_families(
                    tuning.options, path, 1, &nameView, &familyOptions, &handle, 0, error)
            }
            return rocksdb_open_column_families(
                tuning.options, path, 1, &nameView, &familyOptions, &handle, error)
        }
        guard let pointer, let handle else {
            throw .failed("RocksDB opened \(path) without its column family")
        }
        self.pointer = pointer
        self.handle = handle
        self.tuning = tuning
        self.lease = lease
    }

    deinit {
        rocksdb_column_family_handle_destroy(handle)
        rocksdb_close(pointer)
    }

    /// The space for RocksDB's own next writes: all memtables, and the largest compaction. The
    /// reserve for deletes belongs to the data's database and includes the log.
    var spaceNeeds: DiskGuard.Needs {
        DiskGuard.Needs(
            flushBytes: number("rocksdb.cur-size-all-mem-tables"),
            compactionBytes: min(tableBytes, tuning.compactionBytesMax),
            memtableBytes: 0)
    }

    var tableBytes: UInt64 { number("rocksdb.live-sst-files-size") }

    /// The sequence number of the last change in the log.
    var lastSequence: UInt64 { rocksdb_get_latest_sequence_number(pointer) }

    private func number(_ name: String) -> UInt64 {
        var value: UInt64 = 0
        _ = rocksdb_property_int_cf(pointer, handle, name, &value)
        return value
    }

    /// The bytes in tables that the entries of a group up to `last` occupy. May block.
    func tableBytes(of group: GroupID, through last: LogIndex) throws(StorageError) -> UInt64 {
        let range = KeyRange(
            start: Key(LogKey(group, .entry(0)).bytes),
            end: Key(LogKey(group, .entry(last + 1)).bytes))
        return try approximateSize(pointer, handle, range)
    }

    /// Flushes the memtables, so that files of the write-ahead log can be deleted. Blocks.
    func flush() throws(StorageError) {
        guard let options = rocksdb_flushoptions_create() else { fatalError("out of memory") }
        defer { rocksdb_flushoptions_destroy(options) }
        try calling { rocksdb_flush(pointer, options, $0) }
    }

    /// Rewrites the tables without deleted entries. Blocks.
    func compact() {
        rocksdb_compact_range_cf(pointer, handle, nil, 0, nil, 0)
    }

    /// After a failed write the database must not be closed, for the reasons in `RocksDatabase`.
    /// Called once.
    func abandon() { _ = Unmanaged.passRetained(self) }

    func entries(
        of group: GroupID, in range: Range<LogIndex>, byteLimit: Int
    ) throws(StorageError) -> [Bytes] {
        guard !range.isEmpty else { return [] }
        let keys = KeyRange(
            start: Key(LogKey(group, .entry(range.lowerBound)).bytes),
            end: Key(LogKey(group, .entry(range.upperBound)).bytes))
        var found: [Bytes] = []
        var bytesLeft = byteLimit
        var fault: String?
        try scan(keys) { key, value in
            guard case .entry(let index)? = key?.kind else {
                fault = "a key that is none"
                return .stop
            }
            let next = range.lowerBound + LogIndex(found.count)
            guard index == next else {
                // A concurrent compaction may delete the first entries but never leaves a gap.
                if !found.isEmpty { fault = "entry \(index) follows entry \(next - 1)" }
                return .stop
            }
            bytesLeft -= value.count
            if bytesLeft < 0, !found.isEmpty { return .stop }
            found.append(Bytes(value))
            return .more
        }
        if let fault { throw .corrupt("the Raft log, group \(group): \(fault)") }
        return found
    }

    /// - Returns: the logs, and the entries behind tombstones, as the garbage of their groups.
    func recover() throws(StorageError) -> (recovery: LogRecovery, remains: [GroupID: LogExtent]) {
        var recovery = LogRecovery()
        var remains: [GroupID: LogExtent] = [:]
        var fault: StorageError?
        try scan(.all) { key, value in
            do throws(StorageError) {
                guard let key else { throw .corrupt("the Raft log: a key that is none") }
                if case .entry(let index) = key.kind, recovery.logs.last?.group == key.group,
                    recovery.logs.last?.base.isDestroyed == true
                {
                    remains[key.group, default: LogExtent(base: 0)].foundGarbage(at: index)
                } else {
                    try recovery.add(key, Bytes(value))
                }
                return .more
            } catch {
                fault = error
                return .stop
            }
        }
        if let fault { throw fault }
        try recovery.finish()
        return (recovery, remains)
    }

    /// Reads without filling the cache, because the data is read once.
    private func scan(
        _ range: KeyRange, _ visit: (LogKey?, UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) {
        let options = makeReadOptions(.disk)
        defer { rocksdb_readoptions_destroy(options) }
        rocksdb_readoptions_set_fill_cache(options, 0)
        rocksdb_readoptions_set_readahead_size(options, Self.readaheadBytes)
        _ = try iterate(pointer, handle, range, false, options, .unlimited) { key, value in
            // The visitor receives nil for an invalid key.
            visit(try? LogKey(decoding: Bytes(key)), value)
        }
    }
}
