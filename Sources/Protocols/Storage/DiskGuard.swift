/// Decides which writes a store accepts when its disk fills up.
///
/// There are three thresholds. The lowest one reserves the space that the engine needs to flush and
/// compact all accepted data. The next one adds a reserve for deletes, which free space, even while
/// a compaction needs space. The highest one adds space for writes. A full store accepts writes
/// again only some way above the highest threshold, so that its state does not change with each
/// request. Between two checks of the disk, accepted writes are subtracted from the free space, so
/// checks can be rare while there is plenty.
///
/// Some file systems have a limited number of files (inodes), for which the same three thresholds
/// exist. Files are not subtracted, because thousands of writes become one file.
///
/// A `Quota` withholds part of the free space from writes. Deletes, flushes and compactions may
/// still use it, because a store at its limit needs them to get below it.

/// The space on the file system of the data, and the decision of `DiskGuard`.
package struct DiskSpace: Hashable, Sendable {
    package var freeBytes: UInt64
    package var capacityBytes: UInt64
    /// Free bytes that a write requires.
    package var neededBytes: UInt64
    /// Number of free inodes; nil if there is no limit.
    package var freeFiles: UInt64?
    /// Number of free inodes that a write requires.
    package var neededFiles: UInt64
    /// Whether writes are refused. Reads and deletes continue.
    package var isFull: Bool

    /// Whether inodes are missing, and not bytes.
    package var lacksFiles: Bool { freeFiles.map { $0 < neededFiles } ?? false }
}

/// Why a batch was refused.
package struct SpaceShortage: Hashable, Sendable {
    /// The raw values are sent between stores.
    package enum Unit: UInt64, Hashable, Sendable {
        case bytes
        /// Inodes.
        case files
        /// Voters with enough space.
        case stores
    }

    package var unit: Unit
    package var free: UInt64
    /// The threshold plus the needs of the batch.
    package var needed: UInt64
    /// Whether deletes are refused too.
    package var refusesDeletes: Bool

    package init(_ unit: Unit = .bytes, free: UInt64, needed: UInt64, refusesDeletes: Bool) {
        self.unit = unit
        self.free = free
        self.needed = needed
        self.refusesDeletes = refusesDeletes
    }
}

