/// `martlet token check`: compares a JWT with each token, by the code that a node runs.
///
/// A node's refusal must not reveal the tokens. This command can name them, because it reads them
/// as an admin. The JWT itself is sent nowhere.
internal import API
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import Glibc
internal import HTTP
internal import JOSE
internal import Settings
internal import Terminal
internal import TokenRules

struct CheckTokenCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "check",
        abstract: "Show which token a JWT proves, and why the others do not match.",
        discussion: """
            It needs the role admin. The status is 1 if a node would refuse the JWT.

              martlet token check user.jwt --token-file admin.token
            """)

    @Argument(help: "A file with the JWT, or - for standard input.", completion: .file())
    var file: String

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
        let text = try read()
        let tokens = try await connection.connect().jwtTokens(json: output.isJSON)
        let check = JWTCheck(text, tokens, at: .current)
        if output.isDocument {
            try output.emitDocument(Bytes("\(check.json.text)\n".utf8))
        } else if !check.rows.isEmpty {
            var table = TextTable("token", "result")
            for row in check.rows { table.add(row.name, row.result) }
            emit(Bytes(table.text(aligned: output.isAligned).utf8))
        }
        guard case .failure(let fault) = check.verdict else { return }
        if output.isDocument { throw CommandFailure(.no) }
        let advice =
            switch fault {
            case .unknownIssuer, .audience, .claims:
                "martlet token create --help   # shows how to accept such JWTs"
            default: fault.advice
            }
        throw CommandFailure(.no, "jwt_refused", fault.reason, advice: advice)
    }

    private func read() throws(CommandFailure) -> Bytes {
        // The limit is doubled, so that a JWT that is a little too long gets the node's reason.
        let limit = 2 * Limits.jwtBytes
        switch file == "-" ? readAll(STDIN_FILENO, limit: limit) : readFile(file, limit: limit) {
        case .success(let bytes):
            return Bytes(bytes.split { " \t\r\n".utf8.contains($0) }.joined(separator: " ".utf8))
        case .failure(let error):
            // The argument is not repeated, because it may be the JWT.
            throw CommandFailure(
                .dataWrong, "jwt_unreadable", "the file with the JWT: \(error.reason)",
                advice: "printf %s \"$JWT\" | martlet token check -")
        }
    }
}

private struct JWTCheck {
    /// The caller that a node would derive.
    let verdict: Result<Token, JWTFault>
    private(set) var rows: [(name: String, result: String)] = []

    init(_ text: Bytes, _ tokens: [Token], at wall: WallTime) {
        let unused = PeerSecret(text: "", digest: Secrets.digest(of: []))
        var table = TokenTable(TokenTable.Head(revision: 1, peerSecret: unused, isEnforced: true))
        for token in tokens { table[token.name] = token }
        verdict = Result { () throws(JWTFault) in
            try table.caller(for: JWTVerifier.verify(text, by: table, at: wall).get(), at: wall)
        }
        // If the JWT is malformed, `verdict` already has that fault.
        guard let jwt = try? SignedJWT(text) else { return }
        for token in tokens {
            rows.append((token.name, Self.objection(of: token, to: jwt, at: wall) ?? rank(token)))
        }
    }

    var json: JSONObject {
        var object = JSONObject()
        switch verdict {
        case .success(let caller):
            object.add("accepted", true)
            object.add("token", caller.name)
            if let signIn = caller.signIn { object.add("subject", signIn.subject) }
        case .failure(let fault):
            object.add("accepted", false)
            object.add("reason", fault.reason)
        }
        let results = rows.map { row in
            var result = JSONObject()
            result.add("name", row.name)
            result.add("result", row.result)
            return result
        }
        object.add("tokens", results)
        return object
    }

    private func rank(_ token: Token) -> String {
        guard case .success(let caller) = verdict else { return "matches, but the JWT is refused" }
        return caller.name == token.name ? "applies" : "matches, but \(caller.name) comes first"
    }

    private static func objection(of token: Token, to jwt: SignedJWT, at wall: WallTime) -> String?
    {
        guard let rule = token.terms.jwt else { return "needs a secret" }
        let claims = jwt.claims
        if token.hasExpired(at: wall) { return "has expired" }
        if rule.issuer != claims.issuer { return needs("iss", rule.issuer, not: [claims.issuer]) }
        do throws(JWTFault) {
            _ = try JWTVerifier.verify(jwt, by: token.keys)
        } catch {
            return "has no key that verifies the signature"
                + (rule.source == nil ? "" : "; a request with the JWT would fetch the keys again")
        }
        let audiences = rule.audiences(of: claims)
        guard audiences.contains(rule.audience) else {
            let other = claims.audiences.isEmpty ? rule.audienceClaim : nil
            let name = other.map { "aud or \(String(decoding: $0, as: UTF8.self))" } ?? "aud"
            return needs(name, rule.audience, not: audiences)
        }
        guard let unmet = rule.unmet(by: claims) else { return nil }
        if claims.isUnverifiedEmail(unmet.name) { return "needs email_verified to be true" }
        let name = String(decoding: unmet.name, as: UTF8.self)
        return needs(name, unmet.text, not: claims.texts(of: unmet.name))
    }

    private static func needs(_ name: String, _ wanted: Bytes, not found: [Bytes]) -> String {
        func quoted(_ text: Bytes) -> String { "\"\(String(decoding: text, as: UTF8.self))\"" }
        let values = found.isEmpty ? "none" : found.map(quoted).joined(separator: ", ")
        return "needs \(name) \(quoted(wanted)), and the JWT has \(values)"
    }
}
