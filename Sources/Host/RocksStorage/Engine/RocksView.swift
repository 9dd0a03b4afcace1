/// A consistent view: a RocksDB snapshot and reads of it.
internal import Base
private import CRocksDB
internal import Failpoints
internal import Injection
internal import Storage
private import Synchronization

// @unchecked Sendable: the pointers never change after init, and RocksDB reads through one snapshot
// and one set of read options from any number of threads.
final class RocksView: EngineView, @unchecked Sendable {
    private let database: RocksDatabase
    private let snapshot: OpaquePointer
    private let cachedRead: OpaquePointer
    private let diskRead: OpaquePointer
    private let failpoints: FailpointRegistry
    private let spare = Mutex<GroupIterator?>(nil)
    let deletedRuns: RunsOfView?

    init(_ database: RocksDatabase, _ failpoints: FailpointRegistry, runs: RunsOfView) {
        deletedRuns = runs
        self.database = database
        self.failpoints = failpoints
        failpoints.reached(.viewOpen)
        guard let snapshot = rocksdb_create_snapshot(database.pointer) else {
            fatalError("a database without in-place updates gives snapshots")
        }
        self.snapshot = snapshot
        cachedRead = makeReadOptions(.cached, snapshot: snapshot)
        diskRead = makeReadOptions(.disk, snapshot: snapshot)
    }

    deinit {
        failpoints.reached(.viewClose)
        // An iterator must not outlive its database.
        spare.withLock { $0 = nil }
        rocksdb_readoptions_destroy(cachedRead)
        rocksdb_readoptions_destroy(diskRead)
        rocksdb_release_snapshot(database.pointer, snapshot)
    }

    func get(
        _ family: ColumnFamily, _ key: Key, tier: ReadTier
    ) throws(StorageError) -> Lookup {
        try database.get(family, key.bytes, tier, tier == .cached ? cachedRead : diskRead)
    }

    func scanGroup(
        from start: Key, tier: ReadTier,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) -> ScanOutcome {
        let options = makeReadOptions(tier, snapshot: snapshot, ofOneGroup: true)
        defer { rocksdb_readoptions_destroy(options) }
        return try database.scanGroup(from: start, tier, options, visit)
    }

    func scan(
        _ range: KeyRange, reverse: Bool, deletionsMax: Int?,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) -> ScanOutcome {
        guard !range.isEmpty else { return .complete }
        let options = makeReadOptions(.disk, snapshot: snapshot)
        defer { rocksdb_readoptions_destroy(options) }
        rocksdb_readoptions_set_max_skippable_internal_keys(options, UInt64(deletionsMax ?? 0))
        switch try database.scan(.raw, range, reverse, options, .unlimited, visit) {
        case .ended(let outcome): return outcome
        case .spent: fatalError("an unlimited budget cannot be spent")
        }
    }

    func scanAnotherGroup(
        from start: Key, tier: ReadTier,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) -> ScanOutcome {
        guard tier == .disk else { return try scanGroup(from: start, tier: tier, visit) }
        let iterator = spare.withLock { $0.take() } ?? GroupIterator(database, snapshot: snapshot)
        let outcome = try iterator.scan(from: start, visit)
        spare.withLock { $0 = iterator }
        return outcome
    }

    func scanOnce(
        _ range: KeyRange,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) {
        guard !range.isEmpty else { return }
        let options = makeReadOptions(.disk, snapshot: snapshot)
        defer { rocksdb_readoptions_destroy(options) }
        rocksdb_readoptions_set_fill_cache(options, 0)
        _ = try database.scan(.raw, range, false, options, .unlimited, visit)
    }

    func tableBytes(of range: KeyRange) throws(StorageError) -> UInt64 {
        try approximateSize(database.pointer, database.handle(of: .raw), range)
    }

    func scanUnflushed(
        _ range: KeyRange,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) {
        try database.scanUnflushed(range, visit)
    }

    func scan(
        _ family: ColumnFamily, _ range: KeyRange, reverse: Bool, tier: ReadTier,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) -> ScanOutcome {
        guard !range.isEmpty else { return .complete }
        let options = makeReadOptions(tier, snapshot: snapshot)
        defer { rocksdb_readoptions_destroy(options) }
        let budget = tier == .disk ? ScanBudget.caching : .inline
        let last: Key
        switch try database.scan(family, range, reverse, options, budget, visit) {
        case .ended(let outcome): return outcome
        case .spent(let key): last = key
        }
        var rest = range
        if reverse { rest.end = last } else { rest.start = last.successor }
        guard !rest.isEmpty else { return .complete }
        rocksdb_readoptions_set_fill_cache(options, 0)
        rocksdb_readoptions_set_readahead_size(options, database.tuning.readaheadBytes)
        switch try database.scan(family, rest, reverse, options, .unlimited, visit) {
        case .ended(let outcome): return outcome
        case .spent: fatalError("an unlimited budget cannot be spent")
        }
    }
}
