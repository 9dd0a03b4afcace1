/// The options that say what a token may do. Each changes one member of the token, and leaves the
/// others as they are, so that an omission never widens the rights of a token that exists.
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import Settings
internal import Terminal

struct TokenOptions: ParsableArguments {
    enum Role: String, CaseIterable, ExpressibleByArgument {
        case monitor, `operator`, backup, admin
        case removed = "none"
    }

    @Option(
        parsing: .singleValue,
        help: ArgumentHelp(
            "May read the keys with this prefix, as in kv:shop/ or raw:cache/; kv: alone means "
                + "all. Repeat it for several.", valueName: "space:prefix"))
    var read: [String] = []

    @Option(
        parsing: .singleValue,
        help: ArgumentHelp(
            "May write them. Conditions and increments also need --read.",
            valueName: "space:prefix"))
    var write: [String] = []

    @Option(help: "What it may do with the cluster. An admin may also use all keys.")
    var role: Role?

    @Option(help: ArgumentHelp("Expire after this time, as in 30d, or never.", valueName: "time"))
    var ttl: String?

    @Option(help: ArgumentHelp("The limit at each node.", valueName: "n"))
    var requestsPerSecond: String?

    @Option(help: ArgumentHelp("The limit at each node, as in 10MiB.", valueName: "size"))
    var bytesPerSecond: String?

    @Option(help: ArgumentHelp("The limit at each node; see martlet top.", valueName: "n"))
    var workPerSecond: String?

    @Option(
        help: ArgumentHelp(
            "What each user may store through each node, as in 1MiB, or none for no limit. "
                + "--write with --any-subject needs it.", valueName: "size"))
    var writeBytesPerDay: String?

    @Option(help: ArgumentHelp("The limit of open watches and streams.", valueName: "n"))
    var streams: String?

    @Flag(inversion: .prefixedNo, exclusivity: .exclusive, help: "Log each request of this token.")
    var audit: Bool?

    @Flag(help: "The prefixes are base64.") var base64 = false
    @OptionGroup var jwt: JWTOptions

    /// The value of an option that removes its member.
    static let removal = "none"

    func validate() throws {
        for prefixes in [read, write] where prefixes != [Self.removal] {
            for right in prefixes where !right.hasPrefix("kv:") && !right.hasPrefix("raw:") {
                throw ValidationError(
                    "\"\(TextTable.printable(right))\" names no key space: "
                        + "write kv:PREFIX or raw:PREFIX.")
            }
        }
        _ = try limits()
    }

    /// Returns the members of a token after this change. The node checks their values.
    func applied(to stored: TokenBody) throws -> TokenBody {
        var body = stored
        if let role { body["role"] = role == .removed ? nil : .text(role.rawValue) }
        if !read.isEmpty { body.allow("read", only: try prefixes(read)) }
        if !write.isEmpty { body.allow("write", only: try prefixes(write)) }
        if let ttl {
            body["ttl_seconds"] = ttl == "never" ? nil : .number(UInt64(try secondsToLive(ttl)))
        }
        for (name, limit) in try limits() { body[name] = limit.map { .number($0) } }
        if let audit { body["audit"] = .boolean(audit) }
        if jwt.isGiven { body["jwt"] = .object(try jwt.applied(to: stored.rule).members) }
        return body
    }

    /// The limits that are given, by the names of their members; nil for a removal.
    private func limits() throws -> [(name: String, limit: UInt64?)] {
        let texts: KeyValuePairs = [
            "requests_per_second": requestsPerSecond, "bytes_per_second": bytesPerSecond,
            "work_per_second": workPerSecond, "write_bytes_per_day": writeBytesPerDay,
            "streams": streams,
        ]
        return try texts.compactMap { name, text in
            guard let text else { return nil }
            guard text != Self.removal else { return (name, nil) }
            let isSize = name.contains("bytes")
            guard let limit = isSize ? ByteSize(text).map({ UInt64($0.bytes) }) : UInt64(text)
            else {
                let form = isSize ? "a size, as in 10MiB" : "a number"
                throw ValidationError("--\(name.replacing("_", with: "-")) is \(form), or none.")
            }
            return (name, limit)
        }
    }

    private func prefixes(_ words: [String]) throws(CommandFailure) -> [AnswerObject] {
        var prefixes: [AnswerObject] = []
        for word in words where word != Self.removal {
            // A combining mark at the start of the prefix would join the colon in a `Character`.
            let space = word.utf8.prefix { $0 != UInt8(ascii: ":") }
            let text = String(decoding: word.utf8.dropFirst(space.count + 1), as: UTF8.self)
            if base64 { _ = try TextForm.decoded(text, "the prefix") }
            var prefix = AnswerObject()
            prefix.set("space", to: .text(Bytes(space)))
            prefix.set(base64 ? "prefix_base64" : "prefix", to: .text(text))
            prefixes.append(prefix)
        }
        return prefixes
    }
}
