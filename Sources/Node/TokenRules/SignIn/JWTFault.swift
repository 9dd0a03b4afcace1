/// Why a JWT is refused. Any client can read the reason, so it cites values of the JWT itself, and
/// never those of a token.
package import Base

package enum JWTFault: Error, Hashable, Sendable {
    /// With a clause such as "it has no exp".
    case malformed(String)
    case algorithm(Bytes)
    /// The JWT only announces an event, such as a logout (RFC 8725 §3.12).
    case purpose
    /// The issuer has a key with the JWT's `kid`, but may have replaced it.
    case signature(issuer: Bytes)
    case unknownIssuer(Bytes)
    /// The id is empty if the JWT has no `kid`.
    case unknownKey(issuer: Bytes, id: Bytes)
    case withdrawnKey
    /// One of the `WithdrawnKeys` has signed the JWT. Its issuer may have published it again.
    case formerKey(issuer: Bytes)
    case expired(WallTime)
    case early(WallTime)
    case audience([Bytes])
    case claims
    case tooManyRights(Int)

    /// The most bytes cited. Issuers are long URLs that often differ only at their end.
    private static let citedBytes = 256
    private static let citedAudiences = 4

    /// Whether a newer table of tokens might accept the JWT.
    package var dependsOnTable: Bool {
        switch self {
        case .malformed, .algorithm, .purpose, .expired, .early: false
        case .signature, .unknownIssuer, .unknownKey, .withdrawnKey, .formerKey, .audience,
            .claims, .tooManyRights:
            true
        }
    }

    /// The issuer whose current keys might verify the JWT.
    package var issuerToAsk: Bytes? {
        switch self {
        case .signature(let issuer), .unknownKey(let issuer, _), .formerKey(let issuer): issuer
        default: nil
        }
    }

    /// Whether the JWT is refused for good also if no keys can be fetched. A wrong signature more
    /// often means a damaged JWT than a replaced key, and a withdrawn key seldom returns.
    package var isFinalWithoutFetch: Bool {
        if case .unknownKey = self { false } else { true }
    }

    /// The failed check, as one sentence.
    package var reason: String {
        switch self {
        case .malformed(let clause): "The JWT is malformed: \(clause)."
        case .algorithm(let name): "The JWT's algorithm \(name.cited) is not accepted."
        case .purpose: "The JWT announces a logout or another event, and signs no user in."
        case .signature: "The JWT's signature is wrong."
        case .unknownIssuer(let issuer): "The JWT's issuer \(Self.cite(issuer)) is not accepted."
        case .unknownKey(_, []): "No key of the issuer verifies the JWT's signature."
        case .unknownKey(_, let id):
            "No key of the issuer verifies the JWT's signature, which has the kid \(Self.cite(id))."
        case .withdrawnKey, .formerKey:
            "The key that signed the JWT is not accepted, or has been withdrawn."
        case .expired(let time): "The JWT expired at \(Self.cite(time))."
        case .early(let time): "The JWT is not valid before \(Self.cite(time))."
        case .audience([]): "The JWT has no audience."
        case .audience(let all): "The JWT's audience \(Self.cite(list: all)) is not accepted."
        case .claims: "The JWT's claims match no token."
        case .tooManyRights(let count):
            "The JWT's claims give \(count) rights, and the limit is \(Limits.rightsPerJWT)."
        }
    }

    package var advice: String {
        switch self {
        case .malformed, .signature: "Send a signed JWT exactly as its issuer has made it."
        case .algorithm(let name):
            (name.starts(with: "HS".utf8) ? "The cluster would have to store its secret. " : "")
                + "Sign with a private key and \(JWTAlgorithm.names)."
        case .purpose: "Send an access token or an ID token."
        case .unknownKey, .withdrawnKey, .formerKey, .expired: "Get a new JWT from the issuer."
        case .early: "Wait until then, or correct the clock of the issuer or of the node."
        case .unknownIssuer, .audience, .claims:
            "An admin can compare it with the tokens by `martlet token check`."
        case .tooManyRights: "Get a JWT with shorter lists, such as fewer groups."
        }
    }

    private static func cite(_ text: Bytes) -> String {
        "\"\(String(decoding: text.prefix(citedBytes), as: UTF8.self))\""
    }

    private static func cite(list: [Bytes]) -> String {
        list.prefix(citedAudiences).map { cite($0) }.joined(separator: ", ")
    }

    private static func cite(_ time: WallTime) -> String {
        String(decoding: time.rfc3339, as: UTF8.self)
    }
}
