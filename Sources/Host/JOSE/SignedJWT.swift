/// A JWT in the compact form of RFC 7515 §7.1, whose signature is not checked yet.
///
/// Of the header only `alg`, `kid`, `typ` and `crit` are read. So a JWT cannot bring its own key,
/// or the address of one (RFC 8725 §3.10).
internal import API
package import Base
package import TokenRules

package struct SignedJWT: Sendable {
    package let algorithm: JWTAlgorithm
    /// Empty if the header has no `kid`.
    package let keyID: Bytes
    package let claims: JWTClaims
    /// The first two parts as they were sent, which the signature covers.
    let message: Bytes
    let signature: Bytes

    /// The end of the year 9999. Later times become this one, so that no sum overflows.
    private static let millisecondsMax = 253_402_300_799_000.0
    /// A time claim of at least this value is meant as milliseconds, as `Date.now()` of JavaScript
    /// returns them. The value is in the year 2001 as milliseconds, and in 33658 as seconds.
    private static let millisecondsMin = 1e12
    private static let logoutEvent = "http://schemas.openid.net/event/backchannel-logout"

    package init(_ text: Bytes) throws(JWTFault) {
        guard text.count <= Limits.jwtBytes else {
            throw .malformed("it has more than \(Limits.jwtBytes) bytes")
        }
        let parts = text.split(
            separator: UInt8(ascii: "."), maxSplits: 5, omittingEmptySubsequences: false)
        guard parts.count != 5 else {
            throw .malformed("it has five parts like an encrypted one, which no node can read")
        }
        guard parts.count == 3 else { throw .malformed("it must have three parts between dots") }
        let header = try Self.read(parts[0], called: "header") { value throws(Problem) in
            try JWTClaim(value)
        }
        guard let name = header["alg"]?.text else { throw .malformed("its header has no alg") }
        guard let algorithm = JWTAlgorithm(name: name) else { throw .algorithm(name) }
        guard header["crit"] == nil else {
            throw .malformed("its header has crit, and no extension is supported")
        }
        self.algorithm = algorithm
        keyID = header["kid"]?.text ?? []
        claims = try Self.read(parts[1], called: "payload", Self.claims(in:))
        message = Bytes(text[..<parts[1].endIndex])
        signature = try Self.decode(parts[2], called: "signature")
        // Event and logout tokens are refused, because they have the keys, the audience and the
        // subject of an ID token. The type is optional in a logout token, but the event is not.
        guard !Self.isEventType(header["typ"]?.text ?? []),
            claims.members[Bytes("events".utf8)]?[Self.logoutEvent] == nil
        else { throw .purpose }
    }

    /// A media type ignores case, and may lack `application/` (RFC 7515 §4.1.9).
    private static func isEventType(_ type: Bytes) -> Bool {
        let name = String(decoding: type, as: UTF8.self).lowercased().trimmingPrefix("application/")
        return name == "logout+jwt" || name == "secevent+jwt"
    }

    private static func decode(
        _ part: ArraySlice<UInt8>, called name: String
    ) throws(JWTFault) -> Bytes {
        let isStandard = part.contains {
            $0 == UInt8(ascii: "+") || $0 == UInt8(ascii: "/") || $0 == UInt8(ascii: "=")
        }
        // `Base64` would also accept the standard alphabet and padding.
        guard !isStandard, let bytes = try? Base64.decode(Bytes(part)) else {
            throw .malformed("its \(name) is not base64url without padding")
        }
        return bytes
    }

    private static func read<Value>(
        _ part: ArraySlice<UInt8>, called name: String,
        _ body: (JSONValue) throws(Problem) -> Value
    ) throws(JWTFault) -> Value {
        let json = try decode(part, called: name)
        do throws(Problem) {
            return try JSONValue.read(ofIssuer: json, body)
        } catch {
            if error.code == .invalidArgument { throw .malformed(error.detail) }
            // The parser's own message may quote the text, which could be a mistyped secret.
            throw .malformed("its \(name) is not JSON with at most \(Limits.jsonDepth) levels")
        }
    }

    private static func claims(in payload: JSONValue) throws(Problem) -> JWTClaims {
        guard case .object(let members) = try JWTClaim(payload) else {
            throw Problem(.invalidArgument, "its payload is no object")
        }
        // `iss` and `sub` must be strings, or the subjects 7 and "7" would be one user.
        guard let issuer = payload["iss"]?.text else { throw needs("iss", "a string") }
        guard let subject = payload["sub"]?.text, 1...Limits.subjectBytes ~= subject.count else {
            throw needs("sub", "a string of 1 to \(Limits.subjectBytes) bytes")
        }
        var notBefore: WallTime?
        if let value = payload["nbf"], value.kind != .null { notBefore = try time(value, "nbf") }
        return JWTClaims(
            issuer: Bytes(issuer), subject: Bytes(subject),
            audiences: try audiences(in: payload["aud"]),
            expiresAt: try time(payload["exp"], "exp"), notBefore: notBefore, members: members)
    }

    private static func audiences(in value: JSONValue?) throws(Problem) -> [Bytes] {
        if let text = value?.text { return [Bytes(text)] }
        var all: [Bytes] = []
        try value?.forEachElement { element throws(Problem) in
            guard let text = element.text else { throw needs("aud", "a list of strings") }
            all.append(Bytes(text))
        }
        return all
    }

    /// A time may have a fraction (RFC 7519 §2).
    private static func time(_ value: JSONValue?, _ name: String) throws(Problem) -> WallTime {
        let whole = value?.signed.map { Double($0) } ?? value?.unsigned.map { Double($0) }
        guard let number = value?.fraction ?? whole else {
            throw needs(name, "a number of seconds")
        }
        let milliseconds = number < millisecondsMin ? 1_000 * number : number
        return WallTime(milliseconds: UInt64(min(max(milliseconds, 0), millisecondsMax)))
    }

    private static func needs(_ claim: String, _ type: String) -> Problem {
        Problem(.invalidArgument, "it needs \(claim) as \(type)")
    }
}
