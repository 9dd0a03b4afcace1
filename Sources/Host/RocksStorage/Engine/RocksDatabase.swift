/// An open RocksDB database with its C objects. The last reference closes it.
///
/// The engine and its views share it, so that a view can outlive the engine.
internal import Base
private import CRocksDB
private import CRocksExtras
private import Glibc
internal import Storage
private import Synchronization

// @unchecked Sendable: the pointers never change after init, and RocksDB's database, column family
// and option objects may be used from any thread.
final class RocksDatabase: @unchecked Sendable {
    let pointer: OpaquePointer
    let tuning: RocksTuning
    private let raw: OpaquePointer
    private let meta: OpaquePointer
    /// The family `default`, which RocksDB requires. It contains the mark of `SnapshotInstall`, and
    /// in some directories an unused key `flush`. RocksDB reports the statistics of the whole
    /// database for this family.
    let marks: OpaquePointer
    /// Read options for the newest state.
    let pointReads = SharedReadOptions(ofOneGroup: false)
    let groupReads = SharedReadOptions(ofOneGroup: true)
    /// Keeps the directory locked while files are open.
    private let lease: any Sendable
    private let isAbandoned = Mutex(false)

    init(
        path: String, options: RocksOptions, creating: Bool, readOnly: Bool,
        lease: any Sendable
    ) throws(StorageError) {
        let tuning = RocksTuning(options)
        try LogCheck.verify(folder: path, in: tuning.files)
        rocksdb_options_set_create_if_missing(tuning.database, creating ? 1 : 0)
        let families = ColumnFamily.allCases
        let names = (["default"] + families.map(\.rawValue)).map { strdup($0) }
        defer { for name in names { free(name) } }
        let nameViews = names.map { UnsafePointer<CChar>($0) }
        let familyOptions: [OpaquePointer?] =
            [tuning.options(of: .meta)] + families.map { tuning.options(of: $0) }
        var handles = [OpaquePointer?](repeating: nil, count: names.count)
        let pointer = try calling { error in
            readOnly
                ? rocksdb_open_for_read_only_column_families(
                    tuning.database, path, Int32(names.count), nameViews, familyOptions, &handles,
                    0, error)
                : rocksdb_open_column_families(
                    tuning.database, path, Int32(names.count), nameViews, familyOptions, &handles,
                    error)
        }
        guard let pointer, let marks = handles[0],
            let raw = handles[1 + families.firstIndex(of: .raw)!],
            let meta = handles[1 + families.firstIndex(of: .meta)!]
        else { throw .failed("RocksDB opened \(path) without its column families") }
        if let text = crocks_mismatch(pointer, path, raw, ColumnFamily.raw.rawValue) {
            defer { rocksdb_free(text) }
            throw .failed(
                "RocksDB cannot be used: \(String(cString: text)); install the version of "
                    + "librocksdb that this program was built with, or build it anew")
        }
        crocks_sink_tables(pointer, raw, true)
        self.pointer = pointer
        self.tuning = tuning
        self.raw = raw
        self.meta = meta
        self.marks = marks
        self.lease = lease
    }

    /// After a failed write the database must not be closed: closing uses the failed file, which
    /// aborts the process in Debian's build. The process has to end anyway.
    ///
    /// The whole object is kept, because RocksDB's threads may still run compactions with the
    /// filter and the cache of `tuning`, and the lock has to protect the files that they write.
    func abandon() {
        let isFirst = isAbandoned.withLock { isAbandoned in
            defer { isAbandoned = true }
            return !isAbandoned
        }
        if isFirst { _ = Unmanaged.passRetained(self) }
    }

    var hasFailed: Bool { isAbandoned.withLock { $0 } }

    deinit {
        crocks_sink_tables(pointer, raw, false)
        for family in families { rocksdb_column_family_handle_destroy(family) }
        rocksdb_close(pointer)
    }

