/// Reserves bytes and files in the data directory, for the case that another program fills the
/// disk.
///
/// `DiskGuard` stops writes long before the disk is full, but it cannot stop other programs.
/// RocksDB does not survive a failed write of a file. This affects flushes, and also starts, which
/// create new logs and manifests and may flush replayed data. Therefore files of zeros occupy
/// blocks and inodes. They are deleted when a flush no longer fits or when a start finds no space,
/// and created again when there is plenty.
///
/// While there is not plenty, each write of the log first checks the free space: between two
/// periodic checks another program can fill the disk, and writes make RocksDB create new files.
///
/// A flush that finds no space waits until the reserve is freed (PatientFiles.cpp). If another
/// program takes the freed reserve too and keeps it, the node still stops.
internal import Base
private import Glibc
package import Storage
private import Synchronization

package final class DiskReserve: Sendable {
    package struct Held: Hashable, Sendable {
        package var bytes: UInt64 = 0
        package var files: UInt64 = 0
    }

    static let name = "reserve"

    private struct State: Sendable {
        /// The number of existing files, up to `DiskGuard.filesToFlush`. A crash while they were
        /// created or deleted can leave fewer. They are then completed or deleted.
        var files: UInt64
        /// The reserve was freed, and this was not reported yet.
        var isNews = false
    }

    private let folder: String
    private let state: Mutex<State>
    /// Free bytes below which a write frees the reserve; 0 while there is plenty.
    private let floor = Atomic<UInt64>(0)

    init(in directory: String) {
        folder = directory + "/" + Self.name
        state = Mutex(State(files: Self.held(in: directory).files))
    }

    /// Updates the threshold for writes after a check of the disk.
    package func expect(_ disk: DiskGuard) {
        floor.store(disk.hasPlenty ? 0 : disk.flushFloor, ordering: .relaxed)
    }

    /// Frees the reserve if a flush no longer fits.
    package func lookBeforeWriting() {
        let floor = floor.load(ordering: .relaxed)
        guard floor > 0 else { return }
        do {
            let space = try fileSystemSpace(at: folder)
            if space.free < floor || (space.freeFiles ?? .max) < DiskGuard.filesToFlush {
                try giveBack()
            }
        } catch {
            // Nothing was written yet, so the store can continue. The periodic check repeats this
            // attempt and reports a failure. If there is no reserve, there is nothing to free.
            return
        }
    }

    /// Whether the reserve was freed since the last call.
    package func wasGivenBack() -> Bool {
        state.withLock { state in
            defer { state.isNews = false }
            return state.isNews
        }
    }

    /// The size of the reserve in a directory, which may not exist. Unreadable files count as zero.
    package static func held(in directory: String) -> Held {
        var held = Held()
        for number in 0..<DiskGuard.filesToFlush {
            var status = stat()
            guard stat(file(number, in: directory + "/" + name), &status) == 0 else { continue }
            // stat(2) counts in units of 512 bytes on every file system.
            held.bytes += UInt64(clamping: status.st_blocks) * 512
            held.files += 1
        }
        return held
    }

    package func giveBack() throws(StorageError) {
        try state.withLock { state throws(StorageError) in
            guard state.files > 0 else { return }
            // If some files cannot be deleted, the reserve counts as incomplete: it can be freed or
            // completed later.
            state.files = 1
            try removeFiles()
            state = State(files: 0, isNews: true)
        }
    }

    /// Creates the reserve.
    /// - Parameter mayTake: whether there is space for these bytes and for the files of a flush. If
    ///   not, or if the system refuses, there is no reserve.
    package func make(_ byteCount: UInt64, if mayTake: Bool) throws(StorageError) {
        try state.withLock { state throws(StorageError) in
            guard state.files < DiskGuard.filesToFlush, mayTake else { return }
            do throws(SystemFailure) {
                try SystemFiles.makeFolders(folder)
                for number in 0..<DiskGuard.filesToFlush {
                    try allocate(
                        Self.file(number, in: folder), byteCount / DiskGuard.filesToFlush)
                }
                state.files = DiskGuard.filesToFlush
            } catch {
                // The files count as existing until they are deleted, so that they can be freed
                // later.
                state.files = 1
                try removeFiles()
                state.files = 0
                throw .unreadable("\(error.operation) \(error.path): \(error.reason)")
            }
        }
    }

    private static func file(_ number: UInt64, in folder: String) -> String {
        "\(folder)/\(number)"
    }

    private func allocate(_ path: String, _ byteCount: UInt64) throws(SystemFailure) {
        let descriptor = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw SystemFailure("create", path) }
        defer { close(descriptor) }
        // posix_fallocate returns the error and does not set errno.
        errno = posix_fallocate(descriptor, 0, off_t(byteCount))
        guard errno == 0 else { throw SystemFailure("allocate", path) }
    }

    /// Deletes all files, and continues after a failure.
    private func removeFiles() throws(StorageError) {
        var failure: SystemFailure?
        for number in 0..<DiskGuard.filesToFlush {
            let path = Self.file(number, in: folder)
            guard unlink(path) == 0 || errno == ENOENT else {
                failure = SystemFailure("remove", path)
                continue
            }
        }
        if let failure {
            throw .unreadable("\(failure.operation) \(failure.path): \(failure.reason)")
        }
    }
}
