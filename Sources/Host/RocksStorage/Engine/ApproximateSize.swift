/// Estimates the size of a key range from the indexes of the tables, without reading its data.
package import Base
private import CRocksDB
package import Replication
package import Storage

extension RocksEngine {
    /// The bytes that a range of the raw family occupies in tables, including overwritten values
    /// that are not compacted yet. Memtables are not counted. May block.
    package func approximateBytes(of range: KeyRange) throws(StorageError) -> UInt64 {
        try approximateSize(database.pointer, database.handle(of: .raw), range)
    }

    /// Estimates the size of a region, in tables and memtables. May block.
    package func bytes(of region: RegionDescriptor) throws(StorageError) -> UInt64 {
        var byteCount: UInt64 = 0
        for range in region.dataRanges {
            let (inTables, unflushed) = try bytesByPlace(of: range)
            byteCount += inTables + unflushed
        }
        return byteCount
    }

    func bytesByPlace(
        of range: KeyRange
    ) throws(StorageError) -> (inTables: UInt64, unflushed: UInt64) {
        try StableTables.measure { () throws(StorageError) in
            try approximateBytes(of: range)
        } estimate: { inTables throws(StorageError) in
            (inTables, try unflushedBytes(of: range))
        }
    }

    /// The bytes of the keys and values that the memtables have in a range of the raw family. It
    /// visits them all, because the error of RocksDB's estimate is a share of the whole memtable.
    private func unflushedBytes(of range: KeyRange) throws(StorageError) -> UInt64 {
        var byteCount = 0
        try database.scanUnflushed(range) { key, value in
            byteCount += key.count + value.count
            return .more
        }
        return UInt64(byteCount)
    }
}

extension RocksDatabase {
    /// Visits the entries of the raw family in the memtables.
    func scanUnflushed(
        _ range: KeyRange,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) {
        guard !range.isEmpty else { return }
        let options = makeReadOptions(.disk)
        defer { rocksdb_readoptions_destroy(options) }
        rocksdb_readoptions_set_read_tier(options, Int32(3))  // kMemtableTier
        _ = try scan(.raw, range, false, options, .unlimited, visit)
    }
}

func approximateSize(
    _ database: OpaquePointer, _ family: OpaquePointer, _ range: KeyRange
) throws(StorageError) -> UInt64 {
    guard !range.isEmpty else { return 0 }
    var size: UInt64 = 0
    try calling { error in
        withCChars(range.start.bytes) { start, startCount in
            // Every stored key of the data begins with a letter, so all are below 0xFF.
            withCChars(range.end?.bytes ?? [0xFF]) { end, endCount in
                rocksdb_approximate_sizes_cf(
                    database, family, 1, [start], [startCount], [end], [endCount], &size, error)
            }
        }
    }
    return size
}
