/// The free space of a simulated disk. As in production, `DiskGuard` decides which writes are
/// allowed.
internal import Base
internal import Storage

struct SimSpace {
    /// Half of it is plenty (`DiskGuard.hasPlenty`).
    private static let capacityBytes: UInt64 = 4 << 30
    private static let freeBytesOfEmpty = capacityBytes / 2
    private static let needs = DiskGuard.Needs(
        flushBytes: 8 << 20, compactionBytes: 64 << 20, memtableBytes: 16 << 20)

    private var disk = DiskGuard()
    private var freeBytes = Self.freeBytesOfEmpty
    /// True while other files fill the disk.
    private(set) var isFilled = false

    /// Measures the free space, as a node's disk monitor does.
    mutating func look() -> DiskGuard {
        disk.observe(
            freeBytes: freeBytes, capacityBytes: Self.capacityBytes, freeFiles: nil,
            needs: Self.needs)
        return disk
    }

    /// Leaves a little more or less than one of the marks of `DiskGuard`, so that a few writes or
    /// a compaction cross it.
    mutating func fill(_ generator: inout SeededGenerator) {
        _ = look()
        let marks = [0, disk.deleteFloor, disk.writeFloor, disk.resumeMark]
        freeBytes = marks[Int(generator.next() % 4)] + generator.next() % 4_096
        isFilled = true
    }

    /// Leaves room for deletes, and for nothing that stores a value.
    mutating func fillForDeletes() {
        _ = look()
        freeBytes = (disk.deleteFloor + disk.writeFloor) / 2
        isFilled = true
    }

    mutating func empty() {
        freeBytes = Self.freeBytesOfEmpty
        isFilled = false
    }

    /// Allocates space. Returns false if the disk is full.
    mutating func take(_ byteCount: Int) -> Bool {
        guard freeBytes >= UInt64(byteCount) else { return false }
        freeBytes -= UInt64(byteCount)
        return true
    }

    mutating func give(_ byteCount: Int) { freeBytes += UInt64(byteCount) }

    /// Resets the disk monitor after a crash.
    mutating func forget() { disk = DiskGuard() }
}
