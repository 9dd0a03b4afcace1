/// `martlet restore`: verifies files or an archive, sends them, and lists or abandons restores.
///
/// After a failure it sends a plain file again, to the next node. It never repeats a restore that
/// may be complete. History otherwise: (1) the range opens, and the response is lost, (2) a client
/// writes a key, (3) the repeated restore replaces that key.
internal import API
internal import ArgumentParser
internal import BackupFiles
internal import Base
internal import CommandSupport
internal import Glibc
internal import HTTPCore
internal import MartletClient
internal import Replication
internal import Settings
internal import Terminal

struct RestoreCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore",
        abstract: "Make the keys of a running cluster equal to a backup.",
        discussion: """
            Other clients cannot use the range until the restore is complete. If it is
            interrupted, the range stays closed, and the same command continues it.

              martlet restore monday.ndjson tuesday.ndjson
              martlet restore monday.ndjson --prefix users/ --replace
              zstd -dc monday.ndjson.zst | martlet restore -
              martlet restore --archive /mnt/shop --at 2027-01-05T14:02:00Z
              martlet restore --list
            """)

    @Argument(
        help: ArgumentHelp(
            "A full backup, and the incremental ones that follow it. - is standard input.",
            valueName: "file"), completion: .file())
    var files: [String] = []

    @Option(
        help: ArgumentHelp(
            "Restore a moment of this directory or s3://BUCKET/PATH. Raw keys are only as recent "
                + "as their last backup before it.", valueName: "archive"), completion: .directory)
    var archive: String?
    @Flag(help: "Overwrite and delete the keys that the range has now.") var replace = false
    @Option(help: ArgumentHelp("Only keys that begin with this text.", valueName: "prefix"))
    var prefix: String?
    @Option(help: ArgumentHelp("Only the keys of this space.", valueName: "kv|raw"))
    var space: String?
    @Flag(help: "Only count the differences between a full backup and the cluster.")
    var dryRun = false
    @Flag(help: "Keep the range closed, because another incremental backup follows.")
    var more = false
    @Flag(help: "Also restore history_seconds.") var withSettings = false
    @Flag(help: "Also add the tokens of the last file, even those that were revoked since.")
    var withTokens = false
    @Flag(help: "Accept a backup that is newer than the cluster's clock.") var ignoreClock = false
    @Flag(help: "List the unfinished restores.") var list = false
    @Option(
        help: ArgumentHelp("Open the range of an unfinished restore as it is.", valueName: "id"))
    var abandon: UInt64?
    @Flag(help: "Print the node's answers as JSON.") var json = false
    @OptionGroup var moment: ArchiveMoment
    @OptionGroup var access: ArchiveOptions
    @OptionGroup var form: TextForm
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        guard [!files.isEmpty, archive != nil, list, abandon != nil].count(where: \.self) == 1
        else {
            throw ValidationError("Give files, or --archive, or --list, or --abandon.")
        }
        if dryRun, files.count > 1 { throw ValidationError("--dry-run takes one full backup.") }
        if archive == nil, moment.isGiven {
            throw ValidationError("--at, --cluster and --temp-dir need --archive.")
        }
        if dryRun, files.isEmpty, archive == nil {
            throw ValidationError("--dry-run needs a file.")
        }
        if let space, space != "kv", space != "raw" {
            throw ValidationError("--space is kv or raw.")
        }
        if prefix?.isEmpty == true { throw ValidationError("--prefix is empty.") }
    }

    func run() async throws {
        let server = try connection.connect(to: .versioned)
        if list { return try await listRestores(at: server) }
        if let abandon {
            let target = server.target("restores/\(abandon)")
            let answer = try await server.call("DELETE", target, changes: .unnamed, json: json)
            return json ? emit(answer.body) : printLine("restore \(abandon) is abandoned")
        }
        if let archive { return try await restore(access.open(archive), at: server) }
        let sources = try BackupFile.all(files)
        let headers = try verify(sources)
        if withTokens, case let last?? = headers.last, last.tokens == nil {
            throw ValidationError("The last file has no tokens. Leave out --with-tokens.")
        }
        var outage = Outage(of: .transfer, at: server)
        for (index, file) in sources.enumerated() {
            let isLast = index + 1 == sources.count
            var transfer = try transfer(of: file, headers[index], isLast: isLast, to: server)
            emit(try await result(transfer.run(&outage), of: file, from: server))
        }
    }

    private func restore(_ archive: Archive, at server: NodeClient) async throws {
        // The verification may take hours, so a wrong address or token has to show before it.
        _ = try await server.call("GET", server.target("restores"), json: json)
        let result = try await moment.withExport(of: archive) { export in
            if withTokens, export.header.tokens == nil {
                throw ValidationError("This moment has no tokens. Leave out --with-tokens.")
            }
            // A later command would choose another moment, and a kill leaves no time to say so.
            let pinned = "--at \(export.header.versionText)"
            let advice = dryRun ? "" : "\nafter an interruption, repeat this command with \(pinned)"
            writeLine(export.times + advice, to: STDERR_FILENO)
            var outage = Outage(of: .transfer, at: server)
            var transfer = try transfer(of: export, export.header, isLast: true, to: server)
            transfer.pinnedMoment = pinned
            return try await self.result(transfer.run(&outage), of: export, from: server)
        }
        emit(result)
    }

    private func transfer(
        of file: any BackupSource, _ header: BackupHeader?, isLast: Bool, to server: NodeClient
    ) throws(CommandFailure) -> Transfer {
        Transfer(
            file: file, header: header, query: try query(isLast: isLast),
            opensRange: isLast && !more && !dryRun, server: server, json: json,
            start: try form.bytes(prefix ?? "", "the prefix"))
    }

    /// What is printed for the node's answer.
    private func result(
        _ answer: Bytes, of file: any BackupSource, from server: NodeClient
    ) throws(CommandFailure) -> Bytes {
        guard !json else { return answer }
        return Bytes("\(file.name): \(summary(try AnswerObject(answer, of: server.origin)))\n".utf8)
    }

    /// Checks the plain files before anything is written. The node checks the others as they come.
    private func verify(_ files: [BackupFile]) throws(CommandFailure) -> [BackupHeader?] {
        var headers: [BackupHeader?] = []
        for (index, file) in files.enumerated() {
            let header = file.byteCount == nil ? nil : try file.verify().header
            if let header, case let earlier?? = headers.last {
                try file.check(header, follows: (files[index - 1], earlier))
            }
            headers.append(header)
        }
        return headers
    }

    private func query(isLast: Bool) throws(CommandFailure) -> [String] {
        let flags = [
            ("replace", replace), ("more", more || !isLast), ("dry_run", dryRun),
            ("with_settings", withSettings), ("with_tokens", withTokens && isLast),
            ("ignore_clock", ignoreClock),
        ]
        return flags.filter(\.1).map { "\($0.0)=true" } + [
            try form.parameter("prefix", prefix), space.map { "space=\($0)" } ?? "",
        ]
    }

    private func summary(_ answer: AnswerObject) -> String {
        let (restored, deleted) = (answer.number("restored") ?? 0, answer.number("deleted") ?? 0)
        let verb = dryRun ? " would be" : ""
        let end =
            answer.text("version").map { "; the range is open at version \($0)" }
            ?? (dryRun ? "" : "; the range stays closed for the next file")
        let tokens = answer.number("added_tokens").map {
            ", \(counted($0, "token", "tokens")) added"
        }
        return "\(counted(restored))\(verb) restored, \(deleted) deleted, "
            + "\(answer.number("expired") ?? 0) expired\(tokens ?? "")\(end)"
    }

    private func listRestores(at server: NodeClient) async throws(CommandFailure) {
        let body = try await server.call("GET", server.target("restores"), json: json).body
        guard !json else { return emit(body) }
        var table = TextTable("id", "state", "start", "end", "backup", "keys", "updated")
        for restore in try AnswerObject(body, of: server.origin).objects("restores") {
            func bound(_ name: String) -> String {
                restore.bytes(name).map(TextTable.printable) ?? "-"
            }
            table.addPrintable(
                bound("restore_id"), bound("state"), bound("start"), bound("end"),
                bound("backup_version"), "\(restore.number("keys") ?? 0)", bound("updated_at"))
        }
        emit(Bytes(table.text(aligned: StandardStream.isInteractive(STDOUT_FILENO)).utf8))
    }
}

