/// Chooses the token that a JWT proves.
package import Base

extension TokenTable {
    package var hasJWTs: Bool { !byIssuer.tokens.isEmpty }

    /// The tokens with `jwt`, in the order of their names.
    package var jwtTokens: [Token] { byIssuer.tokens.values.joined().sorted { $0.name < $1.name } }

    /// In the order in which they apply: bans first, then by the most claims, and then by name.
    package func tokens(ofIssuer issuer: Bytes) -> [Token] { byIssuer.tokens[issuer] ?? [] }

    /// Throws the fault of the token with which the JWT has passed the most checks.
    package func caller(for jwt: VerifiedJWT, at wall: WallTime) throws(JWTFault) -> Token {
        try jwt.claims.checkPeriod(at: wall)
        var nearest = JWTFault.unknownIssuer(jwt.claims.issuer)
        for token in tokens(ofIssuer: jwt.claims.issuer) where !token.hasExpired(at: wall) {
            guard let fault = token.mismatch(with: jwt) else {
                return try (ban(of: jwt, from: token, at: wall) ?? token).caller(for: jwt)
            }
            switch (nearest, fault) {
            case (.claims, _), (.audience, .withdrawnKey), (.audience, .audience([])): break
            default: nearest = fault
            }
        }
        throw nearest
    }

    /// A ban grants nothing, so it needs neither the keys nor the `audience_claim` of the token
    /// that it overrides. History otherwise: (1) a user's token reads the audience from `azp`, (2)
    /// the ban does not say so, (3) the user stays signed in.
    private func ban(of jwt: VerifiedJWT, from token: Token, at wall: WallTime) -> Token? {
        tokens(ofIssuer: jwt.claims.issuer).prefix(while: \.isBan).first { ban in
            guard let rule = ban.terms.jwt, !ban.hasExpired(at: wall) else { return false }
            return rule.audience == token.terms.jwt?.audience && rule.unmet(by: jwt.claims) == nil
        }
    }
}

extension Token {
    /// Whether it selects some users of an issuer, and gives them nothing.
    fileprivate var isBan: Bool {
        terms.jwt?.claims.isEmpty == false && terms.rights.isEmpty && terms.role == nil
    }
}

/// The tokens with `jwt` by their issuer, in the order in which they apply.
struct IssuerIndex: Sendable {
    private(set) var tokens: [Bytes: [Token]] = [:]

    mutating func insert(_ token: Token) {
        guard let issuer = token.terms.jwt?.issuer else { return }
        let place = place(of: token, issuer)
        tokens[issuer, default: []].insert(token, at: place)
    }

    mutating func remove(_ token: Token) {
        guard let issuer = token.terms.jwt?.issuer else { return }
        let place = place(of: token, issuer)
        tokens[issuer]?.remove(at: place)
        if tokens[issuer]?.isEmpty == true { tokens[issuer] = nil }
    }

    private func place(of token: Token, _ issuer: Bytes) -> Int {
        func rank(_ token: Token) -> (Int, Int, String) {
            (token.isBan ? 0 : 1, -(token.terms.jwt?.claims.count ?? 0), token.name)
        }
        let list = tokens[issuer] ?? []
        var (low, high) = (0, list.count)
        while low < high {
            let middle = (low + high) / 2
            if rank(list[middle]) < rank(token) { low = middle + 1 } else { high = middle }
        }
        return low
    }
}
