/// The two key spaces of a node, and what differs between the commands for their keys.
///
/// `martlet raw get` reads the raw space and `martlet kv get` the versioned one. Both are the same
/// generic command, so that arguments, output and exit statuses agree. Only the options of
/// `KeySpaceOptions` differ.
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import HTTPCore
internal import Settings
internal import Terminal

/// The options that only the commands of one space have.
protocol KeySpaceOptions {
    associatedtype Moment: MomentOptions
    associatedtype Condition: ConditionOptions
    associatedtype Rows: RowOptions
    static var space: KeyRoutes { get }
}

enum RawOptions: KeySpaceOptions {
    typealias Moment = NewestMoment
    typealias Condition = EtagCondition
    typealias Rows = AllRows
    static let space = KeyRoutes.raw
}

enum VersionedOptions: KeySpaceOptions {
    typealias Moment = AnyMoment
    typealias Condition = VersionCondition
    typealias Rows = MatchingOptions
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

// MARK: The rows that a write of a range changes

protocol RowOptions: ParsableArguments {
    /// nil unless the user has given an option of a write by a condition.
    var given: MatchingOptions? { get }
}

/// The raw space has no queries.
struct AllRows: RowOptions {
    var given: MatchingOptions? { nil }
}

// MARK: The space of a key outside the data commands

struct KeySpaceFlags: ParsableArguments {
    @Flag(help: "The key is a versioned key, as in martlet kv.") var kv = false
    @Flag(help: "The key is a raw key, as in martlet raw.") var raw = false

    func validate() throws {
        if kv, raw { throw ValidationError("--kv and --raw exclude each other.") }
    }

    /// The space that the flags name. Neither is a default, because the same key may be in both.
    func space(for command: String) throws(CommandFailure) -> KeyRoutes {
        if kv || raw { return kv ? .versioned : .raw }
        let words = ProgramArguments.words
        let end = words.firstIndex(of: "--") ?? words.endIndex
        throw CommandFailure(lackingSpace: command) {
            Array(words[..<end]) + ["--\($0.word)"] + words[end...]
        }
    }
}
