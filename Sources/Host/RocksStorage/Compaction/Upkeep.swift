/// Maintenance of the engine for operators, metrics and tests.
internal import Base
internal import Failpoints
internal import Injection
package import Storage
private import Synchronization

extension RocksEngine {
    /// Queries the disk and returns its current state.
    /// - Parameter log: the needs of the Raft logs on the same disk.
    package func lookAtDisk(log: DiskGuard.Needs? = nil) throws(StorageError) -> DiskGuard {
        try space.look { log.map { spaceNeeds() + $0 } ?? spaceNeeds() }
    }

    /// Whether deletions have waited in memory for too long. The caller flushes then.
    package func startFlushOfDeletions() -> Bool { space.startFlushOfDeletions() }

    /// A write was refused because of a lack of space: see `reclaim`.
    package func noteRefusal(awaitedBytes: Int) { space.noteRefusal(awaitedBytes: awaitedBytes) }

    /// Frees space on a full disk: flushes the memtables and compacts deleted ranges, and
    /// periodically everything. Otherwise no compaction would run, because compactions follow
    /// writes. Blocks for a long time if much was deleted. Returns false if there was nothing to
    /// do.
    package func reclaim() throws(StorageError) -> Bool {
        // After a failure the files of the store are not used again.
        guard !database.hasFailed, let range = space.startReclaiming() else { return false }
        let start = ContinuousClock.now
        do throws(StorageError) {
            try flush()
        } catch {
            space.couldNotReclaim(range, in: .now - start)
            throw error
        }
        if compact(.raw, range) {
            space.reclaimed(range, in: .now - start)
        } else {
            space.couldNotReclaim(range, in: .now - start)
        }
        return true
    }

    /// Stops a running `compact` after its current step, and later ones before their first.
    package func stopCompacting() { compactionsAreStopped.store(true, ordering: .relaxed) }

    /// The space for RocksDB's own next writes. Level 0 is compacted as a whole with the
    /// overlapping part of the next level, which is about four memtables. An option limits other
    /// compactions. On larger disks several run at once, for which `DiskGuard` reserves a
    /// percentage.
    func spaceNeeds() -> DiskGuard.Needs {
        var unflushed: UInt64 = 0
        var tables: UInt64 = 0
        for family in ColumnFamily.allCases {
            unflushed += number("rocksdb.cur-size-all-mem-tables", family)
            tables += number("rocksdb.live-sst-files-size", family)
        }
        let memtable = UInt64(options.memtableBytes)
        let level0 = text("rocksdb.levelstats", .raw).flatMap(Self.level0Bytes) ?? tables
        let largest = max(
            UInt64(options.compactionBytesMax), level0 + UInt64(options.firstLevelBytes))
        return DiskGuard.Needs(
            flushBytes: unflushed, compactionBytes: min(tables + unflushed, largest),
            memtableBytes: memtable)
    }

    /// Reads the size of level 0 from the table "Level Files Size(MB)" and rounds it up. The C
    /// interface provides it only in this text.
    package static func level0Bytes(in text: String) -> UInt64? {
        for line in Bytes(text.utf8).split(separator: UInt8(ascii: "\n")) {
            let numbers = line.split(separator: UInt8(ascii: " ")).map { UInt64(decimal: $0) }
            guard numbers.count == 3, numbers[0] == 0, let megabytes = numbers[2] else { continue }
            return numbers[1] == 0 ? 0 : (megabytes + 1) << 20
        }
        return nil
    }

    /// Flushes the memtables of all families in one step. Blocks.
    package func flush() throws(StorageError) {
        try options.failpoints.check(.flushBegin)
        try flushTogether()
        try options.failpoints.check(.flushDone)
    }
}