package struct DiskGuard: Hashable, Sendable {
    /// The space that an engine needs for its own writes.
    package struct Needs: Hashable, Sendable {
        /// The size of all data in memory, which has to be flushed.
        package var flushBytes: UInt64
        /// The output of the largest compaction, whose input is deleted only after it ends.
        package var compactionBytes: UInt64
        /// The size of a memtable.
        package var memtableBytes: UInt64

        package init(flushBytes: UInt64, compactionBytes: UInt64, memtableBytes: UInt64) {
            self.flushBytes = flushBytes
            self.compactionBytes = compactionBytes
            self.memtableBytes = memtableBytes
        }

        /// The needs of two engines on one disk, which may write at the same time.
        package static func + (a: Needs, b: Needs) -> Needs {
            Needs(
                flushBytes: a.flushBytes + b.flushBytes,
                compactionBytes: a.compactionBytes + b.compactionBytes,
                memtableBytes: a.memtableBytes + b.memtableBytes)
        }
    }

    /// The part of a disk that the operator has given to a store.
    package struct Quota: Hashable, Sendable {
        package var capacityBytes: UInt64
        package var usedBytes: UInt64

        package init(capacityBytes: UInt64, usedBytes: UInt64) {
            self.capacityBytes = capacityBytes
            self.usedBytes = usedBytes
        }
    }

    /// Percentage of the capacity that writes leave free, for other data that grows on a large
    /// disk.
    private static let floorPercent: UInt64 = 5
    /// Additional percentage that has to be free before a full store accepts writes again.
    private static let resumePercent: UInt64 = 3
    private static let resumeBytesMin: UInt64 = 2 << 20
    private static let plentyBytes: UInt64 = 1 << 30
    /// Maximum space for the engine's manifest and info log and for the file system itself, which
    /// get one sixteenth of the capacity.
    private static let spareBytesMax: UInt64 = 4 << 20
    /// Number of memtables of deletes that fit above the engine's needs: the log and the table of
    /// one, and the same for the next.
    private static let memtablesOfDeletes: UInt64 = 4
    /// A stored byte is written five times before anything is freed: to the write-ahead log, to the
    /// Raft log, to a table, and once more by a compaction of each database.
    private static let bytesPerStoredByte: UInt64 = 5
    /// A deleted key is written to the same places, but its compaction frees space.
    private static let bytesPerDeletedByte: UInt64 = 4
    /// Number of files that a flush of both databases creates, including new logs and manifests,
    /// and the same number for the next flush.
    package static let filesToFlush: UInt64 = 32
    /// Number of files that compactions create before their input is deleted: one for each of up to
    /// 25 input tables, and a few for another compaction.
    private static let filesToCompact: UInt64 = 32
    /// Number of files that writes and other programs may create between two checks.
    private static let filesBetweenLooks: UInt64 = 64
    /// Additional number of files that have to be free before a full store accepts writes again.
    private static let filesToResume: UInt64 = 32

    package private(set) var isFull = false
    private var freeBytes: UInt64 = 0
    private var capacityBytes: UInt64 = 0
    private var freeFiles: UInt64?
    /// The part of `freeBytes` that lies beyond the quota.
    private var withheldBytes: UInt64 = 0
    /// The size of entries from a leader that do not fit. History without it: (1) most followers
    /// drop a large entry, (2) none counts as full, (3) all later writes wait without a reason.
    package var awaitedBytes = 0
    /// Free bytes below which no manual flush starts.
    package private(set) var flushFloor: UInt64 = 0
    /// Free bytes below which deletes are refused.
    package private(set) var deleteFloor: UInt64 = 0
    /// Free bytes that the engine and the deletes need beside further writes.
    private var engineFloor: UInt64 = 0

    /// Free bytes below which writes are refused.
    package var writeFloor: UInt64 {
        max(withheldBytes + capacityBytes / 100 * Self.floorPercent, engineFloor)
    }

    /// The size of the batches that this copy has accepted.
    package private(set) var admittedBytes = 0

    package init() {}

    package var space: DiskSpace {
        DiskSpace(
            freeBytes: withinQuota(freeBytes), capacityBytes: capacityBytes,
            neededBytes: withinQuota(isFull ? resumeMark : writeFloor), freeFiles: freeFiles,
            neededFiles: filesMark, isFull: isFull)
    }

    private func withinQuota(_ byteCount: UInt64) -> UInt64 {
        byteCount - min(byteCount, withheldBytes)
    }

    /// Whether there is so much space that it will not be used up within half a second.
    package var hasPlenty: Bool {
        freeBytes >= writeFloor + Self.plentyBytes && has(files: Self.filesPlenty)
    }

    /// Whether the disk is full or nearly full, so that deletes have to be recorded for `reclaim`.
    package var isTight: Bool {
        withinQuota(freeBytes) < 2 * withinQuota(resumeMark) || !has(files: 2 * filesMark)
    }

    /// Whether there is enough space to reserve `byteCount` bytes and the files of a flush.
    package func maySetAside(_ byteCount: UInt64) -> Bool {
        !isFull && freeBytes >= resumeMark + byteCount
            && has(files: filesMark + Self.filesToResume + Self.filesToFlush)
    }

    /// Whether there is enough space for a flush. RocksDB does not survive a flush without it.
    package var mayFlush: Bool { freeBytes >= flushFloor && has(files: Self.filesToFlush) }

    /// Whether there is enough space for a compaction that writes `byteCount` bytes before its
    /// input is deleted.
    package func mayCompact(_ byteCount: UInt64) -> Bool {
        freeBytes >= flushFloor + byteCount && has(files: Self.filesToDelete)
    }

    /// Whether there is enough space for `byteCount` bytes that stay, such as a snapshot.
    package func mayStore(_ byteCount: UInt64) -> Bool {
        byteCount <= withinQuota(freeBytes) && mayCompact(byteCount)
    }

    /// Free bytes from which on a full store accepts writes again.
    package var resumeMark: UInt64 {
        writeFloor + max(capacityBytes / 100 * Self.resumePercent, Self.resumeBytesMin)
    }

    /// Number of free inodes below which deletes are refused.
    private static let filesToDelete = filesToFlush + filesToCompact
    /// Number of free inodes below which writes are refused.
    private static let filesToWrite = filesToDelete + filesBetweenLooks
    private static let filesPlenty: UInt64 = 100 * filesToWrite

    private var filesMark: UInt64 { Self.filesToWrite + (isFull ? Self.filesToResume : 0) }

    private func has(files: UInt64) -> Bool { freeFiles.map { $0 >= files } ?? true }

    /// Updates the state after a full check of the disk.
    /// - Parameter freeFiles: nil if there is no limit.
    package mutating func observe(
        freeBytes: UInt64, capacityBytes: UInt64, freeFiles: UInt64?, needs: Needs,
        quota: Quota? = nil
    ) {
        observe(freeBytes: freeBytes, freeFiles: freeFiles, quota: quota)
        self.capacityBytes = min(capacityBytes, quota?.capacityBytes ?? .max)
        flushFloor = min(Self.spareBytesMax, capacityBytes / 16) + needs.flushBytes
        deleteFloor = flushFloor + needs.compactionBytes
        // The compaction counts twice: while one runs, its output occupies space, and deletes still
        // need space for the next one.
        engineFloor =
            deleteFloor + needs.compactionBytes + Self.memtablesOfDeletes * needs.memtableBytes
        isFull = freeBytes < (isFull ? resumeMark : writeFloor) || !has(files: filesMark)
        if fitsReplicated(awaitedBytes) { awaitedBytes = 0 }
        if awaitedBytes > 0 { isFull = true }
    }

    /// Updates the free space only; the needs have not changed much since the last full check.
    package mutating func observe(freeBytes: UInt64, freeFiles: UInt64?, quota: Quota? = nil) {
        self.freeBytes = freeBytes
        self.freeFiles = freeFiles
        let allowed = quota.map { $0.capacityBytes - min($0.capacityBytes, $0.usedBytes) }
        withheldBytes = freeBytes - min(freeBytes, allowed ?? .max)
    }

    /// Accepts a batch and subtracts its needs, or returns the missing space.
    /// - Parameter byteCount: the size of the batch in the log.
    package mutating func admit(_ byteCount: Int, storesNothing: Bool) -> SpaceShortage? {
        let filesNeeded = storesNothing ? Self.filesToDelete : filesMark
        if let freeFiles, freeFiles < filesNeeded {
            return SpaceShortage(
                .files, free: freeFiles, needed: filesNeeded, refusesDeletes: storesNothing)
        }
        let factor = storesNothing ? Self.bytesPerDeletedByte : Self.bytesPerStoredByte
        let mark = storesNothing ? deleteFloor : isFull ? resumeMark : writeFloor
        let needed = mark + factor * UInt64(byteCount)
        guard freeBytes >= needed else {
            let withheld = storesNothing ? 0 : min(withheldBytes, freeBytes)
            return SpaceShortage(
                free: freeBytes - withheld, needed: needed - withheld,
                refusesDeletes: storesNothing)
        }
        freeBytes -= factor * UInt64(byteCount)
        admittedBytes += byteCount
        return nil
    }

    /// Accepts entries that another store has proposed as long as all accepted data can be flushed
    /// and compacted, and the quota is not exceeded, because they may contain deletes.
    package mutating func admitReplicated(_ byteCount: Int) -> Bool {
        guard fitsReplicated(byteCount) else { return false }
        charge(byteCount)
        admittedBytes += byteCount
        return true
    }

    /// The copies that exist only for a while may exceed the quota.
    private func fitsReplicated(_ byteCount: Int) -> Bool {
        let size = UInt64(byteCount)
        return freeBytes >= max(deleteFloor + Self.bytesPerStoredByte * size, withheldBytes + size)
            && has(files: Self.filesToDelete)
    }

    /// Subtracts the needs of batches that were accepted earlier but were not on the disk at the
    /// last check.
    package mutating func charge(_ byteCount: Int) {
        freeBytes -= min(freeBytes, Self.bytesPerStoredByte * UInt64(byteCount))
    }
}
