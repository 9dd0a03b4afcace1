/// The options that say what a token may do.
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import Settings
internal import Terminal

struct TokenOptions: ParsableArguments {
    enum Role: String, CaseIterable, ExpressibleByArgument {
        case monitor, `operator`, backup, admin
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

    @Option(help: ArgumentHelp("Expire after this time, as in 30d. [never]", valueName: "time"))
    var ttl: String?

    @Option(help: ArgumentHelp("The limit at each node. [none]", valueName: "n"))
    var requestsPerSecond: Int?

    @Option(help: ArgumentHelp("The limit at each node, as in 10MiB. [none]", valueName: "size"))
    var bytesPerSecond: String?

    @Option(help: ArgumentHelp("The limit at each node; see martlet top. [none]", valueName: "n"))
    var workPerSecond: Int?

    @Option(
        help: ArgumentHelp(
            "What each user may store through each node, as in 1MiB. [none]", valueName: "size"))
    var writeBytesPerDay: String?

    @Option(
        help: ArgumentHelp("The limit of open watches and streams. [none]", valueName: "n"))
    var streams: Int?

    @Flag(help: "Log each request of this token.") var audit = false
    @Flag(help: "The prefixes are base64.") var base64 = false
    @OptionGroup var jwt: JWTOptions

    static let adviceOnRights = "--read, --write or --role, as in --read kv:shop/"

    /// Whether the token allows nothing, probably by mistake. A token for JWTs does not count,
    /// because without rights it is a ban.
    var lacksRights: Bool { role == nil && read.isEmpty && write.isEmpty && jwt.issuer == nil }

    func validate() throws {
        if role != nil, jwt.anySubject {
            throw ValidationError("--role needs --claim in place of --any-subject.")
        }
        for right in read + write where !right.hasPrefix("kv:") && !right.hasPrefix("raw:") {
            throw ValidationError(
                "\"\(TextTable.printable(right))\" names no key space: "
                    + "write kv:PREFIX or raw:PREFIX."
            )
        }
        if let bytesPerSecond, ByteSize(bytesPerSecond) == nil {
            throw ValidationError("--bytes-per-second is a size, as in 10MiB.")
        }
        if let writeBytesPerDay, ByteSize(writeBytesPerDay) == nil {
            throw ValidationError("--write-bytes-per-day is a size, as in 1MiB.")
        }
    }

    /// The body of the request. The node checks the limits.
    func body() throws(CommandFailure) -> JSONObject {
        var body = JSONObject()
        if let role { body.add("role", role.rawValue) }
        body.add("rights", rights)
        if let ttl { body.add("ttl_seconds", Int(try secondsToLive(ttl))) }
        if let requestsPerSecond { body.add("requests_per_second", requestsPerSecond) }
        if let size = bytesPerSecond.flatMap(ByteSize.init) {
            body.add("bytes_per_second", size.bytes)
        }
        if let workPerSecond { body.add("work_per_second", workPerSecond) }
        if let size = writeBytesPerDay.flatMap(ByteSize.init) {
            body.add("write_bytes_per_day", size.bytes)
        }
        if let streams { body.add("streams", streams) }
        if audit { body.add("audit", true) }
        if let rule = try jwt.rule() { body.addRaw("jwt", rule.text) }
        return body
    }

    /// Warns of probable mistakes in a token after it has been changed successfully.
    func warnOfMistakes(in name: String, at server: NodeClient) async {
        if jwt.anySubject, !write.isEmpty, writeBytesPerDay == nil {
            let fact =
                "every user of the issuer may write, and one of them can fill a quota or the disk"
            let advice = "martlet token update with the same options and --write-bytes-per-day 1MiB"
            report(Diagnosis(.warning, "no_allowance", fact, advice: advice), format: .text)
        }
        if jwt.issuer != nil { return await server.warnOfSharedSubjects(with: name) }
        if lacksRights {
            let advice = "martlet token update with \(Self.adviceOnRights)"
            let fact = "the token has neither rights nor a role"
            report(Diagnosis(.warning, "no_rights", fact, advice: advice), format: .text)
        }
        warnOfVariable(
            in: (read + write).map { Bytes($0.utf8) },
            advice: "revoke the token, and create it with --issuer and --audience")
    }

    /// One right for each prefix. They are compared as bytes, because different keys can be equal
    /// as Unicode text.
    private var rights: [JSONObject] {
        let (readable, writable) = (read.map { Bytes($0.utf8) }, write.map { Bytes($0.utf8) })
        var seen: Set<Bytes> = []
        return (readable + writable).filter { seen.insert($0).inserted }.map { bytes in
            let space = bytes.prefix { $0 != UInt8(ascii: ":") }
            var right = JSONObject()
            right.add("space", String(decoding: space, as: UTF8.self))
            right.add(
                base64 ? "prefix_base64" : "prefix",
                String(decoding: bytes.dropFirst(space.count + 1), as: UTF8.self))
            right.add("read", readable.contains(bytes))
            right.add("write", writable.contains(bytes))
            return right
        }
    }
}
