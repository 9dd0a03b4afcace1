/// An issuer of JWTs, and their verification without cryptography.
///
/// The text of a JWT names its entry in the issuer's list. Keys are numbered from 1. The issuer
/// signs with its newest key, and withdraws the oldest ones first.
internal import API
package import Base
internal import TokenRules

package struct SimJWT: Sendable {
    package enum Forgery: String, Sendable {
        case inventedKey = "forge"
        case wrongSignature = "tamper"
    }

    package var subject: String
    package var groups: [String] = []
    /// `exp` plus the tolerance.
    package var endsAt: WallTime
    package var key = 1
    package var forgery: Forgery?

    package init(subject: String, endsAt: WallTime) {
        (self.subject, self.endsAt) = (subject, endsAt)
    }

    /// The subject may read and write the keys below each of these names.
    var folders: [String] { [subject] + groups }

    /// The tokens whose rules this JWT matches.
    var tokens: [String] { groups.contains("red") ? ["reds", "users"] : ["users"] }
}

struct SimIssuer {
    private static let name = "https://issuer.example"
    private static let audience = "notes"
    /// A key that every subject may read. It sorts before all other keys of the subjects.
    static let commonKey = "/price"

    private(set) var keys = 1...1
    var isDown = false
    /// The time that a fetch of the issuer's keys takes.
    var delay = Duration.milliseconds(5)
    private var issued: [Bytes: SimJWT] = [:]

    /// The body that creates one of the two tokens with `jwt`; nil for any other name. Both give
    /// the same rights, but a subject that joins or leaves the group `red` changes its token.
    static func terms(ofToken token: String) -> String? {
        let conditions = ["users": #""any_subject":true"#, "reds": #""claims":{"groups":"red"}"#]
        guard let condition = conditions[token] else { return nil }
        let rule = #"{"issuer":"\#(name)","audience":"\#(audience)",\#(condition)}"#
        var rights = ["sub", "groups"].map {
            #"{"space":"kv","prefix":"{\#($0)}/","read":true,"write":true}"#
        }
        rights.append(#"{"space":"kv","prefix":"\#(commonKey)","read":true}"#)
        return #"{"jwt":\#(rule),"rights":[\#(rights.joined(separator: ","))]}"#
    }

    // MARK: Keys

    mutating func rotate() { keys = keys.lowerBound...keys.upperBound + 1 }

    mutating func withdrawOldKeys() { keys = keys.upperBound...keys.upperBound }

    /// The result of a fetch that begins now. It may be outdated when it arrives.
    var response: (keys: FetchedKeys, delay: Duration) {
        guard delay < Limits.keyFetchTimeout else {
            return (.failed("no response in time"), Limits.keyFetchTimeout)
        }
        return (isDown ? .failed("status 500") : .keys(keys.map(Self.key).sorted()), delay)
    }

    private static func key(_ number: Int) -> JWTKey {
        JWTKey(
            id: Bytes("\(number)".utf8), kind: .ed25519,
            material: Bytes(repeating: UInt8(number), count: 32))
    }

    private static func number(of key: JWTKey) -> Int { Int(key.material[0]) }

    // MARK: JWTs

    /// Signs and records the JWT, and returns its text.
    mutating func sign(_ jwt: inout SimJWT) -> String {
        jwt.key = jwt.forgery == .inventedKey ? 0 : keys.upperBound
        let text = "\(issued.count).claims.signature"
        issued[Bytes(text.utf8)] = jwt
        return text
    }

    /// Stands for `JWTVerifier`, and like it knows only the keys in the table.
    func verify(
        _ text: Bytes, by table: TokenTable, withdrawn: WithdrawnKeys, at wall: WallTime
    ) -> Result<VerifiedJWT, JWTFault> {
        guard let jwt = issued[text] else { return .failure(.malformed("it was never issued")) }
        let (issuer, key) = (Bytes(Self.name.utf8), Self.key(jwt.key))
        let tokens = table.tokens(ofIssuer: issuer)
        guard !tokens.isEmpty else { return .failure(.unknownIssuer(issuer)) }
        let tolerance = UInt64(Limits.jwtTolerance.wholeMilliseconds)
        let claims = JWTClaims(
            issuer: issuer, subject: Bytes(jwt.subject.utf8),
            audiences: [Bytes(Self.audience.utf8)],
            expiresAt: WallTime(milliseconds: jwt.endsAt.milliseconds - tolerance),
            members: [
                Bytes("sub".utf8): JWTClaim(text: jwt.subject),
                Bytes("groups".utf8): .list(jwt.groups.map { JWTClaim(text: $0) }),
            ])
        let isKnown = tokens.contains { $0.keys.contains(key) }
        guard isKnown, jwt.forgery == nil else {
            do { try claims.checkPeriod(at: wall) } catch { return .failure(error) }
            if jwt.forgery == nil, withdrawn.keys(ofIssuer: issuer).contains(key) {
                return .failure(.formerKey(issuer: issuer))
            }
            return .failure(
                isKnown ? .signature(issuer: issuer) : .unknownKey(issuer: issuer, id: key.id))
        }
        let owner = TokenClients.digest(jwt.subject)
        return .success(VerifiedJWT(claims: claims, key: key, owner: owner))
    }

    /// The keys of each token that trusts this issuer.
    static func keys(in table: TokenTable) -> [String: [Int]] {
        let tokens = table.tokens(ofIssuer: Bytes(name.utf8))
        return Dictionary(uniqueKeysWithValues: tokens.map { ($0.name, $0.keys.map(number)) })
    }
}
