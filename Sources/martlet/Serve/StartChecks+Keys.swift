/// The master keys of a node that starts.
internal import ClientCommands
internal import Sealing
internal import Settings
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
}
