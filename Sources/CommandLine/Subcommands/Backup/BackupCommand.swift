/// `martlet backup` and `martlet verify`.
internal import API
internal import ArgumentParser
internal import BackupFiles
internal import Base
internal import CommandSupport
internal import Glibc
internal import HTTPCore
internal import Replication
internal import Settings
internal import Terminal

/// The options with which a backup or an archive lacks some protection of its cluster.
struct SavedProtection: ParsableArguments {
    @Flag(help: "Leave out the digests and rules of the tokens.") var withoutTokens = false
    @Flag(help: "Save the digests and rules of the tokens, which is the default.")
    var withTokens = false
    @Flag(help: "Write without encryption, even if the cluster is encrypted.") var plain = false

    func validate() throws {
        if withTokens, withoutTokens {
            throw ValidationError("Give --with-tokens or --without-tokens, and not both.")
        }
    }

    var parameter: String { withTokens || withoutTokens ? "with_tokens=\(withTokens)" : "" }
}

struct BackupKeyOption: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "The keys of an encrypted backup, in the form of a store's key file. "
                + "[MARTLET_ENCRYPTION_KEY_FILE, else the node's in MARTLET_CONFIG]",
            valueName: "file"), completion: .file())
    var encryptionKeyFile: String?

    static let flag = SettingName.encryptionKeyFile.flag

    var isGiven: Bool { encryptionKeyFile != nil }

    func open() -> BackupKey {
        let variable = environmentVariables()[SettingName.encryptionKeyFile.variable]
        return BackupKey(encryptionKeyFile ?? variable)
    }
}

struct BackupCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "backup",
        abstract: "Save all keys to a file, the versioned ones at one version.",
        discussion: """
            Writes go on meanwhile. If a node fails, the backup continues with the next --url.

              martlet backup monday.ndjson
              martlet backup tuesday.ndjson --since monday.ndjson
              martlet backup monday.sealed --encryption-key-file store.key
              set -o pipefail; martlet backup | zstd > monday.ndjson.zst
            """)

    @Argument(
        help: "The file, which gets its name when it is complete. [standard output]",
        completion: .file())
    var file = "-"

    @Option(
        help: ArgumentHelp(
            "Leave out the values that an earlier backup has: give its file, or its version.",
            valueName: "file"), completion: .file())
    var since: String?

    @Option(help: ArgumentHelp("Only this key space: kv or raw.", valueName: "space"))
    var space: String?
    @Option(help: ArgumentHelp("Only keys that begin with this text.", valueName: "prefix"))
    var prefix: String?
    @Option(help: ArgumentHelp("Begin with this key, or the next one.", valueName: "key"))
    var start: String?
    @Option(help: ArgumentHelp("End before this key.", valueName: "key")) var end: String?
    @Flag(
        help: "Compress the backup. If the node has a key in MARTLET_CONFIG, encrypt it with that.")
    var packed = false
    @OptionGroup var key: BackupKeyOption
    @OptionGroup var protection: SavedProtection
    @OptionGroup var moment: AnyMoment
    @OptionGroup var form: TextForm
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        if prefix != nil, start != nil || end != nil {
            throw ValidationError("Give --prefix, or --start and --end, and not both.")
        }
        if let space, space != "kv", space != "raw" {
            throw ValidationError("--space is kv or raw.")
        }
        if file == "-", StandardStream.isInteractive(STDOUT_FILENO) {
            throw ValidationError("Name a file, or redirect the output.")
        }
    }

    func run() async throws {
        try refuseIgnored(["--plain": protection.plain && key.isGiven], "beside a key file")
        let (server, keys) = (try connection.connect(to: .versioned), key.open())
        var base: (file: BackupFile, header: BackupHeader)?
        if let since, UInt64(since) == nil || access(since, F_OK) == 0 {
            let earlier = try BackupFile(since, key: keys)
            base = (earlier, try earlier.beginning().header)
            if file != "-", let path = resolvedPath(file), path == resolvedPath(since) {
                throw ValidationError("The backup would replace the file that it needs.")
            }
        }
        let query = try await [
            form.parameter("prefix", prefix), form.parameter("start", start),
            form.parameter("end", end), moment.parameter(at: server),
            space.map { "space=\($0)" } ?? "", protection.parameter,
            (base?.header.versionText ?? since).map { "since=\($0)" } ?? "",
        ]
        try form.refuseVariable(in: prefix)
        let output = try BackupOutput(file)
        defer { output.discard() }
        let configuration = try await readCluster(at: server, keys)
        var sink: any BackupSink = output
        if packed || key.isGiven {
            sink = try PackingSink(sink, key: protection.plain ? nil : keys)
        }
        sink = ConfiguringSink(sink, adding: configuration)
        var download = Download(server: server, query: query, base: base, output: sink)
        let saved = try await download.run()
        try output.complete()
        guard StandardStream.isInteractive(STDERR_FILENO), let header = saved.header else { return }
        writeAll(Bytes((header.summary(saved) + "\n").utf8), to: STDERR_FILENO)
    }

    /// Reads the configuration, and refuses a packed backup that would lack the store's encryption.
    private func readCluster(
        at server: NodeClient, _ keys: BackupKey
    ) async throws(CommandFailure) -> SavedConfiguration {
        let lacksKey = packed && !protection.plain ? try keys.path() == nil : false
        var outage = Outage(of: .transfer, at: server)
        while true {
            do throws(CommandFailure) {
                if lacksKey { try await server.requirePlainStore(keyOption: BackupKeyOption.flag) }
                return try await SavedConfiguration(of: server)
            } catch {
                try await outage.wait(after: error)
            }
        }
    }
}

struct VerifyCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "verify",
        abstract: "Check that backups are complete, undamaged and in order; needs no node.",
        discussion: """
              martlet verify monday.ndjson tuesday.ndjson
              zstd -dc monday.ndjson.zst | martlet verify -
            """)

    @Argument(
        help: ArgumentHelp(
            "A backup, and the incremental ones that follow it. - is standard input.",
            valueName: "file"), completion: .file())
    var files: [String]
    @OptionGroup var key: BackupKeyOption

    func run() throws {
        var earlier: (file: BackupFile, header: BackupHeader)?
        for file in try BackupFile.all(files, key: key.open()) {
            let (header, progress) = try file.verify()
            if let earlier { try file.check(header, follows: earlier) }
            printLine("\(file.name): \(header.summary(progress))")
            earlier = (file, header)
        }
    }
}

extension BackupHeader {
    fileprivate func summary(_ progress: BackupReader.Progress) -> String {
        let kind = sinceText.map { "incremental backup since \($0)" } ?? "full backup"
        return "\(kind) at version \(versionText) (\(timeText)), \(counted(progress.entryCount)), "
            + "\(ByteSize(bytes: progress.byteCount))"
    }
}
