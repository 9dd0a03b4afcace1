/// Why a data directory cannot be used, with all facts for the error message.
package import Base

package enum DataDirectoryError: Error, Hashable, Sendable {
    /// The process that holds the lock, as described in the lock file.
    package struct Holder: Hashable, Sendable {
        package var pid: Int32
        package var since: WallTime
        package var command: String

        package init(pid: Int32, since: WallTime, command: String) {
            self.pid = pid
            self.since = since
            self.command = command
        }
    }

    /// `data_in_use`
    case inUse(path: String, holder: Holder?)
    /// `data_newer_format`: a later release wrote it.
    case newerFormat(path: String, found: UInt64, supported: UInt64)
    /// `data_newer_format` too: a later release has added a feature to a known format.
    case newerFeature(path: String, name: String)
    /// `data_older_format`: a version before the first release wrote it.
    case olderFormat(path: String, found: UInt64, supported: UInt64)
    /// `data_corrupt`
    case corrupt(path: String, detail: String)
    /// `data_belongs_to_other`: the folder contains other files; `found` is one of them.
    case belongsToOther(path: String, found: String)
    /// `data_not_a_directory`
    case notDirectory(path: String)
    /// `data_unwritable`: the operating system denies access.
    case unwritable(path: String, reason: String)
    /// `data_recovering`: a crash has interrupted its recovery.
    case recovering(path: String)
    /// The master keys, or their absence, do not suit the directory.
    case keyMismatch(path: String, KeyMismatch)
    /// `data_disk_full`
    case full(path: String, reason: String)
    /// `data_failed`: the disk or the file system failed.
    case failed(path: String, reason: String)

    /// The stable error code, shown as `error[code]` and in the log.
    package var code: String {
        switch self {
        case .inUse: "data_in_use"
        case .newerFormat, .newerFeature: "data_newer_format"
        case .olderFormat: "data_older_format"
        case .corrupt: "data_corrupt"
        case .belongsToOther: "data_belongs_to_other"
        case .notDirectory: "data_not_a_directory"
        case .unwritable: "data_unwritable"
        case .recovering: "data_recovering"
        case .keyMismatch(_, let mismatch): mismatch.code
        case .full: "data_disk_full"
        case .failed: "data_failed"
        }
    }

    init(_ failure: SystemFailure) {
        let reason = "\(failure.operation): \(failure.reason)"
        if failure.isDenial {
            self = .unwritable(path: failure.path, reason: reason)
        } else if failure.isFull {
            self = .full(path: failure.path, reason: reason)
        } else {
            self = .failed(path: failure.path, reason: reason)
        }
    }
}
