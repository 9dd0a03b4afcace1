/// `get` and `put` below `martlet kv` and `martlet raw`: keys from a shell.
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
