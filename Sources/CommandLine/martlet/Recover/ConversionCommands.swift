/// `martlet encrypt` and `martlet decrypt`, which run a `StoreConversion`.
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import RocksStorage
internal import Runtime
internal import Sealing
internal import Settings
internal import Storage
internal import Subcommands
internal import Terminal

struct EncryptCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "encrypt",
        abstract: "Encrypt the data directory of a stopped node.",
        discussion: """
            Rewrites every file under a new data key, also if the store is encrypted
            already. After an interruption, run it again. A lost key is a lost store.

              (umask 077; set -C; openssl rand -hex 32 > store.key)
              martlet encrypt --data-dir n1 --encryption-key-file store.key
            """)

    @OptionGroup var options: ConversionOptions

    func run() throws { try options.convert(encrypts: true) }
}

struct DecryptCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "decrypt",
        abstract: "Decrypt the data directory of a stopped node.",
        discussion: """
            The node then starts without a key. After an interruption, run it again.

              martlet decrypt --data-dir n1 --encryption-key-file store.key
            """)

    @OptionGroup var options: ConversionOptions

    func run() throws { try options.convert(encrypts: false) }
}

struct ConversionOptions: ParsableArguments {
    @Option(help: ArgumentHelp("The data directory.", valueName: "dir"), completion: .directory)
    var dataDir: String

    @OptionGroup var key: EncryptionKeyOption

    @Flag(help: "Print the result as JSON.") var json = false

    func convert(encrypts: Bool) throws {
        let command = encrypts ? "martlet encrypt" : "martlet decrypt"
        let master = try key.read(for: dataDir)
        do {
            guard try resolvedPath(dataDir) != nil && DataDirectory.holdsStore(dataDir) else {
                throw Self.failure(
                    "no_data", "\(dataDir) holds no store",
                    "\(command) --data-dir DIR\(key.words)   # as martlet serve was given it",
                    .usage)
            }
            guard let master else { throw try missingKey(command) }
            if encrypts { try refuseOpenSecrets() }
            try becomeOwner()
            DataDirectory.keepNewFilesPrivate()
            let conversion = try StoreConversion(
                path: dataDir, encrypts: encrypts, master: master, now: .current)
            try run(conversion)
            printResult(conversion, keyID: encrypts ? master.current.id.hex : nil)
        } catch DataDirectoryError.full(let path, let reason) {
            throw noSpace("\(path): \(reason)")
        } catch let error as DataDirectoryError {
            throw try StartChecks(stopped: dataDir, key).failure(error, doing: "converted")
        } catch let error as StorageError {
            if FailureCause(error) == .full { throw noSpace(error.reason) }
            if FailureCause(error) == .damage {
                throw Self.failure(
                    "data_corrupt", "\(dataDir): \(error.reason)",
                    "start the node once, which removes the remains of a crash or explains the "
                        + "damage; a damaged copy in recovered/ can be moved away", .dataWrong)
            }
            let checks = try StartChecks(stopped: dataDir, key)
            throw CommandFailure(checks.startError(error), format: .text)
        }
    }

    private func run(_ conversion: StoreConversion) throws {
        let needed = Int(conversion.spaceNeeded)
        if case .success(let free) = freeSpace(dataDir), free.bytes < needed {
            throw noSpace(
                "\(dataDir) has \(ByteSize(bytes: free.bytes)) left, and its conversion needs "
                    + "\(ByteSize(bytes: needed)); nothing was changed")
        }
        var (line, done) = (ProgressLine(), 0)
        defer { line.clear() }
        let total = ByteSize(bytes: Int(conversion.byteCount))
        try conversion.run { byteCount in
            done += Int(byteCount)
            line.show("\(ByteSize(bytes: done)) of \(total)")
        }
    }

    /// Refuses the files with which a reader of the disk would get at the data all the same.
    private func refuseOpenSecrets() throws(CommandFailure) {
        do throws(StartError) {
            if let path = key.path { try SecretAccess.refuseExposed(path) }
        } catch {
            throw CommandFailure(error, format: .text)
        }
        let token = "\(dataDir)/\(DataDirectory.adminTokenName)"
        guard resolvedPath(token) != nil else { return }
        throw Self.failure(
            "secret_exposed", "\(token) has the secret of an admin, and would stay readable",
            "mv \(shellQuoted(token)) DIR   # on another disk; then repeat this command",
            .configuration)
    }

    private func becomeOwner() throws {
        guard let obstacle = StoreOwner(of: dataDir)?.become() else { return }
        throw Self.failure(
            "data_unwritable", "\(dataDir): \(obstacle)",
            "namei -l \(shellQuoted(dataDir))/*/CURRENT   # give the owner access", .notAllowed)
    }

    private func printResult(_ conversion: StoreConversion, keyID: String?) {
        for path in conversion.foreignPaths where keyID != nil {
            let fact = "\(TextTable.printable(path)) is no part of the store, and stays as it is"
            let advice = "move it to another disk if it has secrets"
            report(Diagnosis(.warning, "not_encrypted", fact, advice: advice), format: .text)
        }
        guard json else {
            let state = keyID.map { "encrypted under the key \($0); start it with" }
            let flag = SettingName.encryptionKeyFile.flag
            return printLine("\(dataDir) is \(state ?? "not encrypted; start it without") \(flag)")
        }
        var object = JSONObject()
        object.add("encrypted", keyID != nil)
        if let keyID { object.add("encryption_key_id", keyID) }
        object.add("rewritten_bytes", Int(conversion.byteCount))
        printLine(object.text)
    }

    private func missingKey(_ command: String) throws -> CommandFailure {
        // The error of an encrypted store names its key.
        _ = try DataDirectory(lookingAt: dataDir)
        return Self.failure(
            "encryption_key_missing", "\(command) needs a key file",
            "\(command) --data-dir \(shellQuoted(dataDir))"
                + EncryptionKeyOption.words(for: "FILE"), .configuration)
    }

    private func noSpace(_ fact: String) -> CommandFailure {
        let advice = "df -h \(shellQuoted(dataDir))   # make room there, then repeat this command"
        return Self.failure("disk_full", fact, advice, .disk)
    }

    private static func failure(
        _ code: String, _ fact: String, _ advice: String, _ status: ExitStatus
    ) -> CommandFailure {
        CommandFailure(Diagnosis(.error, code, fact, advice: advice), status)
    }
}
