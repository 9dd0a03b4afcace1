/// Estimates the size of a key range from the indexes of the tables, without reading its data.
package import Base
private import CRocksDB
package import Storage

extension RocksEngine {
    /// The bytes that a range of the raw family occupies in tables, including overwritten values
    /// that are not compacted yet. Memtables are not counted. May block.
    package func approximateBytes(of range: KeyRange) throws(StorageError) -> UInt64 {
        try approximateSize(database.pointer, database.handle(of: .raw), range)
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
