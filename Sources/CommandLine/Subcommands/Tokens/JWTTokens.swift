/// Reads the tokens with `jwt` from a node, and warns if the users of two could be confused.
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

    /// Runs after a token has been changed, so a failure of this check is only a warning too.
    func warnOfSharedSubjects(with name: String) async {
        func warn(_ code: String, _ fact: String, advice: String) {
            report(Diagnosis(.warning, code, fact, advice: advice), format: .text)
        }
        let tokens: [Token]
        do throws(CommandFailure) {
            tokens = try await jwtTokens()
        } catch {
            return warn(
                "tokens_unreadable",
                "the token is stored, but was not compared with the others: "
                    + (error.diagnosis?.fact ?? "they cannot be listed"),
                advice: command("token list"))
        }
        guard let token = tokens.first(where: { $0.name == name }), let rule = token.terms.jwt
        else { return }
        let foreign = tokens.filter { $0.terms.jwt?.issuer != rule.issuer }
        if let other = foreign.first(where: token.sharesPrefix) {
            warn(
                "issuers_share_prefix",
                "the token \(other.name) has another issuer and an overlapping prefix, so a user "
                    + "of one issuer can get the keys of a user of the other",
                advice: "give each issuer its own prefix, as in kv:users/NAME/{sub}/")
        }
        let related = tokens.filter { $0.terms.jwt?.issuer == rule.issuer }
        if let other = related.first(where: { $0.terms.jwt?.keys != rule.keys }) {
            warn(
                "issuer_keys_differ",
                "the token \(other.name) has the same issuer with other keys, and equal subjects "
                    + "of both share their transactions and idempotency keys",
                advice: "give both the same keys, or each signer its own --issuer")
        }
    }
}

extension Token {
    /// Prefixes without variables do not count, because they are shared on purpose.
    fileprivate func sharesPrefix(with other: Token) -> Bool {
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
