/// The cause of a store's failure as an operator has to treat it, at a start or later.
///
/// RocksDB reports the error of a system call only as text, and under several of its codes.
/// History: a file that belonged to root was called corrupt, with the advice to give up the data.
package import Storage

package enum FailureCause: Hashable, Sendable {
    case full, denied, descriptors, device, damage, lostEntries

    package init(_ error: StorageError) {
        func says(_ texts: String...) -> Bool {
            texts.contains { error.reason.contains(": " + $0) }
        }
        switch error {
        case .full: self = .full
        case .truncated: self = .lostEntries
        case _ where says("Disk quota exceeded", "No space left on device"): self = .full
        case _ where says("Permission denied", "Operation not permitted", "Read-only file system"):
            self = .denied
        case _ where says("Too many open files"): self = .descriptors
        case _ where says("Input/output error", "Stale file handle"): self = .device
        case .corrupt: self = .damage
        case .failed, .unreadable: self = .device
        }
    }

    var fact: String {
        switch self {
        case .full: "a write has found no space on the disk"
        case .denied: "the system denies access to a file of this store"
        case .descriptors: "no further file can be opened"
        case .device: "a read or write failed and the contents of the disk are unknown"
        case .damage: "a file of this store is damaged or missing"
        case .lostEntries: "this store has lost acknowledged entries"
        }
    }

    package var advice: String {
        switch self {
        case .full: "df -h; df -i   # free space, then start the node again"
        case .denied: "correct the owner, mode or mount of that file, then start the node again"
        case .descriptors: "ulimit -n; sysctl fs.file-nr   # raise the limit, then start again"
        case .device: "dmesg | tail   # repair the disk, then start the node again"
        case .damage, .lostEntries: "follow the last message of this node"
        }
    }
}
