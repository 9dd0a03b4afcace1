/// `martlet kv undo`: restores an earlier state of one key, a prefix, or all versioned keys.
///
/// A large undo takes several requests. Each one is a transaction and names the next part. All
/// parts restore the same version, so the command that is printed after a failure completes the
/// undo.
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import Glibc
internal import HTTPCore
internal import Settings
internal import Terminal

struct UndoCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "undo",
        abstract: "Restore the values that keys had at an earlier time.",
        discussion: """
            Keys that did not exist at that time are deleted. The history covers the last
            ten minutes, unless PATCH /v1/settings has changed that. An undo is a change
            like others: it prints the command that takes it back.

              martlet kv undo --prefix app/ --to 5m --dry-run   # shows what would change
              martlet kv undo --prefix app/ --to 5m
              martlet kv undo greeting --to 471859200000000000
              martlet kv undo --all --to 2026-12-24T18:00:00Z --yes
            """)

    @Argument(help: "The key.") var key: String?

    @Option(
        help: ArgumentHelp("Restore all keys that begin with this text.", valueName: "prefix"))
    var prefix: String?

    @Flag(help: "Restore all versioned keys.") var all = false

    @Option(
        help: ArgumentHelp(
            "Restore the state of this time: \(Moment.forms).", valueName: "time"),
        transform: Moment.init(option:))
    var to: Moment

    @Flag(help: "Print what would change, and change nothing.") var dryRun = false
    @Flag(help: "With --all: do not ask for confirmation.") var yes = false
    @OptionGroup var form: TextForm
    @Flag(help: "Print the node's answers as JSON, one for each part.") var json = false
    @OptionGroup var connection: ConnectionOptions

    /// How many keys a dry run lists.
    private static let shownChanges = 20

    func validate() throws {
        guard [key != nil, prefix != nil, all].count(where: { $0 }) == 1 else {
            throw ValidationError("Give a key, --prefix or --all, and only one of them.")
        }
        if prefix == "" { throw ValidationError("For every key give --all in place of a prefix.") }
        if yes, !all { throw ValidationError("--yes goes with --all.") }
    }

    func run() async throws {
        var server = try connection.connect(to: .versioned)
        server.momentOption = "--to"
        let version = try await to.version(at: server)
        var request = JSONObject()
        if let key { request.add("key_base64", encoded(try form.key(key).bytes)) }
        if let prefix {
            request.add("prefix_base64", encoded(try form.bytes(prefix, "the prefix")))
        }
        if all { request.add("all", true) }
        request.add("version", version)
        try await refuseSeparation(to: version, at: server)
        if all, !dryRun, !yes { try await confirm(request, version, at: server) }
        let outcome: UndoOutcome
        do throws(CommandFailure) {
            outcome = try await undo(request, dryRun: dryRun, isPrinted: json, at: server)
        } catch {
            var failure = error
            // With an age, the same command would restore a later state.
            if [.tryAgain, .outcomeUnknown].contains(error.status) {
                failure.diagnosis?.advice = command(
                    version, at: server, because: "completes the undo")
            }
            throw failure
        }
        if !json { show(outcome, at: server) }
        if outcome.isEmpty { try await explainEmptyUndo(to: version, at: server) }
    }

    private func refuseSeparation(to version: String, at server: NodeClient) async throws {
        var range = KeyRange(prefix: Key(try form.bytes(prefix ?? "", "the prefix")))
        if let key { range = KeyRange(only: Key(try form.key(key).bytes)) }
        try await SQLTables(at: server).refuseSeparation(in: range, version: UInt64(version)) {
            server.keyCommand(
                "undo --to \(version) --prefix \(shellQuoted($0)) --dry-run",
                because: "shows an undo of the whole schema")
        }
    }

    private func show(_ outcome: UndoOutcome, at server: NodeClient) {
        if dryRun { outcome.printChanges(form) }
        printLine(outcome.sentence(isPlan: dryRun))
        if !dryRun, let previous = outcome.previousVersion {
            printLine("     undo: " + command(previous, at: server, because: "takes this back"))
        }
    }

    /// Looks for the keys that the user may have meant: those that begin with the key.
    private func explainEmptyUndo(to version: String, at server: NodeClient) async throws {
        guard let key else { return }
        let named = try form.key(key)
        var request = JSONObject()
        request.add("prefix_base64", encoded(named.bytes))
        request.add("version", version)
        // The undo has succeeded, and a failure here only loses a hint.
        guard let plan = try? await undo(request, dryRun: true, at: server), !plan.isEmpty
        else { return }
        let warning = Diagnosis(
            .warning, "prefix_has_changed",
            "the undo was for one key; for the keys that begin with it, "
                + plan.sentence(isPlan: true),
            advice: server.keyCommand(
                "undo --to \(version) \(form.option("--prefix", key)) --dry-run"))
        report(warning, format: .text)
    }

    /// The same undo to another version, to be pasted.
    private func command(
        _ version: String, at server: NodeClient, because reason: String
    ) -> String {
        var words = "undo --to \(version)"
        if let prefix { words += " " + form.option("--prefix", prefix) }
        if all { words += " --all --yes" }
        return server.keyCommand(words, key.map(form.shown), because: reason)
    }

    private func encoded(_ bytes: Bytes) -> String {
        String(decoding: Base64.encode(bytes), as: UTF8.self)
    }

    /// Sends the requests for all parts of an undo.
    /// - Parameter isPrinted: prints each response, also that of a failure, as JSON.
    private func undo(
        _ first: JSONObject, dryRun: Bool, isPrinted: Bool = false, at server: NodeClient
    ) async throws(CommandFailure) -> UndoOutcome {
        var first = first
        if dryRun { first.add("dry_run", true) }
        var outcome = UndoOutcome()
        var progress = ProgressLine(isWanted: !isPrinted)
        defer { progress.clear() }
        var next: Bytes? = Bytes(first.text.utf8)
        while let body = next {
            let response = try await server.call(
                "POST", server.target("undo", [form.query]),
                headers: [ClientHeader("content-type", "application/json")], body: body,
                changes: dryRun ? .nothing : .key, json: isPrinted)
            if isPrinted { emit(response.body) }
            let answer = try AnswerObject(response.body, of: server.origin)
            outcome.add(answer, shownChanges: Self.shownChanges)
            next = answer.object("next").map { Bytes($0.json.text.utf8) }
            if next != nil { progress.show(outcome.progress) }
        }
        return outcome
    }

    /// Shows the plan and asks for confirmation on a terminal. Scripts need `--yes`.
    private func confirm(
        _ request: JSONObject, _ version: String, at server: NodeClient
    ) async throws {
        guard StandardStream.isInteractive(STDIN_FILENO) else {
            throw CommandFailure(
                Diagnosis(
                    .error, "confirmation_needed",
                    "an undo of all keys needs --yes, or --dry-run to see what would change",
                    advice: server.keyCommand("undo --all --to \(version) --dry-run")),
                .usage)
        }
        let plan = try await undo(request, dryRun: true, at: server)
        guard !plan.isEmpty else { return }
        writeLine(plan.sentence(isPlan: true) + ". Continue? [y/N]", to: STDERR_FILENO)
        guard let answer = readLine(), ["y", "yes"].contains(answer.lowercased()) else {
            throw CommandFailure(
                Diagnosis(.error, "not_confirmed", "nothing has changed", advice: nil), .no)
        }
    }
}

