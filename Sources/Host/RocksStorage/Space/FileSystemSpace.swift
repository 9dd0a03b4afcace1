/// The size and the free space of a file system.
private import Glibc
internal import Storage

package struct FileSystemSpace: Hashable, Sendable {
    /// Bytes that a process without privileges can write.
    package var free: UInt64
    package var capacity: UInt64
    /// Number of inodes that are free; nil if there is no limit, as on btrfs.
    package var freeFiles: UInt64?
    /// The part of it that the store may use, if that is limited.
    var quota: DiskGuard.Quota?

    package init(free: UInt64, capacity: UInt64, freeFiles: UInt64?) {
        self.free = free
        self.capacity = capacity
        self.freeFiles = freeFiles
    }
}

func fileSystemSpace(at path: String) throws(SystemFailure) -> FileSystemSpace {
    var status = statvfs()
    guard statvfs(path, &status) == 0 else { throw SystemFailure("statvfs", path) }
    let unit = UInt64(status.f_frsize)
    // Blocks that the file system reserves are neither used nor free, as in the percentage of `df`.
    // Counted as used, they would keep regions away from a disk that is half empty.
    let reserved = status.f_bfree - min(status.f_bfree, status.f_bavail)
    let usable = status.f_blocks - min(status.f_blocks, reserved)
    return FileSystemSpace(
        free: UInt64(status.f_bavail) * unit, capacity: UInt64(usable) * unit,
        freeFiles: status.f_files == 0 ? nil : UInt64(status.f_favail))
}
