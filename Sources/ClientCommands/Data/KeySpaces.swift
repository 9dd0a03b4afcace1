/// The two key spaces of a node, and what differs between the commands for their keys.
///
/// `martlet get` reads the raw space and `martlet kv get` the versioned one. Both are the same
/// generic command, so that arguments, output and exit statuses agree. Only the options of
/// `KeySpaceOptions` differ.
internal import ArgumentParser
internal import Base
internal import HTTP
internal import Settings
internal import Terminal

enum KeyRoutes {
    case raw, versioned

    /// The path prefix. The routes below it are the same in both spaces.
    var path: String { self == .raw ? "/v1/raw" : "/v1" }

    /// The words between `martlet` and the name of a command.
    var group: String { self == .raw ? "" : "kv " }

    var name: String { self == .raw ? "raw space" : "versioned space" }

    var other: KeyRoutes { self == .raw ? .versioned : .raw }
}

/// The options that only the commands of one space have.
protocol KeySpaceOptions {
    associatedtype Moment: MomentOptions
    associatedtype Condition: ConditionOptions
    static var space: KeyRoutes { get }
}

enum RawOptions: KeySpaceOptions {
    typealias Moment = NewestMoment
    typealias Condition = EtagCondition
    static let space = KeyRoutes.raw
}

enum VersionedOptions: KeySpaceOptions {
    typealias Moment = AnyMoment
    typealias Condition = VersionCondition
    static let space = KeyRoutes.versioned
}

// MARK: What a read sees

protocol MomentOptions: ParsableArguments {
    var isNewest: Bool { get }
    /// Returns the version to read, or nil for the newest state.
    func version(at server: NodeClient) async throws(CommandFailure) -> String?
}

extension MomentOptions {
    /// The parameter of a read; empty for the newest state.
    func parameter(at server: NodeClient) async throws(CommandFailure) -> String {
        try await version(at: server).map { "at=\($0)" } ?? ""
    }
}

/// The raw space has no history.
struct NewestMoment: MomentOptions {
    var isNewest: Bool { true }
    func version(at _: NodeClient) -> String? { nil }
}

struct AnyMoment: MomentOptions {
    @Option(
        help: ArgumentHelp(
            "Read the state of this time: \(Moment.forms). [newest]",
            valueName: "time"),
        transform: Moment.init(option:))
    var at: Moment?

    var isNewest: Bool { at == nil }

    func version(at server: NodeClient) async throws(CommandFailure) -> String? {
        try await at?.version(at: server)
    }
}

// MARK: The condition of a write

protocol ConditionOptions: ParsableArguments {
    /// The name of the option, for messages.
    static var option: String { get }
    /// What the condition compares: `etag` or `version`.
    static var tagName: String { get }
    static var exampleTag: String { get }
    /// The name of the condition in a JSON body.
    static var field: String { get }
    /// The entity tag that the present value must have.
    var tag: String? { get }
}

struct EtagCondition: ConditionOptions {
    static let option = "--if-etag"
    static let tagName = "etag"
    static let exampleTag = "a61d53a7d9ee8a8ea9dbd7a9b4aa8c7f"
    static let field = "if_etag"

    @Option(
        help: ArgumentHelp(
            "Only if the present value has this etag, which get --json prints; else exit 1.",
            valueName: "etag"))
    var ifEtag: String?

    var tag: String? { ifEtag }
}

struct VersionCondition: ConditionOptions {
    static let option = "--if-version"
    static let tagName = "version"
    static let exampleTag = "471859200000000000"
    static let field = "if_version"

    @Option(
        help: ArgumentHelp(
            "Only if the present value has this version, which get --json prints; else exit 1.",
            valueName: "version"))
    var ifVersion: String?

    var tag: String? { ifVersion }

    func validate() throws {
        if let ifVersion, ifVersion != "*" { try checkVersion(ifVersion, of: Self.option) }
    }
}

extension ConditionOptions {
    func headers(ifAbsent: Bool = false) -> [ClientHeader] {
        if ifAbsent { return [ClientHeader("if-none-match", "*")] }
        guard let tag else { return [] }
        // The user may give the tag with or without quotes.
        let isQuoted = tag.hasPrefix("\"") || tag == "*"
        return [ClientHeader("if-match", isQuoted ? tag : "\"\(tag)\"")]
    }

    func add(to request: inout JSONObject) {
        if let tag { request.add(Self.field, unquoted(tag)) }
    }
}

/// Removes the quotes that a version or tag has in the `ETag` header.
func unquoted(_ tag: String) -> String { tag.filter { $0 != "\"" } }