/// What an undo has changed, or would change, over all of its parts.
private struct UndoOutcome {
    private var restored = 0
    private var deleted = 0
    private var kept = 0
    private var changes: [AnswerObject] = []
    /// The state before the first part.
    private(set) var previousVersion: String?

    var isEmpty: Bool { restored + deleted == 0 }

    var progress: String { "\(counted(restored + deleted)) found changed so far" }

    mutating func add(_ answer: AnswerObject, shownChanges: Int) {
        restored += Int(answer.number("restored") ?? 0)
        deleted += Int(answer.number("deleted") ?? 0)
        kept += Int(answer.number("kept") ?? 0)
        changes += answer.objects("changes").prefix(shownChanges - changes.count)
        previousVersion = previousVersion ?? answer.text("previous_version")
    }

    func sentence(isPlan: Bool) -> String {
        guard !isEmpty || kept > 0 else {
            return "no key has changed since then, apart from values that have expired"
        }
        let verb = isPlan ? " would be" : ""
        let rest = kept == 0 ? "" : "; \(counted(kept)) changed meanwhile and keep their values"
        return "\(counted(restored))\(verb) restored, \(counted(deleted))\(verb) deleted\(rest)"
    }

    func printChanges(_ form: TextForm) {
        for change in changes {
            let verb = change.text("kind") == "delete" ? "delete" : "restore"
            printLine("\(verb)\t" + TextTable.printable(form.text(change.bytes("key") ?? [])))
        }
        let more = restored + deleted - changes.count
        if more > 0 { printLine("and \(more) more") }
    }
}
