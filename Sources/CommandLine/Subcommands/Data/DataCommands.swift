/// `get`, `put` and `delete` below `martlet kv` and `martlet raw`: keys from a shell.
///
/// Values go in and out byte for byte; only a terminal gets a newline after a value that has none.
/// Keys and values that are not text are given and printed in base64 with `--base64`.
internal import API
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import Glibc
internal import HTTPCore
internal import Settings
internal import Terminal

struct TextForm: ParsableArguments {
    @Flag(help: "Keys and values are base64, in the arguments and in the output.")
    var base64 = false

    func bytes(_ text: String, _ what: String) throws(CommandFailure) -> Bytes {
        base64 ? try Self.decoded(text, what) : Bytes(text.utf8)
    }

    static func decoded(_ text: String, _ what: String) throws(CommandFailure) -> Bytes {
        do throws(DecodeError) {
            return try Base64.decode(Bytes(text.utf8))
        } catch {
            throw CommandFailure(
                Diagnosis(
                    .error, "invalid_base64", "\(what) is not base64: \(error)",
                    advice: "printf %s \(shellQuoted(text)) | base64"), .usage)
        }
    }

    func key(_ text: String) throws(CommandFailure) -> NamedKey {
        let key = try bytes(text, "the key")
        // With an empty key, the path would match another route.
        guard !key.isEmpty else {
            throw CommandFailure(
                Diagnosis(
                    .error, "key_empty", "a key has at least one byte",
                    advice: "the same with a key   # a variable of the shell may be empty"), .usage)
        }
        return NamedKey(bytes: key, word: shown(text))
    }

    /// Quotes a key for a suggested command line.
    func shown(_ key: String) -> String {
        (base64 ? "--base64 " : "") + (key.hasPrefix("-") ? "-- " : "") + shellQuoted(key)
    }

    /// An option whose value is a key, for a suggested command line.
    func option(_ name: String, _ key: String) -> String {
        name + (key.hasPrefix("-") ? "=" : " ") + shellQuoted(key) + (base64 ? " --base64" : "")
    }

    /// The query parameter that selects the encoding of a JSON response.
    var query: String { base64 ? "encoding=base64" : "" }

    /// Bytes as this command prints them.
    func text(_ bytes: Bytes) -> Bytes { base64 ? Base64.encode(bytes) : bytes }

    /// Refuses `--base64` on a command that takes no key and prints the node's document unchanged.
    func refuseIfIgnored(by output: OutputOptions) throws(CommandFailure) {
        try refuseIgnored(
            ["--base64": base64 && output.isDocument], "on this command's JSON or YAML")
    }

    /// Refuses a prefix such as `users/{sub}/`, which would silently match no key.
    func refuseVariable(in prefix: String?) throws(CommandFailure) {
        if let prefix, !base64 { try Self.refuseVariable(in: prefix) }
    }

    static func refuseVariable(in text: String) throws(CommandFailure) {
        guard let variable = Key(Bytes(text.utf8)).apparentVariable else { return }
        throw CommandFailure(
            .usage, "variable_is_literal",
            "\(variable) would match only keys with these braces, because only the rights of a "
                + "token for JWTs have variables",
            advice: "end the prefix before the braces; or give it with --base64 to mean them")
    }
}

struct GetCommand<Space: KeySpaceOptions>: AsyncParsableCommand {
    static var configuration: CommandConfiguration {
        let get = "martlet \(Space.space.group)get"
        let tag = Space.Condition.tagName
        let old =
            Space.space == .raw
            ? "" : "\n  \(get) greeting --at 5m                # five minutes ago"
        return CommandConfiguration(
            commandName: "get",
            abstract: "Print the value of a \(Space.space == .raw ? "raw" : "versioned") key.",
            discussion: """
                The value is printed exactly as it was stored. If the key does not exist,
                the exit status is 1.

                  \(get) greeting
                  \(get) greeting --json             # also its \(tag) and expiry time
                  \(get) photo.png --file photo.png\(old)
                """)
    }

    @Argument(help: "The key.") var key: String

    @Option(
        help: ArgumentHelp(
            "Write the value to this file. If the key does not exist, the file stays as it is.",
            valueName: "file"),
        completion: .file())
    var file: String?

    // A range at the end looks like an option.
    @Option(
        parsing: .unconditional,
        help: ArgumentHelp(
            "Only these bytes, as in 0-99, 100-, or -8 for the last eight.", valueName: "range"))
    var bytes: String?