/// The requests that restore one file.
private struct Transfer {
    let file: any BackupSource
    /// nil if the file can be read only once.
    let header: BackupHeader?
    let query: [String]
    let opensRange: Bool
    let server: NodeClient
    let json: Bool
    /// The first key that is restored, unless the backup begins behind it.
    let start: Bytes
    /// For an archive: the option with which another command sends the same backup.
    var pinnedMoment: String?
    /// The bytes that the last request has sent.
    var sentBytes = 0
    /// Whether an earlier request may have completed the restore.
    var mayBeComplete = false
    /// The last response, if it was an error.
    var refusal: ServerProblem?
    /// The input, while a request that has not begun leaves it unsent.
    var unsent: SteadyInput?

    /// - Returns: the body of the response.
    mutating func run(_ outage: inout Outage) async throws(CommandFailure) -> Bytes {
        var furthest = 0
        while true {
            do throws(CommandFailure) {
                let answer = try await send(continuing: mayBeComplete ? try await ownID() : nil)
                outage.end()
                return answer
            } catch {
                // A pipe cannot be read again.
                guard header != nil || sentBytes == 0 else { throw final(error) }
                if sentBytes > furthest { outage.end() }
                furthest = max(furthest, sentBytes)
                do { try await outage.wait(after: error) } catch { throw final(error) }
            }
        }
    }