private func checkVersion(_ text: String, of option: String) throws {
    if unquoted(text).isDigits, UInt64(unquoted(text)) != nil { return }
    throw ValidationError(
        "\(option) is \"\(TextTable.printable(text))\", and must be a version: a number that "
            + "martlet kv put prints.")
}

// MARK: Keys in messages

/// A key that a command is about.
struct NamedKey {
    var bytes: Bytes
    /// The key as the user gave it, quoted for a command line.
    var word: String
}

extension NodeClient {
    /// The number of further pages that a search for a key of the other space reads.
    private static let emptyPagesMax = 10

    /// A command for keys of the same space, to be pasted.
    func keyCommand(
        _ words: String, _ operand: String? = nil, because reason: String? = nil
    ) -> String {
        command(space.group + words, operand, because: reason)
    }

    /// Prints the answer of a write: in the versioned space also without `json`, because a later
    /// read or condition needs the version.
    func printWritten(_ response: ClientResponse, json: Bool) throws(CommandFailure) {
        if json { return emit(response.body) }
        guard space == .versioned else { return }
        printLine(try AnswerObject(response.body, of: origin).text("version") ?? "")
    }

    /// Whether a key that is missing here exists in the other space.
    func otherSpaceHas(_ key: NamedKey) async -> Bool {
        await isTrueInOtherSpace { (other) throws(CommandFailure) in
            try await other.exchange("HEAD", other.target(ofKey: key.bytes)).status == 200
        }
    }

    /// Warns that a command has left out matching keys, because they are in the other space.
    /// - Parameters:
    ///   - range: the parameters of a scan of the command's keys.
    ///   - effect: what the command has not done with them, as in `exported`.
    func mentionOtherSpace(_ range: [String], not effect: String, advice: String?) async {
        guard await otherSpaceHasKeys(range) else { return }
        warnOfOtherSpace("has matching keys, which are not \(effect)", advice: advice)
    }

    /// The same for one key.
    func mentionOtherSpace(_ key: NamedKey, not effect: String) async {
        guard await otherSpaceHas(key) else { return }
        warnOfOtherSpace(
            "has this key, which is not \(effect)",
            advice: command("\(space.other.group)get", key.word))
    }

    /// This command line for the other space; nil if it is too long to show.
    var lineForOtherSpace: String? {
        let words = ProgramArguments.words
        return pastedCommand(space == .raw ? ["kv"] + words : Array(words.dropFirst()))
    }

    private func warnOfOtherSpace(_ fact: String, advice: String?) {
        let warning = Diagnosis(
            .warning, "other_key_space", "the \(space.other.name) \(fact)", advice: advice)
        report(warning, format: .text)
    }

    private func otherSpaceHasKeys(_ range: [String]) async -> Bool {
        await isTrueInOtherSpace { (other) throws(CommandFailure) in
            let target = other.target("scan", range + ["keys_only=true", "limit=1"])
            let first = try AnswerObject(try await other.call("GET", target).body, of: origin)
            // A page that ends early has only passed deleted or expired keys.
            var page = first
            for _ in 0..<Self.emptyPagesMax where page.objects("entries").isEmpty {
                guard let cursor = page.text("next_cursor") else { break }
                page = try await other.page(from: cursor)
            }
            return !page.objects("entries").isEmpty
        }
    }

    /// Returns false if the request fails, because the result only improves a message.
    private func isTrueInOtherSpace(
        _ isTrue: (NodeClient) async throws(CommandFailure) -> Bool
    ) async -> Bool {
        var other = self
        other.space = space.other
        do throws(CommandFailure) {
            return try await mayReadOtherSpace() ? try await isTrue(other) : false
        } catch {
            return false
        }
    }

    /// Whether the token may read there whatever it may use here. A refused look for a hint would
    /// appear in the audit log as an attempt to reach forbidden keys.
    private func mayReadOtherSpace() async throws(CommandFailure) -> Bool {
        guard hasToken else { return true }
        let response = try await exchange("GET", Bytes("/v1/token".utf8))
        guard response.status == 200 else { return response.status == 404 }
        let token = try AnswerObject(response.body, of: origin)
        let own = space == .raw ? "raw" : "kv"
        let rights = token.objects("rights")
        let readable = rights.filter { $0.text("space") != own && $0.flag("read") == true }
        return rights.filter { $0.text("space") == own }.allSatisfy { right in
            let prefix = right.bytes("prefix") ?? []
            return readable.contains { prefix.starts(with: $0.bytes("prefix") ?? []) }
        }
    }
}
