/// Checks the form and the signature of a JWT, on any thread. The gateway checks its times and
/// claims, because that result changes while the JWT is cached.
internal import API
package import Base
private import CSignatures
package import TokenRules

package enum JWTVerifier {
    /// The most keys that are tried for one JWT. Only a missing or repeated `kid` needs several.
    package static let attemptsMax = 4

    package static func verify(
        _ text: Bytes, by table: TokenTable, withdrawn: WithdrawnKeys = WithdrawnKeys(),
        at wall: WallTime
    ) -> Result<VerifiedJWT, JWTFault> {
        Result { () throws(JWTFault) in
            let jwt = try SignedJWT(text)
            let tokens = table.tokens(ofIssuer: jwt.claims.issuer)
            guard !tokens.isEmpty else { throw .unknownIssuer(jwt.claims.issuer) }
            do throws(JWTFault) {
                return try verify(jwt, by: tokens.lazy.flatMap { $0.keys })
            } catch {
                // History: (1) a client is idle while its JWT expires and the key is withdrawn,
                // (2) it gets 503 because no fetch is possible, (3) it renews only after a 401.
                try jwt.claims.checkPeriod(at: wall)
                let former = withdrawn.keys(ofIssuer: jwt.claims.issuer)
                guard signer(of: jwt, among: former).key != nil else { throw error }
                throw .formerKey(issuer: jwt.claims.issuer)
            }
        }
    }

    package static func verify(
        _ jwt: SignedJWT, by keys: some Sequence<JWTKey>
    ) throws(JWTFault) -> VerifiedJWT {
        let (key, isKnown) = signer(of: jwt, among: keys)
        if let key {
            return VerifiedJWT(claims: jwt.claims, key: key, owner: owner(of: jwt.claims))
        }
        let issuer = jwt.claims.issuer
        throw isKnown ? .signature(issuer: issuer) : .unknownKey(issuer: issuer, id: jwt.keyID)
    }

    /// Tries the keys with the JWT's `kid` first, and then the keys without a `kid`. For a JWT
    /// without a `kid`, any key may fit.
    /// - Returns: the key that verifies the JWT, and whether any key has its `kid`.
    private static func signer(
        of jwt: SignedJWT, among keys: some Sequence<JWTKey>
    ) -> (key: JWTKey?, isKnown: Bool) {
        var (named, others) = ([JWTKey](), [JWTKey]())
        var isKnown = false
        func add(_ key: JWTKey, to list: inout [JWTKey]) {
            guard list.count < attemptsMax, key.allows(jwt.algorithm) else { return }
            if !list.contains(where: key.hasSameSigner) { list.append(key) }
        }
        for key in keys {
            if key.id == jwt.keyID {
                isKnown = !key.id.isEmpty
                add(key, to: &named)
            } else if key.id.isEmpty || jwt.keyID.isEmpty {
                add(key, to: &others)
            }
        }
        return ((named + others).prefix(attemptsMax).first { $0.verifies(jwt) }, isKnown)
    }

    private static func owner(of claims: JWTClaims) -> SecretDigest {
        var pair = Bytes()
        pair.appendUInt64(UInt64(claims.issuer.count))
        pair += claims.issuer + claims.subject
        var hash = Bytes(repeating: 0, count: SecretDigest.byteCount)
        guard martlet_sha256(pair, pair.count, &hash), let digest = SecretDigest(hash) else {
            fatalError("OpenSSL has no SHA-256")
        }
        return digest
    }
}
