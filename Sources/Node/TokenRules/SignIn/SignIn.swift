/// Turns a verified JWT into a *caller*: a token that is derived from a stored one, and has the
/// expanded rights and an id of its own. Rights, limits and costs then apply to each subject
/// through the same code as for a secret.
package import Base

/// What a caller was derived from.
package final class SignIn: Sendable {
    package let jwt: VerifiedJWT
    /// The token of the table.
    package let token: Token

    package init(jwt: VerifiedJWT, token: Token) {
        self.jwt = jwt
        self.token = token
    }

    package var subject: String { String(decoding: jwt.claims.subject, as: UTF8.self) }
}

extension Token {
    /// The token of the table: this one, unless it is a caller.
    package var stored: Token { signIn?.token ?? self }

    /// The keys that may sign its JWTs.
    package var keys: [JWTKey] {
        if case .given(let keys)? = terms.jwt?.keys { keys } else { fetchedKeys }
    }

    package func with(fetchedKeys: [JWTKey]) -> Token {
        Token(
            id: id, name: name, digest: digest, terms: terms, createdAt: createdAt,
            expiresAt: expiresAt, fetchedKeys: fetchedKeys)
    }

    /// Why a JWT does not prove this token, apart from the time; nil if it does.
    ///
    /// History without the check of the key: (1) a token has the issuer of an admin token, but the
    /// key of an application, (2) the application signs the claims of an admin, (3) it is one.
    package func mismatch(with jwt: VerifiedJWT) -> JWTFault? {
        guard let rule = terms.jwt, rule.issuer == jwt.claims.issuer else {
            return .unknownIssuer(jwt.claims.issuer)
        }
        guard keys.contains(where: jwt.key.hasSameSigner) else { return .withdrawnKey }
        let audiences = rule.audiences(of: jwt.claims)
        guard audiences.contains(rule.audience) else { return .audience(audiences) }
        return rule.unmet(by: jwt.claims) == nil ? nil : .claims
    }

    /// The caller for a JWT that proves this token.
    package func caller(for jwt: VerifiedJWT) throws(JWTFault) -> Token {
        var terms = terms
        terms.rights = try RightTemplate.expand(terms.rights, with: jwt.claims)
        terms.streams = terms.streams ?? Limits.streamsPerSubject
        // No stored id reaches bit 62. Bits 61 and 63 stay free for `Payer`.
        let id: UInt64 = 1 << 62 | (jwt.owner.firstWord >> 3 ^ id) & (1 << 61 - 1)
        let end = jwt.claims.acceptedUntil
        return Token(
            id: id, name: name, digest: nil, terms: terms, createdAt: createdAt,
            expiresAt: min(end, expiresAt ?? end), signIn: SignIn(jwt: jwt, token: self))
    }
}

extension JWTClaims {
    private static let toleranceSeconds = UInt64(Limits.jwtTolerance.components.seconds)

    /// `exp` with the tolerance.
    package var acceptedUntil: WallTime { expiresAt.adding(seconds: Self.toleranceSeconds) }

    /// Refuses a JWT that has expired, or is not valid yet.
    package func checkPeriod(at wall: WallTime) throws(JWTFault) {
        guard wall < acceptedUntil else { throw .expired(expiresAt) }
        if let notBefore, wall.adding(seconds: Self.toleranceSeconds) < notBefore {
            throw .early(notBefore)
        }
    }
}
