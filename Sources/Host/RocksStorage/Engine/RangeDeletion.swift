/// Deletes the keys of a range one by one: the stored ones, and those put earlier in the same
/// batch.
///
/// RocksDB's range deletions would cost the same for any number of keys. But in RocksDB 7.8
/// iterators can lose read errors when range deletions are enabled (`RocksScan`), and range
/// deletions slow down every read until they are compacted. The disadvantage is a batch in memory
/// with all keys of the range, so callers limit the number of keys.
///
/// Each stored key is deleted once per batch, and each key that was put before is deleted once per
/// put. Many deletions of the same range therefore cost as much as one.
internal import Base
private import CRocksDB
internal import Storage

/// The earlier operations of a batch in one family, as far as a later range deletion needs them.
struct RangeDeletion {
    /// Keys that were put and not deleted by a range deletion since.
    private var puts = SortedMap()
    /// Ranges whose stored keys are already deleted.
    private var deleted = RangeCover()

    mutating func put(_ key: Key) { puts.put(key, []) }

    mutating func delete(
        _ range: KeyRange, of family: ColumnFamily, in database: RocksDatabase,
        into target: OpaquePointer
    ) throws(StorageError) {
        let handle = database.handle(of: family)
        puts.forEach(in: range, reverse: false) { entry in
            withCChars(entry.key.bytes) { start, count in
                rocksdb_writebatch_delete_cf(target, handle, start, count)
            }
            return true
        }
        puts.remove(range)
        for part in deleted.insert(range) {
            let options = makeReadOptions(.disk)
            defer { rocksdb_readoptions_destroy(options) }
            // The data is about to be deleted, so it is not cached.
            rocksdb_readoptions_set_fill_cache(options, 0)
            _ = try database.scan(family, part, false, options, .unlimited) { key, _ in
                let start = key.baseAddress?.assumingMemoryBound(to: CChar.self)
                rocksdb_writebatch_delete_cf(target, handle, start, key.count)
                return .more
            }
        }
    }
}