    @OptionGroup var moment: Space.Moment
    @OptionGroup var form: TextForm
    @Flag(
        help:
            "Print the node's answer as JSON: also the \(Space.Condition.tagName) and expiry time.")
    var json = false
    @OptionGroup var values: ValueForm
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        try values.check(base64: form.base64)
        if json, file != nil { throw ValidationError("--json and --file exclude each other.") }
        if values.valueJson, !json { throw ValidationError("--value-json needs --json.") }
        if json, bytes != nil { throw ValidationError("--json and --bytes exclude each other.") }
        if let bytes, !Self.isRange(bytes) {
            throw ValidationError("--bytes is FIRST-LAST, FIRST- or -COUNT, as in 0-99.")
        }
        if file == "" {
            throw ValidationError(
                "--file has no name; without --file the value goes to standard output.")
        }
    }

    /// A node would answer a malformed range with the whole value.
    private static func isRange(_ text: String) -> Bool {
        guard let ends = text.wholeMatch(of: /([0-9]{0,18})-([0-9]{0,18})/) else { return false }
        return text != "-" && Int(ends.1) ?? 0 <= Int(ends.2) ?? .max
    }

    func run() async throws {
        let key = try form.key(key)
        var server = try connection.connect(to: Space.space)
        server.readVersion = try await moment.version(at: server)
        let moment = server.readVersion.map { "at=\($0)" } ?? ""
        if json {
            let name = String(decoding: Base64.encodeForURL(key.bytes), as: UTF8.self)
            let target = server.target(
                "entry", ["key_base64=\(name)", form.query, values.query, moment])
            return emit(try await server.call("GET", target, key: key, json: true).body)
        }
        let target = server.target(ofKey: key.bytes, [moment, bytes == nil ? "" : "type=bytes"])
        let range = bytes.map { [ClientHeader("range", "bytes=\($0)")] } ?? []
        let value = form.text(try await server.call("GET", target, headers: range, key: key).body)
        if let file {
            let output = OutputFile(path: file)
            guard case .failure(let error) = output.write(value, until: server.deadline) else {
                return
            }
            throw output.failure(error, elsewhere: server.keyCommand("get", "\(key.word) > FILE"))
        }
        let needsNewline =
            form.base64 || (StandardStream.isInteractive(STDOUT_FILENO) && value.last != 0x0A)
        emit(needsNewline ? value + [0x0A] : value)
    }
}

struct PutCommand<Space: KeySpaceOptions>: AsyncParsableCommand {
    static var configuration: CommandConfiguration {
        let put = "martlet \(Space.space.group)put"
        let printed = Space.space == .raw ? "" : " Prints the version of the change."
        return CommandConfiguration(
            commandName: "put",
            abstract: "Store a value under a key.\(printed)",
            discussion: """
                Replaces the value that the key has. The new value is on disk when the
                command ends. A condition that does not hold changes nothing and gives exit
                status 1.

                  \(put) greeting hello
                  \(put) photo.png < photo.png
                  \(put) lock/job me --if-absent --ttl 30s
                  \(put) -- temperature -5     # after -- nothing is an option
                """)
    }

    @Argument(help: "The key.") var key: String
    @Argument(help: "The value. It is read from standard input if it is `-` or left out.")
    var value: String?

    @Option(
        help: ArgumentHelp(
            "Delete the key after this time, as in 60s or 7d. [never]", valueName: "time"))
    var ttl: String?

    @Flag(help: "Store the value only if the key does not exist.") var ifAbsent = false

    @OptionGroup var condition: Space.Condition
    @OptionGroup var form: TextForm
    @Flag(help: "Print the node's answer, with the new \(Space.Condition.tagName), as JSON.")
    var json = false
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        if ifAbsent, condition.tag != nil {
            throw ValidationError(
                "--if-absent and \(Space.Condition.option) exclude each other.")
        }
    }

    func run() async throws {
        let key = try form.key(key)
        var query = [form.query]
        if let ttl { query.append("ttl_seconds=\(try secondsToLive(ttl))") }
        let input = ValueInput(
            value: value, form: form, command: "\(Space.space.group)put \(shellQuoted(self.key))")
        let (bytes, server) = try input.read(for: connection, in: Space.space)
        let response = try await server.call(
            "PUT", server.target(ofKey: key.bytes, query),
            headers: condition.headers(ifAbsent: ifAbsent), body: bytes, changes: .key, key: key,
            json: json)
        try server.printWritten(response, json: json)
    }
}

/// The value of `--ttl`.
func secondsToLive(_ text: String) throws(CommandFailure) -> Int64 {
    if let seconds = TimeSpan(text)?.wholeSeconds, 1...Int64(Limits.timeToLiveSecondsMax) ~= seconds
    {
        return seconds
    }
    let isUnixTime = text.isDigits && Int64(text).map { $0 >= TimeSpan.unixSecondsMin } == true
    let rule =
        isUnixTime
        ? "which is a Unix time and not a duration"
        : "and must be whole seconds, from 1s to \(Limits.timeToLiveSecondsMax / 86_400)d"
    throw CommandFailure(
        Diagnosis(
            .error, "invalid_ttl", "the time to live is \"\(TextTable.printable(text))\", \(rule)",
            advice: "--ttl 60s"), .usage)
}

