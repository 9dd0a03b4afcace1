/// Reads the newest state without a RocksDB snapshot, and uses the cache of records.
internal import Base
private import CRocksDB
internal import Storage

final class NewestState: EngineView {
    private let database: RocksDatabase
    private let records: RecordCache

    init(_ database: RocksDatabase, _ records: RecordCache) {
        self.database = database
        self.records = records
    }

    func get(
        _ family: ColumnFamily, _ key: Key, tier: ReadTier
    ) throws(StorageError) -> Lookup {
        let readOptions = tier == .cached ? database.cachedRead : database.diskRead
        guard family == .raw else { return try database.get(family, key.bytes, tier, readOptions) }
        return try records.record(of: key.bytes) { () throws(StorageError) in
            try database.get(family, key.bytes, tier, readOptions)
        }
    }

    func newest(of group: Key, tier: ReadTier) throws(StorageError) -> Lookup {
        try records.record(of: group.bytes, isGroup: true) { () throws(StorageError) in
            try scanNewest(of: group, tier: tier)
        }
    }

    func scanGroup(
        from start: Key, tier: ReadTier,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) -> ScanOutcome {
        let options = tier == .cached ? database.cachedGroupRead : database.diskGroupRead
        return try database.scanGroup(from: start, tier, options, visit)
    }

    /// Uses one iterator, which shows one consistent state.
    func scan(
        _ family: ColumnFamily, _ range: KeyRange, reverse: Bool, tier: ReadTier,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) -> ScanOutcome {
        guard !range.isEmpty else { return .complete }
        let options = makeReadOptions(tier)
        defer { rocksdb_readoptions_destroy(options) }
        let budget = tier == .disk ? ScanBudget.unlimited : .inline
        switch try database.scan(family, range, reverse, options, budget, visit) {
        case .ended(let outcome): return outcome
        case .spent: fatalError("a scan without a limit of bytes ends by itself")
        }
    }
}
