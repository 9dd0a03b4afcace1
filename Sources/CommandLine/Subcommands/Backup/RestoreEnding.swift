/// What follows the keys of a restore: the indexes, settings and quotas, and a warning for
/// everything that the cluster still lacks.
///
/// The configuration comes last. Otherwise a refused restore would change the cluster, and a quota
/// that was exceeded at the time of the backup would refuse its own keys.
internal import API
internal import BackupFiles
internal import Base
internal import CommandSupport
internal import HTTPCore
internal import Settings
internal import Terminal
internal import TokenRules

struct RestoreEnding {
    private let command: RestoreCommand
    private let server: NodeClient
    private let backup: FirstLine
    /// For an archive: the option with which another command chooses the same moment.
    private let pinnedMoment: String?
    /// The cluster's tokens before the restore added any.
    private var namesInUse: Result<Set<String>, CommandFailure> = .success([])

    /// Must be called before the last file is sent, to see the tokens from before the restore.
    init(
        of command: RestoreCommand, _ backup: FirstLine, at server: NodeClient,
        pinnedMoment: String?
    ) async {
        (self.command, self.backup, self.server) = (command, backup, server)
        self.pinnedMoment = pinnedMoment
        guard command.withTokens else { return }
        do { namesInUse = .success(try await tokenNames()) } catch { namesInUse = .failure(error) }
    }

    /// Fails only for the indexes or a requested configuration, because the keys are restored.
    func run() async throws(CommandFailure) {
        var failure: CommandFailure?
        var unfinished = command.withConfiguration ? "indexes, settings and quotas" : "indexes"
        do throws(CommandFailure) {
            let uniqueNames = try await declareIndexes()
            unfinished = "settings and quotas"
            if command.withConfiguration, let saved = backup.configuration {
                try await apply(saved)
            }
            unfinished = "indexes"
            for name in uniqueNames where !command.dryRun { try await awaitEnforcement(of: name) }
        } catch {
            failure = error
        }
        if command.rawRange(of: backup) != nil, let raw = backup.rawTime, let time = backup.time {
            warn(
                "writes of raw keys from \(raw) to \(time) are left out, because the archive has "
                    + "only their backups", advice: "write them again, if there were any")
        }
        if backup.rawTime != nil, backup.configuration == nil {
            let subject = backup.indexesTime.map { "changes of indexes after \($0)" } ?? "indexes"
            warn(
                "any \(subject) are left out, because the archive lacks those of this moment",
                advice: server.command("index list", because: "and declare the missing ones"))
        }
        do throws(CommandFailure) {
            let stores = try await server.document("stores")
            let isForeign = stores.text("cluster_id") != backup.cluster
            try await reportTokens(isForeign: isForeign)
            if !command.withConfiguration { try await reportConfiguration(isForeign: isForeign) }
        } catch {
            warn(
                "tokens, settings or quotas may be left out: \(error.diagnosis?.fact ?? "")",
                advice: repetition(with: "--dry-run"))
        }
        guard var failure else { return }
        let cause = failure.diagnosis?.fact ?? ""
        failure.diagnosis?.fact = "only the \(unfinished) are unfinished: \(cause)"
        failure.diagnosis?.advice = repetition(with: nil)
        throw failure
    }

    // MARK: Indexes

    private func ofRestoredKeys(_ indexes: [SavedIndex]) throws(CommandFailure) -> [SavedIndex] {
        guard !command.withoutKeys else { return indexes }
        guard command.space != "raw", let saved = backup.versionedRange else { return [] }
        let prefix = Key(try command.form.bytes(command.prefix ?? "", "the prefix"))
        return indexes.filter {
            !$0.keys.intersection(saved).intersection(KeyRange(prefix: prefix)).isEmpty
        }
    }

    /// Indexes are restored without an option, because an application may rely on a unique one.
    /// - Returns: the names of the unique indexes, also of those from an interrupted command.
    private func declareIndexes() async throws(CommandFailure) -> [String] {
        let saved = try ofRestoredKeys(backup.indexes)
        guard !saved.isEmpty else { return [] }
        let present = try await outlastingElections { () async throws(CommandFailure) in
            try await SavedIndex.all(of: server)
        }
        var (count, uniqueNames) = (0, [String]())
        // The repeated declaration of a unique index checks it again if it is violated.
        for index in saved where index.isUnique || !present.contains(index) {
            let route = "indexes/\(percentEncoded(index.item.name))"
            guard try await set("index", index.item, "PUT", route, index.item.json) else {
                continue
            }
            if !present.contains(index) { count += 1 }
            if index.isUnique { uniqueNames.append(index.item.name) }
        }
        guard count > 0 else { return uniqueNames }
        var result = JSONObject()
        result.add("restored_indexes", count)
        let verb = command.dryRun ? "would be declared" : "declared; see martlet index list"
        printLine(command.json ? result.text : "\(counted(count, "index", "indexes")) \(verb)")
        return uniqueNames
    }

    /// Waits until a unique index is built. History otherwise: (1) the command ends, (2) a script
    /// starts the application, (3) the application writes a duplicate during the build. A violation
    /// is only a warning, because the saved cluster may have had it too.
    private func awaitEnforcement(of name: String) async throws(CommandFailure) {
        let call = IndexCall(name, at: server, hasDeadline: false)
        let index = try AnswerObject(await call.wait(while: "building").body, of: server.origin)
        let failure = call.failure(of: index, command.form, next: repetition(with: nil))
        guard let cause = failure?.diagnosis else { return }
        report(Diagnosis(.warning, cause.code, cause.fact, advice: cause.advice), format: .text)
    }

    // MARK: Settings and quotas

