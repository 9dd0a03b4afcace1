/// The capacity that the operator has given to a data directory, and how much of it is used.
///
/// It adds up the sizes of all files. That takes long in a large store, so a sum is used again
/// until the next one costs only a small share of the time.
internal import Storage
private import Synchronization

package final class DirectoryQuota: Sendable {
    /// The age up to which a sum is used, in relation to the time that it took.
    private static let agePerTime = 20

    private let path: String
    private let capacityBytes: UInt64
    private let last = Mutex<(usedBytes: UInt64, until: ContinuousClock.Instant)?>(nil)

    package init(_ capacityBytes: UInt64, of directory: DataDirectory) {
        path = directory.path
        self.capacityBytes = capacityBytes
    }

    /// Blocks.
    func measure() throws(StorageError) -> DiskGuard.Quota {
        let usedBytes = try last.withLock { last throws(StorageError) in
            let start = ContinuousClock.now
            if let last, start < last.until { return last.usedBytes }
            let usedBytes = try DataDirectory.bytesUsed(in: path)
            last = (usedBytes, .now + (.now - start) * Self.agePerTime)
            return usedBytes
        }
        return DiskGuard.Quota(capacityBytes: capacityBytes, usedBytes: usedBytes)
    }
}
