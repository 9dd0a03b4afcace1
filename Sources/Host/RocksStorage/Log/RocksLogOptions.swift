/// The options of RocksDB for Raft logs, each with its reason. `RocksTuning.makeCommonOptions`
/// contains those that the data's database shares.
///
/// A log grows at one end and is deleted at the other soon after: most entries are deleted before
/// their memtable is full. The write-ahead log and its sync therefore determine the performance.
/// Tables contain only entries that remain because of a delayed flush of the data or a sleeping
/// group.
private import CRocksDB
private import CRocksExtras
private import Replication
package import Sealing

package struct RocksLogOptions: Sendable {
    /// Size of a memtable, which is flushed when it is full. A restart replays a write-ahead log as
    /// large as all memtables.
    package var memtableBytes: Int
    /// Maximum number of open tables; each needs a file descriptor.
    package var openFilesMax: Int
    /// Maximum size of a file of RocksDB's info log and of its manifest.
    package var ownLogBytes: Int
    /// The keys of the files; nil if they are plain.
    package var dataKeys: KeyRing?

    static let memtablesMax = 3
    /// Enough for index blocks, and for the blocks that a slow follower needs, which are read once.
    static let blockCacheBytes = 4 << 20

    static func openFiles(beside data: Int) -> Int { max(32, data / 16) }

    /// - Parameter data: the options of the data's database, which is on the same disk.
    package init(beside data: RocksOptions) {
        memtableBytes = data.memtableBytes
        openFilesMax = Self.openFiles(beside: data.openFilesMax)
        ownLogBytes = data.ownLogBytes
        dataKeys = data.dataKeys
    }

    /// Maximum resident memory of this database, in addition to that of the data.
    package var memoryBound: Int {
        memtableBytes * Self.memtablesMax + Self.blockCacheBytes
            + openFilesMax * RocksOptions.bytesPerOpenFile + 2 * RocksOptions.bytesPerJob
    }
}

extension RocksOptions {
    /// Maximum resident memory of the data and the log together, independent of the stored data.
    package var storeMemoryBound: Int { memoryBound + RocksLogOptions(beside: self).memoryBound }
}

/// Owns the C objects of the options, which have to exist as long as the database.
struct RocksLogTuning: ~Copyable {
    let options: OpaquePointer
    let files: RocksFiles
    /// By RocksDB's defaults, level 0 has up to 36 tables, and a compaction takes 25 others.
    let compactionBytesMax: UInt64
    private let cache: OpaquePointer

    init(_ chosen: RocksLogOptions) {
        compactionBytesMax = UInt64((36 + 25) * chosen.memtableBytes)
        cache = rocksdb_cache_create_lru(RocksLogOptions.blockCacheBytes)
        options = RocksTuning.makeCommonOptions(ownLogBytes: chosen.ownLogBytes)
        files = RocksFiles(keys: chosen.dataKeys)
        files.attach(to: options)
        // One flush and one compaction at once. More would delay the syncs.
        rocksdb_options_set_max_background_jobs(options, 2)
        rocksdb_options_set_max_open_files(options, Int32(chosen.openFilesMax))
        rocksdb_options_set_write_buffer_size(options, chosen.memtableBytes)
        rocksdb_options_set_max_write_buffer_number(options, Int32(RocksLogOptions.memtablesMax))
        crocks_speed_up_memtables_by_prefix(options, LogKey.prefixBytes)
        // No compression: entries in tables are either deleted soon or large, and clients have
        // usually compressed large values. The processor is scarcer than the disk.
        rocksdb_options_set_compression(options, Int32(rocksdb_no_compression))
        rocksdb_options_set_level_compaction_dynamic_level_bytes(options, 1)
        rocksdb_options_set_max_bytes_for_level_base(options, UInt64(chosen.memtableBytes * 4))
        rocksdb_options_set_target_file_size_base(options, UInt64(chosen.memtableBytes))
        guard let table = rocksdb_block_based_options_create() else { fatalError("out of memory") }
        defer { rocksdb_block_based_options_destroy(table) }
        rocksdb_block_based_options_set_block_cache(table, cache)
        rocksdb_block_based_options_set_cache_index_and_filter_blocks(table, 1)
        // No bloom filters, because entries are read by range and requested entries exist. The
        // blocks are large because they are read in order.
        rocksdb_block_based_options_set_block_size(table, 64 << 10)
        rocksdb_block_based_options_set_format_version(table, 5)
        rocksdb_options_set_block_based_table_factory(options, table)
    }

    deinit {
        rocksdb_options_destroy(options)
        rocksdb_cache_destroy(cache)
    }
}
