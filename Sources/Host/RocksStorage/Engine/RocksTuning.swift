/// The options of RocksDB, each with its reason. Other options have the default of RocksDB 7.8, the
/// version in Debian 12.
internal import Base
private import CHugePages
private import CRocksDB
private import CRocksExtras
private import Replication
internal import Storage

/// Owns the C objects of the options, which have to exist as long as the database.
struct RocksTuning: ~Copyable {
    let database: OpaquePointer
    let cache: OpaquePointer
    let files: RocksFiles
    let readaheadBytes: Int
    private let families: [ColumnFamily: OpaquePointer]
    private let filters: [OpaquePointer]

    init(_ options: RocksOptions) {
        // One LRU cache for all families. By default half of it is reserved for index and filter
        // blocks, so that a long scan cannot displace them.
        cache = Self.makeCache(byteCount: options.blockCacheBytes)
        database = Self.makeDatabaseOptions(options)
        readaheadBytes = options.readaheadBytes
        files = RocksFiles(keys: options.dataKeys)
        files.attach(to: database)
        var families: [ColumnFamily: OpaquePointer] = [:]
        var filters: [OpaquePointer] = []
        for family in ColumnFamily.allCases {
            let made = Self.makeFamilyOptions(family, options, cache: cache)
            // `SnapshotFiles` writes its tables with the options of a family alone.
            files.attach(to: made)
            if let isGarbage = options.isGarbage[family] {
                let filter = makeCompactionFilter(isGarbage)
                rocksdb_options_set_compaction_filter(made, filter)
                filters.append(filter)
            }
            families[family] = made
        }
        self.families = families
        self.filters = filters
    }

    deinit {
        for family in ColumnFamily.allCases { rocksdb_options_destroy(options(of: family)) }
        rocksdb_options_destroy(database)
        for filter in filters { rocksdb_compactionfilter_destroy(filter) }
        rocksdb_cache_destroy(cache)
    }

    func options(of family: ColumnFamily) -> OpaquePointer {
        guard let made = families[family] else { fatalError("options were made for all families") }
        return made
    }

    /// A block that is larger than a shard of the cache is never cached, and RocksDB's shards can
    /// be as small as 512 KiB. Here each holds several of the largest values.
    private static func makeCache(byteCount: Int) -> OpaquePointer {
        guard let chosen = rocksdb_lru_cache_options_create() else { fatalError("out of memory") }
        defer { rocksdb_lru_cache_options_destroy(chosen) }
        rocksdb_lru_cache_options_set_capacity(chosen, byteCount)
        // RocksDB's default has at most 64 shards too.
        let shardBits = (0...6).last { byteCount >> $0 >= 4 * Limits.valueBytes } ?? 0
        rocksdb_lru_cache_options_set_num_shard_bits(chosen, Int32(shardBits))
        return rocksdb_cache_create_lru_opts(chosen)
    }

    private static func makeDatabaseOptions(_ options: RocksOptions) -> OpaquePointer {
        // Bytes per second while compactions are behind. RocksDB hardly lowers its default of
        // 16 MiB, and one thread of a busy machine falls further behind until all writes stop.
        let throttle = "delayed_write_rate=8M"
        let made = makeCommonOptions(ownLogBytes: options.ownLogBytes, and: throttle)
        rocksdb_options_set_create_missing_column_families(made, 1)
        // RocksDB's own flushes include all families and are added to the manifest in one step.
        // `AtomicFlush` contains the manual flushes.
        rocksdb_options_set_atomic_flush(made, 1)
        rocksdb_options_set_max_background_jobs(made, Int32(options.backgroundJobs))
        rocksdb_options_set_max_open_files(made, Int32(options.openFilesMax))
        return made
    }

