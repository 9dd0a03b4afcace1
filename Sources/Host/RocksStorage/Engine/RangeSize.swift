/// Estimates the space that the keys of a user's range take, for `/v1/sizes`.
package import Base
package import Storage

extension RocksEngine {
    /// A few blocks, which is all that the index of a table can overlook.
    private static let countedBytesMax = 256 << 10

    /// The bytes of a range of the raw family in tables and memtables. The indexes of the tables
    /// know only whole blocks, so a range that lies within one is read. May block.
    package func bytes(ofStored range: KeyRange) throws(StorageError) -> UInt64 {
        guard !range.isEmpty else { return 0 }
        let (inTables, unflushed) = try bytesByPlace(of: range)
        guard inTables == 0, unflushed < Self.countedBytesMax else { return inTables + unflushed }
        var byteCount = 0
        _ = try latest.scan(.raw, range, reverse: false, tier: .disk) { key, value in
            byteCount += key.count + value.count
            return byteCount < Self.countedBytesMax ? .more : .stop
        }
        return max(UInt64(byteCount), unflushed)
    }
}
