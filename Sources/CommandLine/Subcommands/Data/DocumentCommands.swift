/// `martlet kv patch` and `kv insert`: writes whose value or key the node determines.
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import HTTPCore
internal import JSONPatches
internal import Settings

struct PatchCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "patch",
        abstract: "Change members of a JSON value. Prints the version of the change.",
        discussion: """
            An object sets its members, and removes those that are null (RFC 7396). An
            array has the steps of a JSON Patch (RFC 6902), and also increment, min, max,
            append and remove_elements. The value keeps its expiry. If the key is missing
            or a step does not apply, nothing changes and the exit status is 1.

              martlet kv patch users/1 '{"city":"Paris","phone":null}'
              martlet kv patch posts/1 '[{"op":"increment","path":"/likes","value":1}]'
              martlet kv patch settings --create < changes.json

            With --prefix and --where instead of a key, it changes what kv query finds.
            \(MatchingWrite.help)

              martlet kv patch --prefix jobs/ --where age:int64.gt.3 '{"old":true}' --yes

            If a patch must not apply twice, give --idempotency-key. You can then repeat
            the command even after it was killed.
            """)

    @Argument(help: "The key. Leave it out for a patch by a condition.") var key: String?
    @Argument(help: "The patch. It is read from standard input if it is `-` or left out.")
    var patch: String?

    @Flag(help: "Let a missing key start as {}.") var create = false

    @Flag(help: "Set the members of an object even if it resembles a step, with op and path.")
    var merge = false

    @Option(
        help: ArgumentHelp("Delete a new key after this time, as in 60s or 7d.", valueName: "time"))
    var ttl: String?

    @Flag(help: "Print the new value instead of the version. It may have up to 64 KiB.")
    var printValue = false

    @Option(
        help: ArgumentHelp(
            "With a condition: patch rows whose keys begin with this text.", valueName: "prefix"))
    var prefix: String?

    @Flag(help: "With a condition: print how many rows match, and change nothing.")
    var dryRun = false
    @Flag(help: "With a condition: confirm that the rows are to be changed.") var yes = false

    @OptionGroup var rows: MatchingOptions
    @OptionGroup var condition: VersionCondition
    @OptionGroup var form: TextForm
    @Flag(help: "Print the node's answer as JSON.") var json = false
    @OptionGroup var repetition: RepetitionOptions
    @OptionGroup var connection: ConnectionOptions

    private var isByCondition: Bool { rows.given != nil || prefix != nil }

    func validate() throws {
        if isByCondition {
            // The only argument is the patch.
            return try rows.check(
                prefix: prefix, hasKey: patch != nil, isConfirmed: yes || dryRun,
                forOneKey: [
                    "--create": create, "--merge": merge, "--ttl": ttl != nil,
                    "--print-value": printValue, VersionCondition.option: condition.tag != nil,
                ])
        }
        if key == nil { throw ValidationError("Give a key, or --prefix and --where.") }
        if yes || dryRun {
            throw ValidationError("--yes and --dry-run go with --prefix and --where.")
        }
        if ttl != nil, !create {
            throw ValidationError("--ttl needs --create. martlet kv touch changes an expiry.")
        }
    }

    func run() async throws {
        if isByCondition { return try await patchRows(with: key) }
        let key = try form.key(key ?? "")
        var query = [
            form.query, create ? "create=true" : "", printValue ? "return_entry=true" : "",
        ]
        if let ttl { query.append("ttl_seconds=\(try secondsToLive(ttl))") }
        let input = ValueInput(value: patch, form: form, command: "kv patch \(key.word)")
        var (body, server) = try input.read(for: connection, in: .versioned)
        server.repetition = repetition
        if merge { try Self.requireObject(body) }
        let type = merge ? "application/merge-patch+json" : "application/json"
        let response = try await server.call(
            "PATCH", server.target(ofKey: key.bytes, query),
            headers: condition.headers() + [ClientHeader("content-type", type)],
            body: body, changes: .key, key: key, json: json)
        guard printValue, !json else { return try server.printWritten(response, json: json) }
        let entry = try AnswerObject(response.body, of: server.origin).object("entry")
        emit(form.text(entry?.bytes("value") ?? []) + [0x0A])
    }

    private func patchRows(with argument: String?) async throws {
        func write(at server: NodeClient) throws -> MatchingWrite {
            try MatchingWrite(rows, prefix: prefix, form: form, json: json, at: server)
        }
        if dryRun { return try await write(at: connection.connect(to: .versioned)).count(.patch) }
        let input = ValueInput(value: argument, form: form, command: "kv patch [OPTIONS]")
        let (body, server) = try input.read(for: connection, in: .versioned)
        let text = Bytes(body.trimmingPrefix("\u{FEFF}".utf8))
        guard let kind = Patch.kind(ofJSON: text) else {
            throw CommandFailure(
                .dataWrong, "invalid_argument",
                "the patch is no JSON object, and no array of steps",
                advice: "the same with the patch as the only argument, without a key")
        }
        try await write(at: server).run(
            kind == .merge ? .merge : .patch, value: text, name: repetition.idempotencyKey)
    }

    /// By RFC 7396, any other merge patch would replace the whole value.
    private static func requireObject(_ body: Bytes) throws(CommandFailure) {
        let text = body.trimmingPrefix("\u{FEFF}".utf8).drop(while: " \t\r\n".utf8.contains)
        guard text.first != UInt8(ascii: "{") else { return }
        throw CommandFailure(
            .dataWrong, "invalid_argument", "--merge needs a JSON object",
            advice: "leave out --merge for an array of steps; martlet kv put replaces a value")
    }
}

struct InsertCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "insert",
        abstract: "Store a value under a new key, and print that key.",
        discussion: """
            The key is the prefix and 20 digits. A later insert gets a greater key.

              martlet kv insert posts/ '{"title":"Hi"}'
              martlet kv insert uploads/ --ttl 1d < photo.png
            """)

    @Argument(help: "The beginning of the key. It ends with /.") var prefix: String
    @Argument(help: "The value. It is read from standard input if it is `-` or left out.")
    var value: String?

    @Option(
        help: ArgumentHelp(
            "Delete the key after this time, as in 60s or 7d. [never]", valueName: "time"))
    var ttl: String?

    @OptionGroup var form: TextForm
    @Flag(help: "Print the node's answer, with the key and its version, as JSON.") var json = false
    @OptionGroup var repetition: RepetitionOptions
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
        let bytes = try form.bytes(prefix, "the prefix")
        guard bytes.last == UInt8(ascii: "/") else {
            throw CommandFailure(
                Diagnosis(
                    .error, "invalid_prefix", "the prefix of a new key must end with /",
                    advice: "add the /; martlet kv put stores a key that you name"), .usage)
        }
        var query = [form.query]
        if let ttl { query.append("ttl_seconds=\(try secondsToLive(ttl))") }
        let input = ValueInput(value: value, form: form, command: "kv insert \(form.shown(prefix))")
        var (body, server) = try input.read(for: connection, in: .versioned)
        server.repetition = repetition
        let response = try await server.call(
            "POST", server.target(ofKey: bytes, query), body: body, changes: .key, json: json)
        if json { return emit(response.body) }
        let key = try AnswerObject(response.body, of: server.origin).bytes("key")
        emit(form.text(key ?? []) + [0x0A])
    }
}