    /// Sends each setting and quota in its own request, so that a refused one, such as a
    /// `leader_zone` without stores, blocks no other.
    private func apply(_ saved: SavedConfiguration) async throws(CommandFailure) {
        let present = try await outlastingElections { () async throws(CommandFailure) in
            try await SavedConfiguration(of: server)
        }
        var (settings, quotas) = (0, 0)
        for setting in saved.settings(missingFrom: present) {
            var body = JSONObject()
            body.addRaw(setting.name, setting.json)
            if try await set("setting", setting, "PATCH", "settings", body.text) { settings += 1 }
        }
        for quota in saved.quotas(missingFrom: present) {
            let route = "quotas/\(percentEncoded(quota.name))"
            if try await set("quota", quota, "PUT", route, quota.json) { quotas += 1 }
        }
        var result = JSONObject()
        result.add("restored_settings", settings)
        result.add("restored_quotas", quotas)
        let counts = "\(counted(settings, "setting")) and \(counted(quotas, "quota"))"
        let verb = command.dryRun ? "would be restored" : "restored"
        printLine(command.json ? result.text : "\(counts) \(verb)")
    }

    /// - Returns: false if this cluster cannot have the item.
    private func set(
        _ kind: String, _ item: SavedConfiguration.Item, _ method: String, _ route: String,
        _ body: String
    ) async throws(CommandFailure) -> Bool {
        guard !command.dryRun else { return true }
        return try await outlastingElections { () async throws(CommandFailure) -> Bool in
            let response = try await server.exchange(
                method, server.target(route),
                headers: [ClientHeader("content-type", "application/json")],
                body: Bytes(body.utf8), changes: .unnamed)
            let problem = ServerProblem(response)
            let isOutdated = problem.code == ProblemCode.storeOutdated.rawValue
            guard isOutdated || [400, 404, 409, 413].contains(response.status) else {
                _ = try server.success(response, changes: .unnamed)
                return true
            }
            warn(
                "the \(kind) \(item.name)=\(item.json) is left out: \(problem.detail ?? "")",
                advice: "correct that, and " + repetition(with: nil))
            return false
        }
    }

    /// - Parameter request: can be repeated after an unknown outcome.
    private func outlastingElections<Value>(
        _ request: () async throws(CommandFailure) -> Value
    ) async throws(CommandFailure) -> Value {
        var outage = Outage(of: .transfer, at: server)
        outage.end()
        while true {
            do { return try await request() } catch {
                var failure = error
                if failure.status == .outcomeUnknown { failure.status = .tryAgain }
                try await outage.wait(after: failure)
            }
        }
    }

    private func reportConfiguration(isForeign: Bool) async throws(CommandFailure) {
        guard let saved = backup.configuration else {
            guard isForeign else { return }
            return warn(
                "the quotas and most settings are left out, because the backup lacks them",
                advice: server.command("settings", because: "and martlet quota set"))
        }
        let present = try await SavedConfiguration(of: server)
        let settings = saved.settings(missingFrom: present).map { "\($0.name)=\($0.json)" }
        let advice = repetition(with: "--with-configuration")
        warn(of: settings, "setting", advice: advice)
        warn(of: saved.quotas(missingFrom: present).map(\.name), "quota", advice: advice)
    }

    // MARK: Tokens

    private func tokenNames() async throws(CommandFailure) -> Set<String> {
        Set(try await server.listedTokens().compactMap { $0.text("name") })
    }

    private func reportTokens(isForeign: Bool) async throws(CommandFailure) {
        let neededTokens =
            backup.configuration?.needsTokens
            ?? backup.tokenNames?.contains { $0 != Token.anonymousName }
        if neededTokens == true,
            try await server.document("tokens?limit=1").flag("enforced") == false
        {
            let fact =
                "tokens protected these keys, but here every client may read and write them"
            let advice = server.command("token create rescue --role admin --file rescue.token")
            report(Diagnosis(.warning, "no_tokens", fact, advice: advice), format: .text)
        }
        guard let saved = backup.tokenNames else {
            guard isForeign, neededTokens != false else { return }
            return warn(
                "any tokens of the old cluster are left out, because the backup lacks them",
                advice: "create them again, and take backups with --with-tokens")
        }
        let present = try await tokenNames()
        let missing = saved.filter { !present.contains($0) }
        guard command.withTokens else {
            let advice = repetition(with: "--with-tokens")
            return warn(of: isForeign ? saved : missing, "token", advice: advice)
        }
        warn(
            of: saved.filter(try namesInUse.get().contains), "token",
            because: "the name was in use, and keeps its present secret and rights",
            advice: "for the saved one, revoke the present one, and " + repetition(with: nil))
        guard !command.dryRun else { return }
        warn(
            of: missing, "token", because: "the secret has expired or belongs to another token",
            advice: server.command("token create", "NAME"))
    }

    // MARK: Messages

    private func repetition(with option: String?) -> String {
        let options = [command.dryRun ? nil : "--without-keys", option, pinnedMoment]
        let added = options.compactMap(\.self).joined(separator: " ")
        return "repeat this command" + (added.isEmpty ? "" : " with \(added)")
    }

    private func warn(of names: [String], _ noun: String, because: String? = nil, advice: String) {
        guard !names.isEmpty else { return }
        let subject = counted(names.count, "\(noun) is", "\(noun)s are")
        let reason = because.map { ", because \($0)" } ?? ""
        warn("\(subject) left out\(reason): \(listOfNames(names))", advice: advice)
    }

    private func warn(_ fact: String, advice: String) {
        let text = TextTable.printable(fact)
        report(Diagnosis(.warning, "not_restored", text, advice: advice), format: .text)
    }
}