    private mutating func send(continuing id: String?) async throws(CommandFailure) -> Bytes {
        var line = ProgressLine()
        defer { line.clear() }
        let target = server.target("restore", query + [id.map { "restore_id=\($0)" } ?? ""])
        let type = ClientHeader("content-type", ContentType.ndjson.rawValue)
        // The node waits for leaders, and closes and opens each region, without a sign of life.
        let request = ClientRequest("PUT", target, headers: [type], timeout: server.timeout * 6)
        (sentBytes, refusal) = (0, nil)
        if unsent == nil { try file.rewind() }
        var input = if let unsent { unsent } else { try SteadyInput(file) }
        unsent = input
        let upload: Upload
        do { upload = try await server.nodes.current.upload(request) } catch {
            throw await server.explain(error)
        }
        unsent = nil
        var isTaken = true
        while isTaken, let piece = try input.next() {
            sentBytes += piece.count
            isTaken = await upload.send(piece)
            line.show(file.progress("sent", sentBytes))
        }
        let response: ClientResponse
        do {
            response = try await upload.finish()
        } catch {
            if isTaken, opensRange { mayBeComplete = true }
            throw await server.explain(error)
        }
        guard response.status != 200 else { return response.body }
        let problem = ServerProblem(response)
        refusal = problem
        // The status tells `Outage` whether to go on. `final` reports the refusal itself.
        var failure = problem.failure(of: server, json: false)
        switch ProblemCode(rawValue: problem.code ?? "") {
        case .outcomeUnknown: (mayBeComplete, failure.status) = (true, .tryAgain)
        case .storeOutdated: failure.status = .no
        default: break
        }
        throw failure
    }

    /// The id of the restore that the last request has left unfinished.
    private mutating func ownID() async throws(CommandFailure) -> String {
        let body = try await server.call("GET", server.target("restores")).body
        let first = max(Key(start), header?.range.start ?? .least).bytes
        let own = try AnswerObject(body, of: server.origin).objects("restores").first {
            $0.text("backup_cluster") == header?.cluster && $0.bytes("start") ?? [] == first
        }
        if let id = own?.text("restore_id") { return id }
        refusal = nil
        throw CommandFailure(
            Diagnosis(
                .error, ProblemCode.outcomeUnknown.rawValue,
                "the restore of \(file.name) is either complete or has not begun",
                advice: server.command(
                    "restore --dry-run", pinnedMoment.map { "--archive ARCHIVE \($0)" } ?? "FILE",
                    because: "compares a full backup with the cluster")
            ), .outcomeUnknown)
    }

    private func advice(_ problem: ServerProblem) -> String? {
        switch ProblemCode(rawValue: problem.code ?? "") {
        case .rangeNotEmpty: "--dry-run   # counts the differences; --replace overwrites them"
        case .clockBehind: "--ignore-clock   # if no client relies on rising versions"
        case .backupChain: "name the full backup first, and then each incremental one in order"
        case .backupInvalid: "martlet verify FILE   # for each copy of this backup"
        case .restoreConflict, .restoreNotFound, .outcomeUnknown: server.command("restore --list")
        default: nil
        }
    }

    /// The failure with which the command ends.
    private func final(_ failure: CommandFailure) -> CommandFailure {
        if let refusal { return refusal.failure(of: server, advice: advice(refusal), json: json) }
        guard failure.status != .outcomeUnknown, sentBytes > 0 || mayBeComplete else {
            return failure
        }
        var failure = failure
        failure.diagnosis?.advice = server.command(
            "restore --list",
            because: "if it lists the restore, repeat this command"
                + (pinnedMoment.map { " with \($0)" } ?? ""))
        return failure
    }
}

extension NodeClient {
    /// Warns of ranges that are closed. A node that cannot list them has other faults to report,
    /// or runs a program without restores.
    func reportUnfinishedRestores() async {
        let restores: [AnswerObject]
        do throws(CommandFailure) {
            let timeout = ClientHeader(HeaderName.requestTimeout.rawValue, "1")
            let body = try await call("GET", Bytes("/v1/restores".utf8), headers: [timeout]).body
            restores = try AnswerObject(body, of: origin).objects("restores")
        } catch {
            return
        }
        guard !restores.isEmpty else { return }
        report(
            Diagnosis(
                .warning, ProblemCode.restoring.rawValue,
                "\(counted(restores.count, "restore is", "restores are")) unfinished, and clients "
                    + "cannot use the keys meanwhile", advice: command("restore --list")),
            format: .text)
    }
}
