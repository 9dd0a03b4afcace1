/// A consistent view: a RocksDB snapshot and reads of it.
///
/// Point reads ask the `RecordCache` first. The view keeps the iterators of groups, and those of
/// the short scans of an event loop. An iterator pins memtables and tables, so other scans keep
/// none: their view may last as long as the transfer of a region.
internal import Base
private import CRocksDB
internal import Failpoints
internal import Injection
internal import Storage
private import Synchronization

// @unchecked Sendable: the pointer never changes after init, and RocksDB reads through one snapshot
// from any number of threads.
final class RocksSnapshot: @unchecked Sendable {
    let database: RocksDatabase
    let pointer: OpaquePointer
    fileprivate let records: LockedRecords
    /// The snapshot has all writes up to this state of `records`, and perhaps later ones.
    fileprivate let state: UInt64
    fileprivate let runs: RunsOfView
    private let failpoints: FailpointRegistry

    init(
        _ database: RocksDatabase, _ records: LockedRecords, _ failpoints: FailpointRegistry,
        runs: RunsOfView
    ) {
        (self.database, self.records, self.failpoints, self.runs) = (
            database, records, failpoints, runs
        )
        state = records.settledState
        failpoints.reached(.viewOpen)
        guard let pointer = rocksdb_create_snapshot(database.pointer) else {
            fatalError("a database without in-place updates gives snapshots")
        }
        self.pointer = pointer
    }

    deinit {
        failpoints.reached(.viewClose)
        rocksdb_release_snapshot(database.pointer, pointer)
    }
}

final class RocksView: EngineView {
    /// Enough for a scan whose visitor scans and reads groups, and one more.
    private static let sparesMax = 4

    private let snapshot: RocksSnapshot
    /// The iterators that no read uses at present.
    private let spares = Mutex<[KeptIterator]>([])

    init(_ snapshot: RocksSnapshot) { self.snapshot = snapshot }

    var deletedRuns: RunsOfView? { snapshot.runs }
    var detached: any EngineView { RocksView(snapshot) }
    private var database: RocksDatabase { snapshot.database }

    // MARK: Point reads

    func get(
        _ family: ColumnFamily, _ key: Key, tier: ReadTier
    ) throws(StorageError) -> Lookup {
        func search() throws(StorageError) -> Lookup {
            try withOptions(tier) { options throws(StorageError) in
                try database.get(family, key.bytes, tier, options)
            }
        }
        guard family == .raw else { return try search() }
        return try snapshot.records.record(of: key.bytes, inView: snapshot.state, orElse: search)
    }

    func newest(of group: Key, tier: ReadTier) throws(StorageError) -> Lookup {
        try snapshot.records.record(of: group.bytes, isGroup: true, inView: snapshot.state) {
            () throws(StorageError) in try scanNewest(of: group, tier: tier)
        }
    }

    func showVersion(
        from start: UnsafeRawBufferPointer, tier: ReadTier, _ visit: VersionVisitor
    ) throws(StorageError) -> Bool {
        try snapshot.records.showVersion(
            from: start, of: self, in: snapshot.state, tier: tier, visit)
    }

    // MARK: Scans

    func scanGroup(
        from start: Key, tier: ReadTier,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) -> ScanOutcome {
        let result = start.bytes.withUnsafeBytes { start in
            Result { () throws(StorageError) in try scanGroup(from: start, tier: tier, visit) }
        }
        return try result.get()
    }

    private func scanGroup(
        from start: UnsafeRawBufferPointer, tier: ReadTier,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) -> ScanOutcome {
        try withIterator(tier, ofGroups: true) { iterator throws(StorageError) in
            try iterator.scanGroup(from: start, visit)
        }
    }

    func scan(
        _ range: KeyRange, reverse: Bool, deletionsMax: Int?,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) -> ScanOutcome {
        guard !range.isEmpty else { return .complete }
        return try withOptions(.disk) { options throws(StorageError) in
            rocksdb_readoptions_set_max_skippable_internal_keys(options, UInt64(deletionsMax ?? 0))
            return try database.scan(.raw, range, reverse, options, .unlimited, visit).outcome
        }
    }

    func scanOnce(
        _ range: KeyRange,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) {
        guard !range.isEmpty else { return }
        try withOptions(.disk) { options throws(StorageError) in
            rocksdb_readoptions_set_fill_cache(options, 0)
            _ = try database.scan(.raw, range, false, options, .unlimited, visit)
        }
    }

    func tableBytes(of range: KeyRange) throws(StorageError) -> UInt64 {
        try database.reading(.disk) { _ throws(StorageError) in
            try approximateSize(database.pointer, database.handle(of: .raw), range)
        }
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
        if tier == .cached, family == .raw, let end = range.end {
            return try withIterator(tier, ofGroups: false) { iterator throws(StorageError) in
                try iterator.scan(from: range.start, to: end, reverse: reverse, visit)
            }
        }
        return try withOptions(tier) { options throws(StorageError) in
            let budget = tier == .disk ? ScanBudget.caching : .inline
            let end = try database.scan(family, range, reverse, options, budget, visit)
            guard case .spent(let last) = end else { return end.outcome }
            var rest = range
            if reverse { rest.end = last } else { rest.start = last.successor }
            guard !rest.isEmpty else { return .complete }
            rocksdb_readoptions_set_fill_cache(options, 0)
            rocksdb_readoptions_set_readahead_size(options, database.tuning.readaheadBytes)
            return try database.scan(family, rest, reverse, options, .unlimited, visit).outcome
        }
    }

    private func withOptions<Result>(
        _ tier: ReadTier, _ read: (OpaquePointer) throws(StorageError) -> Result
    ) throws(StorageError) -> Result {
        try database.reading(tier) { depth throws(StorageError) in
            let options = makeReadOptions(depth, snapshot: snapshot.pointer)
            defer { rocksdb_readoptions_destroy(options) }
            return try read(options)
        }
    }

    /// An iterator that has failed is not kept, because it would remember the block or the table
    /// that it could not read.
    private func withIterator(
        _ tier: ReadTier, ofGroups: Bool, _ read: (KeptIterator) throws(StorageError) -> ScanOutcome
    ) throws(StorageError) -> ScanOutcome {
        try database.reading(tier) { depth throws(StorageError) in
            let kind = KeptIterator.Kind(depth: depth, isOfGroups: ofGroups)
            let spare = spares.withLock { spares in
                spares.lastIndex { $0.kind == kind }.map { spares.remove(at: $0) }
            }
            let iterator = spare ?? KeptIterator(kind, of: snapshot)
            let outcome = try read(iterator)
            guard outcome != .notCached else { return outcome }
            spares.withLock { if $0.count < Self.sparesMax { $0.append(iterator) } }
            return outcome
        }
    }
}