    /// The options that the databases of the data and of the Raft logs share.
    static func makeCommonOptions(ownLogBytes: Int, and text: String = "") -> OpaquePointer {
        guard let made = rocksdb_options_create() else { fatalError("out of memory") }
        // Verifies checksums of reads and stops writes after background errors. This is the
        // default, and the store relies on it.
        rocksdb_options_set_paranoid_checks(made, 1)
        // Mode 0, "tolerate corrupted tail records". A truncated record at the end of a log results
        // from kill -9 or a power failure during a write that was not acknowledged, and is dropped.
        // A complete record with a wrong checksum may contain acknowledged data, and opening fails.
        // The default, mode 2, would silently drop it and all later records; mode 1 would refuse to
        // start after a normal crash (docs/dev/bugs-of-other-systems.md rows 68 to 72). `LogCheck`
        // and `SyncedMark` detect the damage that mode 0 accepts.
        rocksdb_options_set_wal_recovery_mode(made, 0)
        // Old log files are not reused: in a reused file an old record can be taken for a new one
        // (row 68).
        rocksdb_options_set_recycle_log_file_num(made, 0)
        // No write-back of the log before the sync. Every batch is synced anyway, and this avoids
        // partly written states.
        rocksdb_options_set_wal_bytes_per_sync(made, 0)
        // Tables are written back while they grow. A large write-back at the end of a compaction
        // would delay the log's syncs on the same disk.
        rocksdb_options_set_bytes_per_sync(made, 1 << 20)
        // Event loops read and release views, and must not delete files then.
        rocksdb_options_set_avoid_unnecessary_blocking_io(made, 1)
        // Only one thread writes, so concurrent inserts and busy waiting for other writers are not
        // needed.
        rocksdb_options_set_allow_concurrent_memtable_write(made, 0)
        rocksdb_options_set_enable_write_thread_adaptive_yield(made, 0)
        // Collecting statistics of all tables would delay the start. Without them only the choice
        // of the first compactions is less precise.
        rocksdb_options_set_skip_stats_update_on_db_open(made, 1)
        // Limits the size of RocksDB's info log and manifest, which RocksDB would preallocate with
        // 4 MiB and let grow to 1 GiB. The info log contains no periodic statistics, because the
        // metrics contain them.
        rocksdb_options_set_manifest_preallocation_size(made, ownLogBytes)
        rocksdb_options_set_max_manifest_file_size(made, 16 * ownLogBytes)
        rocksdb_options_set_max_log_file_size(made, ownLogBytes)
        rocksdb_options_set_keep_log_file_num(made, 4)
        rocksdb_options_set_stats_dump_period_sec(made, 0)
        rocksdb_options_set_stats_persist_period_sec(made, 0)
        return withTextOptions(made, and: text)
    }

    /// Sets options that the C interface accepts only by name.
    private static func withTextOptions(_ base: OpaquePointer, and more: String) -> OpaquePointer {
        // A restart keeps replayed data in memory and does not flush it at once. It is faster and
        // needs no free space.
        let text = "avoid_flush_during_recovery=true;" + more
        guard let made = rocksdb_options_create() else { fatalError("out of memory") }
        var error: ErrorText = nil
        rocksdb_get_options_from_string(base, text, made, &error)
        rocksdb_options_destroy(base)
        if let error { fatalError("RocksDB refuses its options: \(String(cString: error))") }
        return made
    }

