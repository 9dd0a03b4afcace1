/// Flushes of the engine. It has no write-ahead log, so the disk contains what was flushed: all
/// column families as of the same moment.
///
/// The applied position is in another family than the data that it describes. If it reached the
/// disk alone, the Raft log would be truncated behind entries whose writes a crash then loses.
///
/// With the option `atomic_flush` RocksDB adds the tables of one flush to the database in one step.
/// The families of a flush are chosen (1) by RocksDB when a memtable is full, during the next
/// write; (2) by `flushTogether`, while no write is running; (3) when tables are ingested
/// (`SnapshotInstall`), while no write is running; (4) when the database is closed, after the last
/// write. `rocksdb_flush_cf` flushes a single family, and RocksDB's compaction of a key range
/// flushes families that it has chosen during writes. Neither is used here (`CRocksExtras`).
package import Base
private import CRocksDB
private import CRocksExtras
package import Storage

extension RocksEngine {
    /// Flushes the memtables of all families as of the same moment. Blocks.
    /// - Parameter mayStall: does not first wait until a crowded level 0 has been compacted.
    func flushTogether(mayStall: Bool = false) throws(StorageError) {
        // After a failure the files of the store are not used again.
        guard !database.hasFailed else { throw .failed("the store has failed before") }
        let families: [OpaquePointer?] = database.families
        try calling { error in
            crocks_flush(database.pointer, families, families.count, mayStall, error)
        }
    }

    /// Reads the value of a key that a crash would leave, which is the newest one in a table. Keys
    /// of the same batch show how much of the data is on disk.
    package func persistedGet(
        _ family: ColumnFamily, _ key: Key
    ) throws(StorageError) -> Lookup {
        let options = makeReadOptions(.disk)
        defer { rocksdb_readoptions_destroy(options) }
        rocksdb_readoptions_set_read_tier(options, Int32(2))  // kPersistedTier
        return try database.get(family, key.bytes, .disk, options)
    }
}
