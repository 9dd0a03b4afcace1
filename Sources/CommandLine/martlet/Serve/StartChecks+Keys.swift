/// The master keys of a node that starts.
internal import BackupFiles
internal import Base
internal import Sealing
internal import Settings
internal import Subcommands
private import Synchronization

extension StartChecks {
    /// The outcome of reading the key file. A pipe can be read only once.
    final class KnownKeys: Sendable {
        fileprivate let outcome = Mutex<Result<KeyRing?, StartError>?>(nil)
    }

    /// Returns nil without a key file.
    func masterKeys() throws(StartError) -> KeyRing? {
        let (file, folder) = (settings.encryptionKeyFile, settings.dataDirectory)
        func read() throws(StartError) -> KeyRing? {
            try EncryptionKeyOption.read(file, for: folder)
        }
        return try knownKeys.outcome.withLock { known in
            let outcome = known ?? Result(catching: read)
            known = outcome
            return outcome
        }.get()
    }

    /// Returns nil unless the check of the data has read a key file.
    func keyFile() -> Assessment? {
        guard let path = settings.encryptionKeyFile,
            case .success(let keys?)? = knownKeys.outcome.withLock({ $0 })
        else { return nil }
        do throws(StartError) { try SecretAccess.refuseExposed(path) } catch {
            return .failed(error)
        }
        return .fine("\(describeKeyFile(path)) begins with the key \(keys.current.id.hex)")
    }
}