    /// The handles of all open families.
    var families: [OpaquePointer] { [raw, meta, marks] }

    func handle(of family: ColumnFamily) -> OpaquePointer {
        switch family {
        case .raw: raw
        case .meta: meta
        }
    }

    // Hot path: every point read.
    func get(
        _ family: ColumnFamily, _ key: [UInt8], _ tier: ReadTier, _ readOptions: OpaquePointer
    ) throws(StorageError) -> Lookup {
        try get(in: handle(of: family), key, tier, readOptions)
    }

    func get(
        in handle: OpaquePointer, _ key: [UInt8], _ tier: ReadTier, _ readOptions: OpaquePointer
    ) throws(StorageError) -> Lookup {
        var text: ErrorText = nil
        let found = withCChars(key) { start, count in
            rocksdb_get_pinned_cf(pointer, readOptions, handle, start, count, &text)
        }
        if let text {
            switch RocksStatus(consuming: text) {
            case .incomplete: return .notCached
            case .error(let error): throw error
            }
        }
        guard let found else { return .missing }
        defer { rocksdb_pinnableslice_destroy(found) }
        var count = 0
        let start = rocksdb_pinnableslice_value(found, &count)
        // RocksDB 7.8 also reports an empty value if a table that is not open may contain the key
        // (`MarkKeyMayExist`). Records are rarely empty, so an empty one is read again from disk.
        if count == 0, tier == .cached { return .notCached }
        return .found([UInt8](UnsafeRawBufferPointer(start: start, count: count)))
    }
}

/// A set of read options for each depth, which all threads share.
struct SharedReadOptions: ~Copyable {
    private let blockCache: OpaquePointer
    private let kernelCache: OpaquePointer
    private let disk: OpaquePointer

    init(ofOneGroup: Bool) {
        blockCache = makeReadOptions(.blockCache, ofOneGroup: ofOneGroup)
        kernelCache = makeReadOptions(.kernelCache, ofOneGroup: ofOneGroup)
        disk = makeReadOptions(.disk, ofOneGroup: ofOneGroup)
    }

    deinit {
        for options in [blockCache, kernelCache, disk] { rocksdb_readoptions_destroy(options) }
    }

    subscript(depth: ReadDepth) -> OpaquePointer {
        switch depth {
        case .blockCache: blockCache
        case .kernelCache: kernelCache
        case .disk: disk
        }
    }
}

/// - Parameter ofOneGroup: an iterator ends with the `VersionGroup` at which it begins, and leaves
///   out the tables and memtables whose filters lack that group.
func makeReadOptions(
    _ depth: ReadDepth, snapshot: OpaquePointer? = nil, ofOneGroup: Bool = false
) -> OpaquePointer {
    guard let made = rocksdb_readoptions_create() else { fatalError("out of memory") }
    // This makes RocksDB 7.8 check the status of every file. There are no range deletions (see
    // `RangeDeletion`). Without this option iterators skip a file whose first block cannot be read
    // or is not cached, as if it were empty (facebook/rocksdb#11782 and #11786, fixed in 8.5.2).
    rocksdb_readoptions_set_ignore_range_deletions(made, 1)
    if ofOneGroup {
        rocksdb_readoptions_set_prefix_same_as_start(made, 1)
    } else {
        // By default every iterator would leave them out, also for the keys after that group.
        rocksdb_readoptions_set_total_order_seek(made, 1)
    }
    if depth == .blockCache {
        rocksdb_readoptions_set_read_tier(made, Int32(1))  // kBlockCacheTier
    }
    if depth != .disk {
        // A limit for each step of an iterator. Above it RocksDB reports "incomplete", as for a
        // block that is not cached.
        rocksdb_readoptions_set_max_skippable_internal_keys(
            made, UInt64(Limits.keysSkippedInline))
    }
    if let snapshot { rocksdb_readoptions_set_snapshot(made, snapshot) }
    return made
}
