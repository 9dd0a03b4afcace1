/// The free space of the engine's disk, checked on request, and the space that compactions can
/// recover (`ReclaimSchedule`).
///
/// RocksDB does not survive a full disk: in Debian's build, whose assertions are enabled, a file
/// that could not be written aborts the process at its next use. Therefore no operation starts here
/// without enough space. `DiskGuard` stops writes in time, before they enter the log.
internal import Base
package import Storage
private import Synchronization

package final class SpaceGate: Sendable {
    private struct State: Sendable {
        var disk = DiskGuard()
        var failedLooks: UInt64 = 0
        var reclaim = ReclaimSchedule()
    }

    private let origin = ContinuousClock.now
    private let measure: @Sendable () throws(StorageError) -> FileSystemSpace
    /// Event loops lock this state, so no call to the file system or to RocksDB is allowed while it
    /// is locked.
    private let state = Mutex(State())

    package init(_ measure: @escaping @Sendable () throws(StorageError) -> FileSystemSpace) {
        self.measure = measure
    }

    convenience init(path: String, quota: DirectoryQuota?) {
        self.init { () throws(StorageError) in
            var space: FileSystemSpace
            do throws(SystemFailure) {
                space = try fileSystemSpace(at: path)
            } catch {
                throw .unreadable("statvfs \(path): \(error.reason)")
            }
            space.quota = try quota?.measure()
            return space
        }
    }

    /// Number of failed queries of the free space since the start.
    var failedLooks: UInt64 { state.withLock { $0.failedLooks } }

    package func look(needs: () -> DiskGuard.Needs) throws(StorageError) -> DiskGuard {
        let space = try lookAtSpace()
        let needs = needs()
        return state.withLock { state in
            state.disk.observe(
                freeBytes: space.free, capacityBytes: space.capacity, freeFiles: space.freeFiles,
                needs: needs, quota: space.quota)
            return state.disk
        }
    }

    /// Queries the free space. This can block if the file system does not respond.
    private func lookAtSpace() throws(StorageError) -> FileSystemSpace {
        do throws(StorageError) {
            return try measure()
        } catch {
            state.withLock { $0.failedLooks += 1 }
            throw error
        }
    }

    /// Records the deletions of a batch; their ranges only while space is scarce.
    package func note(_ batch: WriteBatch) {
        let now = now
        state.withLock { state in
            state.reclaim.noteDeletion(by: batch, at: now)
            if state.disk.isTight { state.reclaim.noteDeletes(of: batch) }
        }
    }

    func startFlushOfDeletions() -> Bool { state.withLock { $0.reclaim.startFlush(at: now) } }

    /// A write was refused before it entered a log.
    func noteRefusal(awaitedBytes: Int) {
        state.withLock { state in
            state.reclaim.noteRefusal()
            if awaitedBytes > 0 { state.disk.awaitedBytes = awaitedBytes }
        }
    }

    /// Whether a compaction that writes `byteCount` bytes may start; false if the disk does not
    /// respond.
    func hasRoom(for byteCount: UInt64) -> Bool { check { $0.mayCompact(byteCount) } }

    /// The same for bytes that stay, and so count against the quota.
    func mayStore(_ byteCount: UInt64) -> Bool { check { $0.mayStore(byteCount) } }

    private func check(_ fits: (DiskGuard) -> Bool) -> Bool {
        do throws(StorageError) {
            let space = try lookAtSpace()
            let disk = state.withLock { state in
                state.disk.observe(
                    freeBytes: space.free, freeFiles: space.freeFiles, quota: space.quota)
                return state.disk
            }
            return fits(disk)
        } catch {
            return false
        }
    }

    /// The range to compact, if the store is full or has refused a write.
    func startReclaiming() -> KeyRange? {
        state.withLock { state in
            guard state.disk.mayFlush else { return nil }
            return state.reclaim.start(at: now, isFull: state.disk.isFull)
        }
    }

    func reclaimed(_ range: KeyRange, in duration: Duration) {
        state.withLock { $0.reclaim.succeeded(range, at: now, after: duration) }
    }

    func couldNotReclaim(_ range: KeyRange, in duration: Duration) {
        state.withLock { $0.reclaim.failed(range, at: now, after: duration) }
    }

    private var now: Instant { .origin + (.now - origin) }
}
