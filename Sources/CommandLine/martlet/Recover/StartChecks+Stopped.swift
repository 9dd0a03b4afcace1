/// The errors of a data directory, for the commands that work on a stopped store.
internal import CommandSupport
internal import RocksStorage
internal import Settings
internal import Subcommands

extension StartChecks {
    init(stopped dataDirectory: String, _ key: EncryptionKeyOption) throws {
        var flags: [SettingName: [String]] = [.dataDir: [dataDirectory]]
        flags[.encryptionKeyFile] = key.path.map { [$0] }
        let layers = try LayeredSettings(flags: flags, environment: [:], file: nil)
        self.init(layers: layers, settings: try ServeSettings(layers))
    }

    /// - Parameter work: what the command does to a store, such as "recovered".
    func failure(_ error: DataDirectoryError, doing work: String) -> CommandFailure {
        guard case .inUse(let path, let holder) = error else {
            return CommandFailure(startError(error), format: .text)
        }
        let pid = holder.map { "\($0.pid)" }
        return CommandFailure(
            Diagnosis(
                .error, "data_in_use",
                "\(path) is open in \(pid.map { "pid \($0)" } ?? "another process"), and a store "
                    + "is \(work) while it is stopped",
                advice: "kill -TERM \(pid ?? "PID")"), .tryAgain)
    }
}
