/// The master keys of a node that starts.
internal import BackupFiles
internal import Base
internal import Glibc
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

    /// Returns nil unless the check of the data has read a key file. The file's group may have
    /// access, because systemd and Kubernetes pass secrets in that way.
    func keyFile() -> Assessment? {
        guard let path = settings.encryptionKeyFile,
            case .success(let keys?)? = knownKeys.outcome.withLock({ $0 })
        else { return nil }
        let fact = "\(describeKeyFile(path)) begins with the key \(keys.current.id.hex)"
        var status = stat()
        guard stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG,
            status.st_mode & (S_IROTH | S_IWOTH) != 0
        else { return .fine(fact) }
        return .warning(
            Diagnosis(
                .warning, "encryption_key_exposed",
                "\(fact), and its mode gives access to every user",
                advice: "chmod o= \(shellQuoted(path))   # the node's user still has to read it"))
    }
}
