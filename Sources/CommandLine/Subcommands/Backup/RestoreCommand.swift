/// `martlet restore`: verifies files or an archive, sends them, and lists or abandons restores.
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
internal import Transactions

struct RestoreCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore",
        abstract: "Make the keys of a running cluster equal to a backup.",
        discussion: """
            Other clients cannot use the range until the restore is complete. If it is
            interrupted, the range stays closed, and the same command continues it.
            The command ends once the unique indexes of the backup are enforced.
            A new, empty cluster also gets the tokens, the settings and the quotas.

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
    @Flag(help: "Restore all settings and the quotas, even into a cluster in use.")
    var withConfiguration = false
    @Flag(help: "Leave the settings and quotas of a new cluster as they are.")
    var withoutConfiguration = false
    @Flag(help: "Change no keys: only add what an earlier restore has left out.")
    var withoutKeys = false
    @Flag(help: "Add the tokens even to a cluster in use, also those that were revoked since.")
    var withTokens = false
    @Flag(help: "Add no tokens to a new cluster.") var withoutTokens = false
    @Flag(help: "In a cluster without tokens, let every client use keys that needed a token.")
    var open = false
    @Flag(help: "Accept a backup that is newer than the cluster's clock.") var ignoreClock = false
    @Flag(help: "List the unfinished restores.") var list = false
    @Option(
        help: ArgumentHelp("Open the range of an unfinished restore as it is.", valueName: "id"))
    var abandon: UInt64?
    @Flag(help: "Print the node's answers as JSON.") var json = false
    @OptionGroup var moment: ArchiveMoment
    @OptionGroup var access: ArchiveOptions
    @OptionGroup var key: BackupKeyOption
    @OptionGroup var form: TextForm
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        guard [!files.isEmpty, archive != nil, list, abandon != nil].count(where: \.self) == 1
        else {
            throw ValidationError("Give files, or --archive, or --list, or --abandon.")
        }
        if dryRun, files.count > 1 { throw ValidationError("--dry-run takes one full backup.") }
        if archive == nil, moment.isGiven {
            throw ValidationError(
                "--at, --cluster, --temp-dir and --skip-damaged-raw need --archive.")
        }
        if dryRun, files.isEmpty, archive == nil {
            throw ValidationError("--dry-run needs a file.")
        }
        if let space, space != "kv", space != "raw" {
            throw ValidationError("--space is kv or raw.")
        }
        if prefix?.isEmpty == true { throw ValidationError("--prefix is empty.") }
        if more, withConfiguration || withoutKeys {
            throw ValidationError(
                "--with-configuration and --without-keys are for the last file. Leave out --more.")
        }
        if withTokens, withoutTokens || open {
            throw ValidationError("--with-tokens contradicts --without-tokens and --open.")
        }
        if withConfiguration, withoutConfiguration {
            throw ValidationError("--with-configuration contradicts --without-configuration.")
        }
    }

    /// The keys that the options choose.
    func range() throws(CommandFailure) -> KeyRange {
        KeyRange(prefix: Key(try form.bytes(prefix ?? "", "the prefix")))
    }

    func restores(_ keys: KeySpace) -> Bool { space == nil || space == keys.rawValue }

    private func checkIgnoredOptions() throws(CommandFailure) {
        // Advice adds --without-keys to a command that has these, and they only permit something.
        if withoutKeys {
            warnOfIgnored(
                ["--replace": replace, "--ignore-clock": ignoreClock], "with --without-keys")
        }
        if archive == nil { try refuseIgnored(access.givenFlags, "without --archive") }
        try refuseIgnored(
            [BackupKeyOption.flag: key.isGiven && archive != nil], "on an archive",
            advice: "--archive-key-file FILE")
        guard list || abandon != nil else { return }
        try refuseIgnored(
            [
                "--replace": replace, "--prefix": prefix != nil, "--space": space != nil,
                "--more": more, "--ignore-clock": ignoreClock, "--with-settings": withSettings,
                "--with-configuration": withConfiguration, "--with-tokens": withTokens,
                "--without-keys": withoutKeys, "--without-tokens": withoutTokens, "--open": open,
                "--without-configuration": withoutConfiguration, BackupKeyOption.flag: key.isGiven,
            ], list ? "with --list" : "with --abandon")
    }

    func run() async throws {
        try checkIgnoredOptions()
        try form.refuseVariable(in: prefix)
        let server = try connection.connect(to: .versioned)
        if list { return try await listRestores(at: server) }
        if let abandon {
            let target = server.target("restores/\(abandon)")
            let answer = try await server.call("DELETE", target, changes: .unnamed, json: json)
            return json ? emit(answer.body) : printLine("restore \(abandon) is abandoned")
        }
        if let archive { return try await restore(access.open(archive), at: server) }
        try await restore(BackupFile.all(files, key: key.open()), at: server)
    }

    private func restore(_ sources: [BackupFile], at given: NodeClient) async throws {
        let headers = try verify(sources)
        let (first, last) = (try sources[0].beginning(), try sources[sources.count - 1].beginning())
        let plan = try await plan(first: first.header, last: last, at: given)
        try await refuseSeparation(by: first.line, at: given)
        try await checkReplacedRawKeys(by: first.line, nil, at: given)
        let server = try await plan.protect(given)
        var outage = Outage(of: .transfer, at: server)
        for (index, file) in sources.enumerated() {
            let isLast = index + 1 == sources.count
            guard isLast || !withoutKeys else { continue }
            let header = try headers[index] ?? (withoutKeys ? file.verify().header : nil)
            var transfer = try transfer(of: file, header, isLast: isLast, by: plan, to: server)
            emit(try await result(transfer.run(&outage), of: file, from: server))
        }
        guard !more else { return }
        try await RestoreEnding(command: self, plan: plan, server: server, pinnedMoment: nil).run()
    }

    /// The space whose objects in an archive the command can do without. The raw backup also has
    /// the tokens and `history_seconds`, and the segments lead to the configuration.
    private var spareSpace: KeySpace? {
        if space == "kv", !withTokens, !withSettings { return .raw }
        return space == "raw" && !withTokens && !withConfiguration ? .versioned : nil
    }

    private func restore(_ archive: Archive, at given: NodeClient) async throws {
        // The verification may take hours, so a wrong address or token has to show before it.
        _ = try await given.call("GET", given.target("restores"), json: json)
        let (result, ending, configuration) = try await moment.withExport(
            of: archive, spare: spareSpace
        ) { export in
            let beginning = export.beginning
            if withTokens || withConfiguration { try requireIntactConfiguration(of: export) }
            let plan = try await plan(first: beginning.header, last: beginning, at: given)
            if plan.completesNewCluster { try requireIntactConfiguration(of: export) }
            // A later command would choose another moment, and a kill leaves no time to say so.
            let pinned = "--at \(export.header.versionText)"
            let advice = dryRun ? "" : "\nafter an interruption, repeat this command with \(pinned)"
            try await refuseSeparation(by: beginning.line, at: given)
            try await checkReplacedRawKeys(by: beginning.line, export, at: given)
            if !withoutKeys { writeLine(export.times + advice, to: STDERR_FILENO) }
            let server = try await plan.protect(given)
            var outage = Outage(of: .transfer, at: server)
            var transfer = try transfer(
                of: export, export.header, isLast: true, by: plan, to: server)
            transfer.pinnedMoment = pinned
            let result = try await self.result(transfer.run(&outage), of: export, from: server)
            let ending = RestoreEnding(
                command: self, plan: plan, server: server, pinnedMoment: pinned)
            return (result, ending, export.configuration)
        }
        emit(result)
        if !more { try await ending.run() }
        if ending.plan.configures || ending.plan.tokenStep != .none { configuration.reportDoubts() }
    }

    private func requireIntactConfiguration(of export: ArchiveExport) throws(CommandFailure) {
        guard var damage = export.configuration.damage else { return }
        damage.diagnosis?.advice? +=
            ", or restore only the keys with --without-tokens --without-configuration, and then "
            + "the rest from an earlier --at with --without-keys"
        throw damage
    }

    /// Makes all checks that need no write.
    private func plan(
        first: BackupHeader, last: BackupBeginning, at server: NodeClient
    ) async throws -> RestorePlan {
        if withTokens, last.header.tokens == nil {
            throw ValidationError("This backup has no tokens. Leave out --with-tokens.")
        }
        if withConfiguration, last.line.configuration == nil {
            throw ValidationError(
                "This backup has no configuration. Use --with-settings instead of "
                    + "--with-configuration.")
        }
        var outage = Outage(of: .transfer, at: server)
        while true {
            do throws(CommandFailure) {
                return try await RestorePlan(of: self, first: first, last: last, at: server)
            } catch {
                try await outage.wait(after: error)
            }
        }
    }

    private func transfer(
        of file: any BackupSource, _ header: BackupHeader?, isLast: Bool, by plan: RestorePlan,
        to server: NodeClient
    ) throws(CommandFailure) -> RestoreTransfer {
        var carried = withoutKeys ? header : nil
        if plan.tokenStep == .none { carried?.tokens = nil }
        let keyless = carried.map { KeylessBackup(like: $0, name: file.name) }
        // Without keys, a repetition can overwrite nothing.
        return RestoreTransfer(
            file: keyless ?? file, header: keyless?.header ?? header,
            query: try query(isLast: isLast, by: plan),
            opensRange: isLast && !more && !dryRun && !withoutKeys, server: server, json: json,
            start: withoutKeys ? [] : try range().start.bytes)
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

    private func query(isLast: Bool, by plan: RestorePlan) throws(CommandFailure) -> [String] {
        // A backup without a configuration still has `history_seconds`.
        let needsSettings = plan.configures && plan.backup.line.configuration == nil
        let flags = [
            ("replace", replace), ("more", more || !isLast), ("dry_run", dryRun),
            ("with_settings", withSettings || needsSettings), ("open", plan.opensKeys),
            ("with_tokens", plan.tokenStep == .withLastFile && isLast && !dryRun),
            ("ignore_clock", ignoreClock || withoutKeys),
        ]
        let keys = [try form.parameter("prefix", prefix), space.map { "space=\($0)" } ?? ""]
        return flags.filter(\.1).map { "\($0.0)=true" } + (withoutKeys ? [] : keys)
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
        guard !withoutKeys else { return "no keys changed\(tokens ?? "")" }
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
