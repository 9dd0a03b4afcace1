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

struct BackupCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "backup",
        abstract: "Save all keys to a file, the versioned ones at one version.",
        discussion: """
            Writes go on meanwhile. If a node fails, the backup continues with the next --url.

              martlet backup monday.ndjson
              martlet backup tuesday.ndjson --since monday.ndjson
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
    @Flag(help: "Also save the digests and rights of the tokens; needs an admin.")
    var withTokens = false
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
        let server = try connection.connect(to: .versioned)
        var base: (file: BackupFile, header: BackupHeader)?
        if let since, UInt64(since) == nil || access(since, F_OK) == 0 {
            let earlier = try BackupFile(since)
            base = (earlier, try earlier.header())
            if file != "-", let path = resolvedPath(file), path == resolvedPath(since) {
                throw ValidationError("The backup would replace the file that it needs.")
            }
        }
        let query = try await [
            form.parameter("prefix", prefix), form.parameter("start", start),
            form.parameter("end", end), moment.parameter(at: server),
            space.map { "space=\($0)" } ?? "", withTokens ? "with_tokens=true" : "",
            (base?.header.versionText ?? since).map { "since=\($0)" } ?? "",
        ]
        if let prefix { warnOfVariable(in: [try form.bytes(prefix, "the prefix")]) }
        let output = try BackupOutput(file)
        defer { output.discard() }
        // The keys are worth saving even without the configuration.
        var (configuration, obstacle) = (nil as SavedConfiguration?, nil as Diagnosis?)
        do { configuration = try await SavedConfiguration(of: server) } catch {
            obstacle = error.aboutConfiguration.diagnosis
        }
        let sink = ConfiguringSink(output, adding: configuration)
        var download = Download(server: server, query: query, base: base, output: sink)
        let saved = try await download.run()
        try output.complete()
        if let obstacle {
            let fact = "the backup lacks the quotas and most settings: \(obstacle.fact)"
            report(Diagnosis(.warning, "not_saved", fact, advice: obstacle.advice), format: .text)
        }
        guard StandardStream.isInteractive(STDERR_FILENO), let header = saved.header else { return }
        writeAll(Bytes((header.summary(saved) + "\n").utf8), to: STDERR_FILENO)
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

    func run() throws {
        var earlier: (file: BackupFile, header: BackupHeader)?
        for file in try BackupFile.all(files) {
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
