/// The share of the machine that RocksDB may use, and the data that compactions may drop.
///
/// All values are sizes or counts; `RocksTuning` passes them to RocksDB. The defaults are shares of
/// the machine's resources. `memoryBound` limits the engine's resident memory independent of the
/// stored data: filters and indexes are in the block cache, and the number of open tables is
/// limited.
package import Base
internal import Failpoints
package import Injection
package import Sealing
package import Storage

package struct RocksOptions: Sendable {
    /// Size of both caches together.
    package var cacheBytes: Int
    /// Size of the cache for small records that were read recently (`RecordCache`).
    package var recordCacheBytes: Int { cacheBytes / 8 }
    /// Size of the cache for data, index and filter blocks, uncompressed.
    package var blockCacheBytes: Int { cacheBytes - recordCacheBytes }
    /// Size of a table that a compaction writes.
    package var tableBytes: Int
    /// Size of a memtable of a family, which is flushed when it is full. All families are flushed
    /// together, so one with full memtables blocks the writes to all. They therefore have the same
    /// size.
    package var memtableBytes: Int
    /// Maximum number of memtables of a family, including those being flushed. When all are full,
    /// writes wait, which limits the memory.
    package var memtablesMax: Int
    /// Maximum input of a compaction, except on level 0, and thus the space that it needs before
    /// its input is deleted.
    package var compactionBytesMax: Int
    /// Size of the level into which level 0 is compacted.
    var firstLevelBytes: Int { 4 * max(tableBytes, memtableBytes) }
    /// The numbers of tables on level 0 at which writes are throttled and stopped. A scan holds a
    /// block of each, which is as large as a value. RocksDB's defaults shrink with the memory, down
    /// to two and three times the number that starts a compaction.
    var levelZeroTables: (throttling: Int, stopping: Int) {
        (memory.applied(to: 20, least: 8), memory.applied(to: 36, least: 12))
    }
    /// The read-ahead of long scans, which is enough to stream from any disk. Each table of a scan
    /// needs a buffer of this size plus one block, so a small machine relies on the kernel's
    /// read-ahead.
    let readaheadBytes: Int
    /// Maximum size of a file of RocksDB's info log and of its manifest.
    package var ownLogBytes: Int
    /// Maximum number of concurrent flushes and compactions.
    package var backgroundJobs: Int
    /// Maximum number of open tables; each needs a file descriptor.
    package var openFilesMax: Int
    /// By family: whether no reader can see a value any more, so that a compaction may drop it.
    /// RocksDB's threads call it and ignore existing views. A dropped value therefore has to be
    /// invisible to every reader, however old its view is.
    package var isGarbage: [ColumnFamily: @Sendable (UnsafeRawBufferPointer) -> Bool]

    /// The factor by which the node's memory limits are reduced.
    package let memory: MemoryScale
    /// nil if the store may fill its file system.
    package var quota: DirectoryQuota?
    package var failpoints = FailpointRegistry()
    /// The keys of the files; nil if they are plain.
    package var dataKeys: KeyRing?

    /// Memory of an open table outside the cache: its reader, properties and name.
    static let bytesPerOpenFile = 16 << 10
    /// Memory of a flush or compaction: input and output blocks, compression buffers and a filter.
    static let bytesPerJob = 16 << 20

    /// - Parameters:
    ///   - machine: connections get half of its file descriptors.
    ///   - diskBytes: the size of the file system that holds the data, or of the quota.
    package init(for machine: MachineResources, diskBytes: UInt64) {
        let (memoryBytes, scale) = (machine.memoryBytes, machine.memoryScale)
        memory = scale
        readaheadBytes = memoryBytes < 2 << 30 ? 0 : 1 << 20
        // A quarter of the memory. Another quarter is for connections, requests and memtables, and
        // the rest for the page cache, which contains the compressed blocks.
        cacheBytes = max(8 << 20, memoryBytes / 4)
        // 64 MiB is RocksDB's default. Compactions are multiples of this size and have to fit many
        // times on a small disk. From 16 GiB on, only the memory limits it.
        let diskBytes = Int(clamping: diskBytes)
        tableBytes = max(min(memoryBytes / 128, diskBytes / 256, 64 << 20), 1 << 20)
        // A memtable keeps every version of a key until it is flushed, and a scan visits all of
        // them. With 64 MiB and 20,000 keys that were overwritten repeatedly, a page of 1,000
        // entries cost four times as much as with 16 MiB (350 instead of 1,450 pages per second).
        // More memtables absorb the same bursts of large values.
        memtableBytes = min(tableBytes, 16 << 20)
        memtablesMax = max(3, min(3 * tableBytes / memtableBytes, 6))
        // RocksDB's default is 25 tables. A lower limit increases write amplification; a higher one
        // requires more free space for the output.
        compactionBytesMax = min(max(diskBytes / 16, 8 * tableBytes), 25 * tableBytes)
        // Enough for support cases, but a small part of a small disk. Four files are kept.
        ownLogBytes = min(max(diskBytes / 256, 64 << 10), 4 << 20)
        // One flush has to be able to run beside one compaction, because writes would otherwise
        // wait for compactions. On a small disk only one compaction runs, because the reserved
        // space is for one.
        backgroundJobs =
            diskBytes < 16 << 30 ? 2 : max(2, min(machine.cores, scale.applied(to: 8)))
        openFilesMax = min(
            Self.openFiles(under: machine.fileDescriptors),
            scale.applied(to: Self.openFilesRange.upperBound, least: Self.openFilesRange.lowerBound)
        )
        isGarbage = [:]
    }

    /// Size of the reserve on the disk (`DiskReserve`): the minimum for a start, and the flushes of
    /// the log that it replays.
    package var reserveBytes: UInt64 {
        DataDirectory.bytesToStart + UInt64(2 * memtableBytes)
    }

    /// The lower bound is enough for the inputs of a large compaction and concurrent reads.
    private static let openFilesRange = 64...8_192

    /// Half of the process's file descriptors.
    private static func openFiles(under limit: Int) -> Int {
        min(max(limit / 2, openFilesRange.lowerBound), openFilesRange.upperBound)
    }

    /// Maximum number of tables that the data and the log keep open under a limit of file
    /// descriptors. The limit has to allow them, because RocksDB does not survive a table that it
    /// cannot open.
    package static func storeOpenFiles(under limit: Int) -> Int {
        let data = openFiles(under: limit)
        return data + RocksLogOptions.openFiles(beside: data)
    }

    /// Maximum resident memory of this database. `storeMemoryBound` includes the log.
    package var memoryBound: Int {
        let memtables = memtableBytes * memtablesMax * ColumnFamily.allCases.count
        return cacheBytes + memtables
            + openFilesMax * Self.bytesPerOpenFile + backgroundJobs * Self.bytesPerJob
    }
}