    private static func makeFamilyOptions(
        _ family: ColumnFamily, _ options: RocksOptions, cache: OpaquePointer
    ) -> OpaquePointer {
        guard let made = rocksdb_options_create() else { fatalError("out of memory") }
        rocksdb_options_set_write_buffer_size(made, options.memtableBytes)
        rocksdb_options_set_max_write_buffer_number(made, Int32(options.memtablesMax))
        if family == .raw {
            // Large blocks of memory for the large family: with small ones, each step of a search
            // causes a TLB miss. A block is at most an eighth of a memtable, as by default.
            if options.memtableBytes / 8 >= Int(CHUGEPAGES_BLOCK_BYTES) {
                rocksdb_options_set_arena_block_size(made, Int(CHUGEPAGES_BLOCK_BYTES))
            }
            // A bloom filter in the memtable, which takes 3 % of it: most reads and conditional
            // writes search the memtable first and do not find the key there. A version has two
            // entries in it, for its key and for its group.
            rocksdb_options_set_memtable_prefix_bloom_size_ratio(made, 0.03)
            rocksdb_options_set_memtable_whole_key_filtering(made, 1)
            let tables = options.levelZeroTables
            rocksdb_options_set_level0_slowdown_writes_trigger(made, Int32(tables.throttling))
            rocksdb_options_set_level0_stop_writes_trigger(made, Int32(tables.stopping))
        } else {
            // Each flush adds a tiny table here. The default of 20 would throttle all writes while
            // a long compaction of the large family has the thread.
            rocksdb_options_set_level0_slowdown_writes_trigger(made, 200)
            rocksdb_options_set_level0_stop_writes_trigger(made, 300)
        }
        // LZ4 on most levels: decompression costs less than the cache misses that it avoids. The
        // last level contains nine tenths of the data and is rewritten rarely, so it uses ZSTD.
        rocksdb_options_set_compression(made, Int32(rocksdb_lz4_compression))
        rocksdb_options_set_bottommost_compression(made, Int32(rocksdb_zstd_compression))
        // In blocks this small, level 1 of ZSTD is as dense as its default and takes less time. A
        // dictionary would double the time of flushes, and end the read-ahead of long scans.
        let (defaultWindow, level, noDictionary): (Int32, Int32, Int32) = (-14, 1, 0)
        rocksdb_options_set_compression_options(made, defaultWindow, level, 0, noDictionary)
        // The level sizes depend on the last level, which limits space amplification to about 1.1.
        rocksdb_options_set_level_compaction_dynamic_level_bytes(made, 1)
        // Memtables are small for the sake of scans. Where tables are larger, compactions begin
        // later and have fewer levels, with which a bulk load writes up to a quarter less.
        rocksdb_options_set_max_bytes_for_level_base(made, UInt64(options.firstLevelBytes))
        if family == .raw, options.tableBytes >= 2 * options.memtableBytes {
            rocksdb_options_set_level0_file_num_compaction_trigger(made, 8)
            // Throttled writes can go on beside a compaction that takes three minutes.
            rocksdb_options_set_level0_slowdown_writes_trigger(made, 32)
            rocksdb_options_set_level0_stop_writes_trigger(made, 128)
        }
        rocksdb_options_set_target_file_size_base(made, UInt64(options.tableBytes))
        // RocksDB stops adding inputs to a compaction only after exceeding the limit.
        rocksdb_options_set_max_compaction_bytes(
            made, UInt64(options.compactionBytesMax / 4 * 3))
        // Filters on the last level too: reads of missing keys (put-if-absent, 404) are common, and
        // each would need a disk read.
        rocksdb_options_set_optimize_filters_for_hits(made, 0)
        setTableOptions(of: made, cache: cache)
        guard crocks_set_family_options(made) else {
            fatalError("RocksDB's options are not where this program expects them")
        }
        if family == .raw {
            crocks_filter_groups(made)
            crocks_speed_up_memtables(made)
        } else {
            crocks_speed_up_memtables_by_prefix(made, AppliedRecord.keyBytes)
        }
        return made
    }

    private static func setTableOptions(of made: OpaquePointer, cache: OpaquePointer) {
        guard let table = rocksdb_block_based_options_create() else { fatalError("out of memory") }
        defer { rocksdb_block_based_options_destroy(table) }
        rocksdb_block_based_options_set_block_cache(table, cache)
        // 10 bits per key: 1 % false positives; reads of missing keys were 4 to 5 times faster.
        // Ribbon filters would save 30 % of the size, but building them costs several times as
        // much, and with two cores the processor is scarcer than memory.
        rocksdb_block_based_options_set_filter_policy(
            table, rocksdb_filterpolicy_create_bloom_full(10))
        // Indexes and filters count towards the cache size. Those of level 0 stay in the cache,
        // because every read needs them.
        rocksdb_block_based_options_set_cache_index_and_filter_blocks(table, 1)
        rocksdb_block_based_options_set_cache_index_and_filter_blocks_with_high_priority(table, 1)
        rocksdb_block_based_options_set_pin_l0_filter_and_index_blocks_in_cache(table, 1)
        rocksdb_block_based_options_set_pin_top_level_index_and_filter(table, 1)
        // Blocks.cpp decides about the size of blocks.
        // Small blocks have many entries in the index. Those between two restarts are stored as
        // differences, so that the index stays small enough for the cache.
        rocksdb_block_based_options_set_index_block_restart_interval(table, 8)
        rocksdb_block_based_options_set_format_version(table, 5)
        rocksdb_options_set_block_based_table_factory(made, table)
    }
}
