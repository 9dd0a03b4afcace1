/// Finds and removes all garbage of a small range, for `QuotaSweep`. Every call blocks.
package import Base
private import CRocksDB
internal import Raw
package import Storage

extension RocksEngine {
    /// Whether a flush and a compaction would lower `bytes(ofStored:)`. It reads the whole range,
    /// because the sample of a table may miss a small tenant.
    /// - Parameter expired: the time up to which `RocksOptions.isGarbage` drops values.
    package func hasGarbage(in range: KeyRange, expired: WallTime) throws(StorageError) -> Bool {
        guard !mayNotCompact else { return false }
        let options = makeReadOptions(.disk)
        defer { rocksdb_readoptions_destroy(options) }
        rocksdb_readoptions_set_fill_cache(options, 0)
        // Only the counters of this thread show the records that an iterator hides.
        rocksdb_set_perf_level(Int32(rocksdb_enable_count))
        guard let counters = rocksdb_perfcontext_create() else { fatalError("out of memory") }
        defer { rocksdb_perfcontext_destroy(counters) }
        rocksdb_perfcontext_reset(counters)
        var (liveCount, hasExpired) = (0 as UInt64, false)
        _ = try database.scan(.raw, range, false, options, .unlimited) { _, value in
            liveCount += 1
            hasExpired = RawRecord.isExpired(value, at: expired)
            return hasExpired ? .stop : .more
        }
        if hasExpired { return true }
        // Each step from a live record counts as a skipped one too.
        let passed = [rocksdb_internal_key_skipped_count, rocksdb_internal_delete_skipped_count]
            .reduce(0) { $0 + rocksdb_perfcontext_metric(counters, Int32($1)) }
        // Hidden records in memtables are not measured.
        guard passed > liveCount else { return false }
        return try approximateBytes(of: range) > 0
    }

    /// Whether a flush could lower `bytes(ofStored:)` notably, because it compresses the rows.
    package func isWorthFlushing(_ range: KeyRange) throws(StorageError) -> Bool {
        guard !mayNotCompact else { return false }
        return try bytesByPlace(of: range).unflushed >= Limits.quotaFlushBytesMin
            && hasSpareRoom(for: spaceNeeds().flushBytes)
    }

    /// Returns false if a step failed or found no space beside RocksDB's own next compaction.
    package func removeGarbage(in range: KeyRange, flushing: Bool) throws(StorageError) -> Bool {
        if flushing {
            guard hasSpareRoom(for: spaceNeeds().flushBytes) else { return false }
            try flush()
        }
        let plan = CompactionPlan(tableFiles(of: .raw), in: range, overlapBytesMax: overlapBytesMax)
        return run(plan, on: .raw, sparing: spaceNeeds().compactionBytes, .allOrStop)
    }
}
