/// What follows the keys of a restore: the indexes, settings and quotas, and a warning for
/// everything that the backup lacks or the user has not asked for.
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

struct RestoreEnding {
    let command: RestoreCommand
    let plan: RestorePlan
    let server: NodeClient
    /// For an archive: the option with which another command chooses the same moment.
    let pinnedMoment: String?

    private var backup: FirstLine { plan.backup.line }

    /// Fails only for the indexes or the configuration, because the keys are restored.
    func run() async throws(CommandFailure) {
        var failure: CommandFailure?
        var unfinished = plan.configures ? "indexes, settings and quotas" : "indexes"
        var refusals: [String] = []
        do throws(CommandFailure) {
            let uniqueNames = try await declareIndexes(&refusals)
            unfinished = "settings and quotas"
            if plan.configures, let saved = backup.configuration {
                try await apply(saved, &refusals)
            }
            unfinished = "indexes"
            for name in uniqueNames where !command.dryRun { try await awaitEnforcement(of: name) }
        } catch {
            failure = error
            let cause = error.diagnosis?.fact ?? ""
            failure?.diagnosis?.fact = "only the \(unfinished) are unfinished: \(cause)"
            failure?.diagnosis?.advice = repetition(with: nil)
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
            try await reportTokens()
            try await reportConfiguration()
        } catch {
            warn(
                "tokens, settings or quotas may be left out: \(error.diagnosis?.fact ?? "")",
                advice: repetition(with: "--dry-run"))
        }
        if let failure { throw failure }
        guard !refusals.isEmpty else { return }
        throw CommandFailure(
            .dataWrong, "not_restored",
            TextTable.printable("all is restored except \(refusals.joined(separator: "; "))"),
            advice: "correct that, and " + repetition(with: nil))
    }

    // MARK: Indexes

    private func ofRestoredKeys(_ indexes: [SavedIndex]) throws(CommandFailure) -> [SavedIndex] {
        guard command.space != "raw", let saved = backup.versionedRange else { return [] }
        let restored = saved.intersection(try command.range())
        return indexes.filter { !$0.keys.intersection(restored).isEmpty }
    }

    /// Indexes are restored without an option, because an application may rely on a unique one.
    /// - Returns: the names of the unique indexes, also of those from an interrupted command.
    private func declareIndexes(_ refusals: inout [String]) async throws(CommandFailure) -> [String]
    {
        let saved = try ofRestoredKeys(backup.indexes)
        guard !saved.isEmpty else { return [] }
        let present = try await outlastingElections { () async throws(CommandFailure) in
            try await SavedIndex.all(of: server)
        }
        var (count, uniqueNames) = (0, [String]())
        // The repeated declaration of a unique index checks it again if it is violated.
        for index in saved where index.isUnique || !present.contains(index) {
            let route = "indexes/\(percentEncoded(index.item.name))"
            if let refusal = try await set("index", index.item, "PUT", route, index.item.json) {
                if !plan.isForeign, present.contains(where: { $0.item.name == index.item.name }) {
                    // The cluster's own definition is newer than that of its backup.
                    warn(
                        "the present definition stays in place of \(refusal)",
                        advice: server.indexesAdvice)
                } else {
                    refusals.append(refusal)
                }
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
    private func apply(_ saved: SavedConfiguration, _ refusals: inout [String])
        async throws(CommandFailure)
    {
        let present = try await outlastingElections { () async throws(CommandFailure) in
            try await SavedConfiguration(of: server)
        }
        var (settings, quotas) = (0, 0)
        for setting in saved.settings(missingFrom: present) {
            var body = JSONObject()
            body.addRaw(setting.name, setting.json)
            let refusal = try await set("setting", setting, "PATCH", "settings", body.text)
            if let refusal { refusals.append(refusal) } else { settings += 1 }
        }
        for quota in saved.quotas(missingFrom: present) {
            let route = "quotas/\(percentEncoded(quota.name))"
            let refusal = try await set("quota", quota, "PUT", route, quota.json)
            if let refusal { refusals.append(refusal) } else { quotas += 1 }
        }
        guard command.withConfiguration || settings + quotas > 0 else { return }
        var result = JSONObject()
        result.add("restored_settings", settings)
        result.add("restored_quotas", quotas)
        let counts = "\(counted(settings, "setting")) and \(counted(quotas, "quota"))"
        let verb = command.dryRun ? "would be restored" : "restored"
        printLine(command.json ? result.text : "\(counts) \(verb)")
    }

    /// - Returns: the item and the reason if this cluster cannot have it.
    private func set(
        _ kind: String, _ item: SavedConfiguration.Item, _ method: String, _ route: String,
        _ body: String
    ) async throws(CommandFailure) -> String? {
        guard !command.dryRun else { return nil }
        return try await outlastingElections { () async throws(CommandFailure) -> String? in
            let response = try await server.exchange(
                method, server.target(route),
                headers: [ClientHeader("content-type", "application/json")],
                body: Bytes(body.utf8), changes: .unnamed)
            let problem = ServerProblem(response)
            let isOutdated = problem.code == ProblemCode.storeOutdated.rawValue
            guard isOutdated || [400, 404, 409, 413].contains(response.status) else {
                _ = try server.success(response, changes: .unnamed)
                return nil
            }
            return "the \(kind) \(item.name)=\(item.json): \(problem.detail ?? "")"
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

    private func reportConfiguration() async throws(CommandFailure) {
        guard let saved = backup.configuration else {
            guard plan.isForeign, !command.withoutConfiguration else { return }
            return warn(
                "the quotas and most settings are left out, because the backup lacks them",
                advice: server.command("settings", because: "and martlet quota set"))
        }
        guard !plan.configures, !command.withoutConfiguration else { return }
        let present = try await SavedConfiguration(of: server)
        let settings = saved.settings(missingFrom: present).map { "\($0.name)=\($0.json)" }
        let advice = repetition(with: "--with-configuration")
        warn(of: settings, "setting", advice: advice)
        warn(of: saved.quotas(missingFrom: present).map(\.name), "quota", advice: advice)
    }

    // MARK: Tokens

    private func reportTokens() async throws(CommandFailure) {
        guard !command.withoutTokens, !plan.opensKeys else { return }
        guard let saved = plan.backup.header.tokens.map({ Set($0.map(\.name)) }) else {
            guard plan.isForeign, backup.configuration?.needsTokens != false else { return }
            return warn(
                "any tokens of the old cluster are left out, because the backup lacks them",
                advice: server.command("token create", "NAME"))
        }
        let present = try await server.tokenNames()
        let missing = plan.tokens.map(\.name).filter { saved.contains($0) && !present.contains($0) }
        guard plan.tokenStep != .none else {
            // The cluster of the backup has revoked them.
            guard plan.isForeign else { return }
            return warn(of: missing, "token", advice: repetition(with: "--with-tokens"))
        }
        warn(
            of: plan.tokens.map(\.name).filter(plan.namesInUse.contains), "token",
            because: "the name was in use, and keeps its present secret and rights",
            advice: "for the saved one, revoke the present one, and "
                + repetition(with: command.withTokens ? nil : "--with-tokens"))
        guard !command.dryRun else { return }
        warn(
            of: missing, "token", because: "the secret belongs to another token",
            advice: server.command("token list"))
    }

    // MARK: Messages

    private func repetition(with option: String?) -> String {
        // The cluster is no longer new when the command is repeated.
        let isImplied = plan.configures && !command.withConfiguration && backup.configuration != nil
        let options = [
            command.dryRun ? nil : "--without-keys", isImplied ? "--with-configuration" : nil,
            option,
            pinnedMoment,
        ]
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