struct DeleteCommand<Space: KeySpaceOptions>: AsyncParsableCommand {
    static var configuration: CommandConfiguration {
        let delete = "martlet \(Space.space.group)delete"
        let printed = Space.space == .raw ? "" : " Prints the version of the change."
        return CommandConfiguration(
            commandName: "delete",
            abstract: "Delete a key, or all keys with a prefix.",
            discussion: """
                A key that does not exist counts as deleted.\(printed)

                  \(delete) greeting
                  \(delete) --prefix tmp/ --dry-run   # counts them first
                  \(delete) --prefix tmp/ --yes

                More than 100,000 keys, or more than the node deletes within --timeout, are
                deleted in several requests. If the command is interrupted, some of the keys
                are left.
                """)
    }

    @Argument(help: "The key.") var key: String?

    @Option(
        help: ArgumentHelp("Delete all keys that begin with this text.", valueName: "prefix"))
    var prefix: String?

    @Flag(help: "With --prefix: print how many keys there are, and delete nothing.")
    var dryRun = false
    @Flag(help: "With --prefix: confirm that they are to be deleted.") var yes = false

    @OptionGroup var condition: Space.Condition
    @OptionGroup var form: TextForm
    @Flag(help: "Print the node's answer as JSON.") var json = false
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        if (key == nil) == (prefix == nil) {
            throw ValidationError("Give a key or --prefix, and not both.")
        }
        if prefix == "" {
            throw ValidationError(
                "An empty prefix would remove everything; for that send {\"all\":true} "
                    + "with POST to \(Space.space.path)/delete-range.")
        }
        if prefix != nil, !yes, !dryRun {
            throw ValidationError("Removing a whole prefix needs --yes, or --dry-run to count.")
        }
        if prefix == nil, yes || dryRun {
            throw ValidationError("--yes and --dry-run go with --prefix.")
        }
        if prefix != nil, condition.tag != nil {
            throw ValidationError("\(Space.Condition.option) goes with one key.")
        }
    }

    func run() async throws {
        let server = try connection.connect(to: Space.space)
        if let prefix { return try await delete(prefix: prefix, at: server) }
        let key = try form.key(key ?? "")
        let response = try await server.call(
            "DELETE", server.target(ofKey: key.bytes, [form.query]),
            headers: condition.headers(), changes: .key, key: key, json: json)
        try server.printWritten(response, json: json)
    }

    private func delete(prefix: String, at server: NodeClient) async throws {
        let bytes = try form.bytes(prefix, "the prefix")
        try await SQLTables(at: server).refuseSeparation(in: KeyRange(prefix: Key(bytes))) { _ in
            "use DELETE, TRUNCATE or DROP TABLE in PostgreSQL"
        }
        var request = JSONObject()
        request.add("prefix_base64", String(decoding: Base64.encode(bytes), as: UTF8.self))
        if dryRun { request.add("dry_run", true) }
        var response = try await server.deleteRange(request, changes: dryRun ? .nothing : .key)
        // Like every versioned write, the deletion gets a second timeout. Parts would not be
        // atomic, and the first attempt has filled the caches.
        if Space.space == .versioned, !dryRun,
            ServerProblem(response).code == ProblemCode.deadlineExceeded.rawValue
        {
            response = try await server.deleteRange(request, changes: .key)
        }
        var deletion = PartedDeletion(KeyRange(prefix: Key(bytes)), at: server)
        let body =
            if dryRun {
                try server.success(response, changes: .key, json: json).body
            } else if PartedDeletion.helps(after: response) {
                try await deletion.run()
            } else {
                try server.success(ofDeletion: response, json: json).body
            }
        let answer = try AnswerObject(body, of: server.origin)
        let count = answer.number("count") ?? 0
        let option = form.option("--prefix", prefix)
        if json {
            emit(body)
        } else {
            printLine(counted(count) + (dryRun ? " would be removed" : " removed"))
        }
        if Space.space == .versioned, !json, !dryRun, count > 0,
            let first = UInt64(deletion.firstVersion ?? answer.text("version") ?? ""), first > 0
        {
            // Standard output stays the one line that scripts read.
            let undo = server.keyCommand(
                "undo --to \(first - 1) \(option)", because: "takes this back")
            writeLine("     undo: \(undo)", to: STDERR_FILENO)
        }
    }
}
