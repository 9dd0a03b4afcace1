/// Which JWTs prove a token, and where the keys that verify them come from.
///
/// All texts are bytes, because `String` equates different spellings of a letter.
package import Base

/// What one fetch of keys depends on. Tokens with equal sources share their fetches.
package struct KeySource: Hashable, Sendable {
    package var issuer: Bytes
    /// The address of the key set; nil for OpenID discovery.
    package var url: String?
    /// The certificates of `ca_pem`; nil for those of the system.
    package var authorities: Bytes?

    package init(issuer: Bytes, url: String? = nil, authorities: Bytes? = nil) {
        (self.issuer, self.url, self.authorities) = (issuer, url, authorities)
    }
}

package final class JWTRule: Hashable, Sendable {
    package enum Keys: Hashable, Sendable {
        case given([JWTKey])
        case fetched(url: String?, authorities: Bytes?)
    }

    /// A claim that has to equal a text, or to be a list that contains it.
    package struct Condition: Hashable, Sendable {
        package var name: Bytes
        package var text: Bytes

        package init(name: Bytes, text: Bytes) { (self.name, self.text) = (name, text) }
    }

    package let issuer: Bytes
    package let audience: Bytes
    /// The claim that replaces `aud` in a JWT without an audience.
    package let audienceClaim: Bytes?
    /// Sorted by name. A rule without any has `any_subject`.
    package let claims: [Condition]
    package let keys: Keys

    package init(
        issuer: Bytes, audience: Bytes, audienceClaim: Bytes? = nil, claims: [Condition], keys: Keys
    ) {
        self.issuer = issuer
        self.audience = audience
        self.audienceClaim = audienceClaim
        self.claims = claims.sorted { $0.name.lexicographicallyPrecedes($1.name) }
        self.keys = keys
    }

    /// nil if the keys are given.
    package var source: KeySource? {
        guard case .fetched(let url, let authorities) = keys else { return nil }
        return KeySource(issuer: issuer, url: url, authorities: authorities)
    }

    package static func isClaimName(_ name: Bytes) -> Bool {
        !name.isEmpty && JWTClaims.path(of: name) != nil
    }

    /// The texts of which one has to be `audience`. A JWT that names an audience is for no other
    /// (RFC 7519 §4.1.3), whichever client has asked for it.
    package func audiences(of jwt: JWTClaims) -> [Bytes] {
        guard let audienceClaim, jwt.audiences.isEmpty else { return jwt.audiences }
        return jwt.texts(of: audienceClaim)
    }

    /// The first condition that a JWT does not meet.
    package func unmet(by jwt: JWTClaims) -> Condition? {
        claims.first { !jwt.texts(of: $0.name).contains($0.text) }
    }

    /// About the size of its record, without the keys.
    var byteCount: Int {
        let fetch = (source?.url?.utf8.count ?? 0) + (source?.authorities?.count ?? 0)
        let conditions = claims.reduce(0) { $0 + 8 + $1.name.count + $1.text.count }
        return 16 + issuer.count + audience.count + (audienceClaim?.count ?? 0) + fetch + conditions
    }

    package static func == (a: JWTRule, b: JWTRule) -> Bool {
        a === b
            || a.issuer == b.issuer && a.audience == b.audience && a.claims == b.claims
                && a.audienceClaim == b.audienceClaim && a.keys == b.keys
    }

    package func hash(into hasher: inout Hasher) { hasher.combine(issuer) }
}
