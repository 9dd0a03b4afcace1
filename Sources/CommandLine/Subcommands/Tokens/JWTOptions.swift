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

    func validate() throws {
        let sources = [jwksUrl != nil || caPem != nil, jwks != nil, !publicKey.isEmpty].count { $0 }
        let hasName = issuer != nil || audience != nil || audienceClaim != nil
        guard hasName || anySubject || !claim.isEmpty || sources > 0 else { return }
        guard issuer != nil, audience != nil else {
            throw ValidationError("A token for JWTs needs both --issuer and --audience.")
        }
        guard anySubject == claim.isEmpty else {
            throw ValidationError(
                "Give either --claim NAME=VALUE, or --any-subject for all users of the issuer.")
        }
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

    /// The member `jwt`; nil for a token with a secret.
    func rule() throws(CommandFailure) -> JSONObject? {
        guard let issuer, let audience else { return nil }
        var (rule, claims) = (JSONObject(), JSONObject())
        rule.add("issuer", issuer)
        rule.add("audience", audience)
        if let audienceClaim { rule.add("audience_claim", audienceClaim) }
        for (name, value) in conditions { claims.add(name, value) }
        if anySubject { rule.add("any_subject", true) } else { rule.addRaw("claims", claims.text) }
        if let jwksUrl { rule.add("jwks_url", jwksUrl) }
        if let caPem { rule.add("ca_pem", try Self.authorities(in: caPem)) }
        var keys = try publicKey.map(Self.key(in:))
        if let jwks { keys = try Self.keySet(in: jwks, of: issuer) }
        if !keys.isEmpty {
            var json = JSONWriter()
            JWTKey.write(keys, to: &json)
            rule.addRaw("jwks", String(decoding: json.bytes, as: UTF8.self))
        }
        return rule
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
