/// Statistics of the engine for the metrics.
///
/// They come from RocksDB's properties. Each takes microseconds and RocksDB's own lock, so event
/// loops must not read them. Hits of the block cache are missing, because RocksDB counts them only
/// with statistics that slow every read down by a few percent.
private import CRocksDB
package import Storage
private import Synchronization

package struct EngineStatistics: Hashable, Sendable {
    package struct Family: Hashable, Sendable {
        /// Size of the memtables, including those being flushed.
        package var memtableBytes: UInt64 = 0
        /// RocksDB's estimate of the number of keys, which may include overwritten and expired
        /// ones.
        package var keysEstimate: UInt64 = 0
        /// Size of the live tables.
        package var tableBytes: UInt64 = 0
        /// Number of tables on each level, starting with level 0.
        package var tablesPerLevel: [UInt64] = []
        /// Bytes that compactions have to rewrite to restore the intended level sizes.
        package var pendingCompactionBytes: UInt64 = 0
    }

    package var families: [ColumnFamily: Family] = [:]
    package var blockCacheBytes: UInt64 = 0
    package var blockCacheCapacity: UInt64 = 0
    /// Point reads that found their record in the record cache, and those that did not.
    package var recordCacheHits: UInt64 = 0
    package var recordCacheMisses: UInt64 = 0
    /// Memory of open tables outside the block cache.
    package var tableReaderBytes: UInt64 = 0
    package var runningFlushes: UInt64 = 0
    package var runningCompactions: UInt64 = 0
    package var snapshots: UInt64 = 0
    /// Number of failed flushes and compactions since the start.
    package var backgroundErrors: UInt64 = 0
    /// Whether writes are blocked until a flush or compaction ends.
    package var writesAreStopped = false
    /// Total time for which writes were blocked since the start, in milliseconds.
    package var stallMilliseconds: UInt64 = 0

    /// Number of failed queries of the free space since the start.
    package var failedSpaceLooks: UInt64 = 0

    package init() {}
}

extension RocksEngine {
    /// RocksDB's default number of levels.
    private static let levels = 7

    package func statistics() -> EngineStatistics {
        var statistics = EngineStatistics()
        for family in ColumnFamily.allCases {
            let number = { (name: String) in self.number(name, family) }
            var part = EngineStatistics.Family()
            part.memtableBytes = number("rocksdb.cur-size-all-mem-tables")
            part.keysEstimate = number("rocksdb.estimate-num-keys")
            part.tableBytes = number("rocksdb.live-sst-files-size")
            part.tablesPerLevel = (0..<Self.levels).map { level in
                text("rocksdb.num-files-at-level\(level)", family).flatMap { UInt64($0) } ?? 0
            }
            part.pendingCompactionBytes = number("rocksdb.estimate-pending-compaction-bytes")
            statistics.tableReaderBytes += number("rocksdb.estimate-table-readers-mem")
            statistics.families[family] = part
        }
        statistics.failedSpaceLooks = space.failedLooks
        let cache = database.tuning.cache
        statistics.blockCacheBytes = UInt64(rocksdb_cache_get_usage(cache))
        statistics.blockCacheCapacity = UInt64(rocksdb_cache_get_capacity(cache))
        let records = records.statistics
        statistics.recordCacheHits = records.hits
        statistics.recordCacheMisses = records.misses
        // RocksDB reports some values of the whole database only for the default family, and 0 for
        // the others.
        let ofAll = { (name: String) in self.number(name, in: self.database.marks) }
        statistics.runningFlushes = ofAll("rocksdb.num-running-flushes")
        statistics.runningCompactions = ofAll("rocksdb.num-running-compactions")
        statistics.snapshots = ofAll("rocksdb.num-snapshots")
        statistics.backgroundErrors =
            ofAll("rocksdb.background-errors") + compactionFailures.withLock { $0.count }
        statistics.writesAreStopped = ofAll("rocksdb.is-write-stopped") != 0
        statistics.stallMilliseconds =
            text("rocksdb.dbstats", in: database.marks).flatMap(Self.stallMilliseconds) ?? 0
        return statistics
    }

    /// Reads the total in "Cumulative stall: 00:01:2.345 H:M:S, 0.1 percent". The C interface
    /// provides it only in this text.
    package static func stallMilliseconds(in text: String) -> UInt64? {
        let label = "Cumulative stall: "
        guard let line = text.split(separator: "\n").first(where: { $0.hasPrefix(label) }),
            let clock = line.dropFirst(label.count).split(separator: " ").first
        else { return nil }
        let parts = clock.split(whereSeparator: { ":.".contains($0) }).map { UInt64($0) }
        guard parts.count == 4, let hours = parts[0], let minutes = parts[1],
            let seconds = parts[2], let milliseconds = parts[3]
        else { return nil }
        return ((hours * 60 + minutes) * 60 + seconds) * 1000 + milliseconds
    }

    func number(_ name: String, _ family: ColumnFamily) -> UInt64 {
        number(name, in: database.handle(of: family))
    }

    private func number(_ name: String, in handle: OpaquePointer) -> UInt64 {
        var value: UInt64 = 0
        _ = rocksdb_property_int_cf(database.pointer, handle, name, &value)
        return value
    }

    func text(_ name: String, _ family: ColumnFamily) -> String? {
        text(name, in: database.handle(of: family))
    }

    private func text(_ name: String, in handle: OpaquePointer) -> String? {
        guard let value = rocksdb_property_value_cf(database.pointer, handle, name) else {
            return nil
        }
        defer { rocksdb_free(value) }
        return String(cString: value)
    }
}

extension EngineStatistics {
    /// Disables RocksDB's per-thread counters, which take a tenth of the time of a key comparison
    /// and are not used here.
    package static func countNothingOnThisThread() {
        rocksdb_set_perf_level(Int32(rocksdb_disable))
    }
}
