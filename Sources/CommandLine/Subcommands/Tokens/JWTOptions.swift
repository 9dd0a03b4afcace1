/// The options that say which JWTs prove a token.
internal import API
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import JOSE
internal import JSONBytes
internal import Settings
internal import Terminal
internal import TokenRules

struct JWTOptions: ParsableArguments {
    @Option(help: ArgumentHelp("Accept JWTs with this iss, and no secret.", valueName: "url"))
    var issuer: String?

    @Option(help: ArgumentHelp("The aud that they must have.", valueName: "name"))
    var audience: String?

    @Option(
        help: ArgumentHelp(
            "The claim that replaces a missing aud, as in client_id.", valueName: "name"))
    var audienceClaim: String?

    @Option(
        parsing: .singleValue,
        help: ArgumentHelp(
            "A claim that they must have, as in groups=oncall. Repeat it for several.",
            valueName: "name=value"))
    var claim: [String] = []

    @Flag(help: "Accept all users of the issuer.") var anySubject = false

    @Option(
        help: ArgumentHelp("The address of the issuer's keys. [OpenID discovery]", valueName: "url")
    )
    var jwksUrl: String?

    @Option(
        help: ArgumentHelp("The issuer's key set. Nothing is fetched.", valueName: "file"),
        completion: .file())
    var jwks: String?

    @Option(
        parsing: .singleValue,
        help: ArgumentHelp("The same for a key in PEM. Repeat it for several.", valueName: "file"),
        completion: .file())
    var publicKey: [String] = []

    @Option(
        help: ArgumentHelp("The authority of a private issuer. [the system's]", valueName: "file"),
        completion: .file())
    var caPem: String?

    @Flag(
        help: """
            Accept that the prefixes overlap with those of another issuer, whose users then \
            share their keys with equal subjects of this one.
            """)
    var sharedSubjects = false

    var isGiven: Bool {
        anySubject || !claim.isEmpty || !publicKey.isEmpty
            || [issuer, audience, audienceClaim, jwksUrl, jwks, caPem].contains { $0 != nil }
    }

    private static let adviceOnClaims =
        "Give either --claim NAME=VALUE, or --any-subject for all users of the issuer."

    /// Checks the options of a new token. An update takes the missing ones from the stored token.
    func requireWhole() throws {
        guard isGiven else { return }
        guard issuer != nil, audience != nil else {
            throw ValidationError("A token for JWTs needs both --issuer and --audience.")
        }
        guard anySubject || !claim.isEmpty else { throw ValidationError(Self.adviceOnClaims) }
    }

    func validate() throws {
        let sources = [jwksUrl != nil || caPem != nil, jwks != nil, !publicKey.isEmpty].count { $0 }
        if anySubject, !claim.isEmpty { throw ValidationError(Self.adviceOnClaims) }
        guard conditions.count == claim.count else {
            throw ValidationError("--claim is a name and a value, as in groups=oncall.")
        }
        guard Set(conditions.map(\.name)).count == claim.count else {
            throw ValidationError("Give each --claim once, and create a token for each value.")
        }
        guard sources <= 1 else {
            throw ValidationError(
                "--jwks and --public-key exclude each other, --jwks-url and --ca-pem.")
        }
        guard publicKey.count <= JWTVerifier.attemptsMax else {
            throw ValidationError(
                "Give --public-key at most \(JWTVerifier.attemptsMax) times, or use --jwks.")
        }
    }

    /// Returns the member `jwt` after this change.
    func applied(to stored: AnswerObject) throws -> AnswerObject {
        var rule = stored
        func set(
            _ name: String, _ word: String?, _ value: (String) throws -> AnswerValue = { .text($0) }
        ) throws {
            guard let word else { return }
            rule.set(name, to: word == TokenOptions.removal ? nil : try value(word))
        }
        try set("issuer", issuer)
        try set("audience", audience)
        try set("audience_claim", audienceClaim)
        if anySubject || !claim.isEmpty {
            var claims = AnswerObject()
            for (name, value) in conditions { claims.set(name, to: .text(value)) }
            rule.set("claims", to: anySubject ? nil : .object(claims.members))
            rule.set("any_subject", to: anySubject ? .boolean(true) : nil)
        }
        // Keys are either given or fetched, so one source replaces the other.
        if [jwksUrl, caPem].contains(where: Self.isSource) { rule.set("jwks", to: nil) }
        if Self.isSource(jwks) || !publicKey.isEmpty {
            for name in ["jwks_url", "ca_pem"] { rule.set(name, to: nil) }
        }
        try set("jwks_url", jwksUrl)
        try set("ca_pem", caPem) { .text(try Self.authorities(in: $0)) }
        let issuer = rule.text("issuer") ?? ""
        try set("jwks", jwks) { try Self.value(of: Self.keySet(in: $0, of: issuer)) }
        if !publicKey.isEmpty { rule.set("jwks", to: try Self.value(of: publicKey.map(Self.key))) }
        return rule
    }

    private static func isSource(_ word: String?) -> Bool {
        word != nil && word != TokenOptions.removal
    }

    private static func value(of keys: [JWTKey]) throws -> AnswerValue {
        var json = JSONWriter()
        JWTKey.write(keys, to: &json)
        return .object(try AnswerObject(json.bytes).members)
    }

    /// A value may contain `=`, as the groups of LDAP do.
    private var conditions: [(name: String, value: String)] {
        claim.compactMap { $0.wholeMatch(of: /([^=]+)=(.+)/) }.map { (String($0.1), String($0.2)) }
    }

    // The files are checked here, so that a private key never leaves this machine.

    private static func keySet(in path: String, of issuer: String) throws(CommandFailure)
        -> [JWTKey]
    {
        let advice = "--jwks FILE   # with the document at the issuer's jwks_uri"
        let json = try read(path, limit: Limits.keySetBytes, advice: advice)
        do throws(Problem) {
            return try JSONValue.read(json) { set throws(Problem) in
                try JWTKey.all(in: set, of: Bytes(issuer.utf8), isGiven: true)
            }
        } catch {
            let reason = error.code == .malformedJSON ? "it is not JSON" : error.detail
            throw unusable(path, reason, advice: advice)
        }
    }

    private static func key(in path: String) throws(CommandFailure) -> JWTKey {
        let advice = "openssl pkey -in PRIVATE_KEY -pubout -out public.pem"
        guard let key = JWTKey(pem: try read(path, limit: Limits.keySetBytes, advice: advice))
        else {
            let reason = "it must contain only one public key in PEM: \(JWTKey.usableKinds)"
            throw unusable(path, reason, advice: advice)
        }
        return key
    }

    private static func authorities(in path: String) throws(CommandFailure) -> String {
        let advice = "--ca-pem FILE   # with only the certificate of the issuer's authority"
        let pem = String(
            decoding: try read(path, limit: Limits.authoritiesBytes, advice: advice), as: UTF8.self)
        guard pem.contains("BEGIN CERTIFICATE"), !pem.contains("PRIVATE KEY") else {
            throw unusable(path, "it must contain certificates and no private key", advice: advice)
        }
        return pem
    }

    private static func read(
        _ path: String, limit: Int, advice: String
    ) throws(CommandFailure) -> Bytes {
        try readFile(path, limit: limit).mapError { unusable(path, $0.reason, advice: advice) }
            .get()
    }

    private static func unusable(_ path: String, _ reason: String, advice: String) -> CommandFailure
    {
        CommandFailure(.dataWrong, "keys_unusable", "\(path): \(reason)", advice: advice)
    }
}
