/// Reads the newest state without a RocksDB snapshot, and uses the cache of records.
internal import Base
private import CRocksDB
internal import Storage

final class NewestState: EngineView {
    private let database: RocksDatabase
    private let records: LockedRecords

    init(_ database: RocksDatabase, _ records: LockedRecords) {
        self.database = database
        self.records = records
    }

    func get(
        _ family: ColumnFamily, _ key: Key, tier: ReadTier
    ) throws(StorageError) -> Lookup {
        func search() throws(StorageError) -> Lookup {
            try database.reading(tier) { depth throws(StorageError) in
                try database.get(family, key.bytes, tier, database.pointReads[depth])
            }
        }
        return try family == .raw ? records.record(of: key.bytes, orElse: search) : search()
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
        try database.reading(tier) { depth throws(StorageError) in
            try database.scanGroup(from: start, depth, visit)
        }
    }

    /// Uses one iterator, which shows one consistent state.
    func scan(
        _ family: ColumnFamily, _ range: KeyRange, reverse: Bool, tier: ReadTier,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) -> ScanOutcome {
        guard !range.isEmpty else { return .complete }
        return try database.reading(tier) { depth throws(StorageError) in
            let options = makeReadOptions(depth)
            defer { rocksdb_readoptions_destroy(options) }
            return try database.scan(family, range, reverse, options, depth.budget, visit).outcome
        }
    }
}
