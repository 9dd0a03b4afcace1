/// Reads the tokens with `jwt` from a node, and compares a changed token with them.
internal import API
internal import Base
internal import CommandSupport
internal import HTTPCore
internal import Settings
internal import Terminal
internal import TokenRules

extension NodeClient {
    func jwtTokens(json: Bool = false) async throws(CommandFailure) -> [Token] {
        var tokens: [Token] = []
        try await forEachTokenPage(json: json) { body, _ throws(CommandFailure) in
            do throws(Problem) {
                try JSONValue.read(body) { page throws(Problem) in
                    try page["tokens"]?.forEachElement { token throws(Problem) in
                        if token["jwt"] != nil { tokens.append(try Token.shown(in: token)) }
                    }
                }
            } catch {
                throw CommandFailure(
                    .dataWrong, "tokens_unreadable",
                    "this program cannot read a token of \(origin): \(error.detail)",
                    advice: "use the same release of martlet as the node")
            }
        }
        return tokens
    }

    /// Refuses a change with which a user would get the keys of another, or a ban would not apply.
    /// A conflict that the stored token already has does not prevent other changes.
    func checkSubjects(of body: TokenBody, named name: String, mayShare: Bool) async throws {
        let token: Token
        do throws(Problem) {
            token = try JSONValue.read(Bytes(body.json.text.utf8), Token.shown)
        } catch {
            throw CommandFailure(
                .dataWrong, error.code.rawValue, error.detail,
                advice: "martlet token create --help")
        }
        let all = try await jwtTokens()
        let (stored, others) = (all.first { $0.name == name }, all.filter { $0.name != name })
        if !mayShare,
            let other = others.first(where: {
                token.sharesSubjects(with: $0) && stored?.sharesSubjects(with: $0) != true
            })
        {
            throw CommandFailure(
                .dataWrong, "issuers_share_prefix",
                "the token \(other.name) has another issuer and an overlapping prefix, so a user "
                    + "of one issuer would get the keys of a user of the other",
                advice: "give each issuer its own prefix, as in kv:users/NAME/{sub}/; or add "
                    + "--shared-subjects if equal subjects are the same user")
        }
        let related = others.filter { $0.terms.jwt?.issuer == token.terms.jwt?.issuer }
        let differing = related.filter { $0.terms.jwt?.keys != token.terms.jwt?.keys }
        guard let other = differing.first else { return }
        let fact = "the token \(other.name) has the same issuer with other keys"
        if body.allowsNothing, stored == nil, differing.count == related.count {
            throw CommandFailure(
                .dataWrong, "issuer_keys_differ", fact + ", so the ban may not match its JWTs",
                advice: command("token show --json", other.name, because: "give the same keys"))
        }
        let warning = Diagnosis(
            .warning, "issuer_keys_differ",
            fact + ", and equal subjects of both share their transactions and idempotency keys",
            advice: "give both the same keys, or each signer its own --issuer")
        report(warning, format: .text)
    }
}

extension Token {
    /// Prefixes without variables do not count, because they are shared on purpose.
    fileprivate func sharesSubjects(with other: Token) -> Bool {
        guard terms.jwt?.issuer != other.terms.jwt?.issuer else { return false }
        let theirs = other.variablePrefixes
        return variablePrefixes.contains { a in
            theirs.contains { b in
                a.right.space == b.right.space && zip(a.start, b.start).allSatisfy { $0 == $1 }
            }
        }
    }

    private var variablePrefixes: [(right: KeyRight, start: Bytes)] {
        terms.rights.compactMap { right in
            // `Token.shown` has accepted each template.
            guard let template = try? RightTemplate(right.prefix), !template.variables.isEmpty
            else { return nil }
            return (right, template.start)
        }
    }
}
