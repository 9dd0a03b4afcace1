/// What a JWT says about its subject (RFC 7519 §4).
///
/// Names and values are bytes, because `String` takes two spellings of é for equal, and they may
/// be two users.
package import Base
internal import JSONBytes

/// A JSON value, reduced to what rules compare.
package enum JWTClaim: Hashable, Sendable {
    /// A string, or the JSON text of a whole number or a boolean.
    case text(Bytes)
    case list([JWTClaim])
    case object([Bytes: JWTClaim])
    /// Null or a fraction.
    case other

    /// The header of an allocation, with what the allocator adds.
    private static let allocationBytes = 48

    package init(text: String) { self = .text(Bytes(text.utf8)) }

    package subscript(name: String) -> JWTClaim? {
        if case .object(let members) = self { members[Bytes(name.utf8)] } else { nil }
    }

    package var text: Bytes? {
        if case .text(let text) = self { text } else { nil }
    }

    /// The text itself, or the elements of a list that are texts.
    package var texts: [Bytes] {
        switch self {
        case .text(let text): [text]
        case .list(let elements): elements.compactMap(\.text)
        case .object, .other: []
        }
    }

    fileprivate func child(_ step: Bytes) -> JWTClaim? {
        switch self {
        case .object(let members): return members[step]
        case .list(let elements):
            guard let index = UInt64(decimal: step), index < elements.count else { return nil }
            return elements[Int(index)]
        case .text, .other: return nil
        }
    }

    fileprivate var byteCount: Int {
        let own = MemoryLayout<JWTClaim>.stride + Self.allocationBytes
        return switch self {
        case .text(let text): own + text.count
        case .list(let elements): elements.reduce(own) { $0 + $1.byteCount }
        case .object(let members):
            members.reduce(2 * own) { $0 + 2 * own + $1.key.count + $1.value.byteCount }
        case .other: own
        }
    }
}

package struct JWTClaims: Hashable, Sendable {
    package var issuer: Bytes
    package var subject: Bytes
    package var audiences: [Bytes]
    /// `exp` and `nbf`, without the tolerance.
    package var expiresAt: WallTime
    package var notBefore: WallTime?
    /// All claims, including those above.
    package var members: [Bytes: JWTClaim]

    package init(
        issuer: Bytes, subject: Bytes, audiences: [Bytes], expiresAt: WallTime,
        notBefore: WallTime? = nil, members: [Bytes: JWTClaim]
    ) {
        self.issuer = issuer
        self.subject = subject
        self.audiences = audiences
        self.expiresAt = expiresAt
        self.notBefore = notBefore
        self.members = members
    }

    /// The values of a claim. A name that begins with a slash is a JSON Pointer.
    package func texts(of name: Bytes) -> [Bytes] {
        guard let path = Self.path(of: name), !isUnverifiedEmail(name) else { return [] }
        return path.reduce(Optional(JWTClaim.object(members))) { $0?.child($1) }?.texts ?? []
    }

    /// Such a claim counts as missing, because many issuers let a user enter any address.
    package func isUnverifiedEmail(_ name: Bytes) -> Bool {
        Self.path(of: name)?.first == Bytes("email".utf8)
            && members[Bytes("email_verified".utf8)] != JWTClaim(text: "true")
    }

    /// The steps to a claim; nil for a pointer with an invalid escape (RFC 6901 §3).
    package static func path(of name: Bytes) -> [Bytes]? {
        name.first == UInt8(ascii: "/") ? PointerParts.read(name) : [name]
    }

    /// An estimate of the memory, for the bound of a cache.
    package var byteCount: Int { JWTClaim.object(members).byteCount }
}

/// A JWT whose form and signature are right. Its times, audience and claims are not checked yet.
package final class VerifiedJWT: Hashable, Sendable {
    package let claims: JWTClaims
    /// The key that has verified the signature.
    package let key: JWTKey
    /// Frozen: the SHA-256 of the issuer's length (8 bytes, big-endian), the issuer and the
    /// subject.
    package let owner: SecretDigest

    package init(claims: JWTClaims, key: JWTKey, owner: SecretDigest) {
        self.claims = claims
        self.key = key
        self.owner = owner
    }

    package static func == (a: VerifiedJWT, b: VerifiedJWT) -> Bool {
        a === b || (a.owner == b.owner && a.key == b.key && a.claims == b.claims)
    }

    package func hash(into hasher: inout Hasher) { hasher.combine(owner) }
}
