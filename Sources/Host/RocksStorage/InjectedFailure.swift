/// Converts the faults of failpoints to errors of the store.
package import Failpoints
package import Injection
package import Storage

extension FailpointRegistry {
    /// Throws the error that is set for this failpoint.
    package func check(_ point: Failpoint) throws(StorageError) {
        guard let fault = reached(point) else { return }
        let reason = "the failpoint \(point.name) is set to \(fault.rawValue)"
        throw switch fault {
        case .diskFull: .full(reason)
        case .corrupt: .corrupt(reason)
        case .unreadable: .unreadable(reason)
        default: .failed(reason)
        }
    }
}

extension DataDirectoryError {
    static func injected(_ point: Failpoint, _ path: String) -> DataDirectoryError {
        .failed(path: path, reason: "the failpoint \(point.name) is set to io_error")
    }
}
