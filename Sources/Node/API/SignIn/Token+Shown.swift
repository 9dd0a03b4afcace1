/// Reads a token of `GET /v1/tokens` back, so that `martlet token check` decides with the code of
/// the nodes.
internal import Base
package import TokenRules

extension Token {
    /// The token with all fields that a JWT is checked against, but no id, creation time or limits.
    package static func shown(in object: JSONValue) throws(Problem) -> Token {
        var (name, terms, keys) = ("", TokenTerms(), [JWTKey]())
        var found: (rights: JSONValue?, expiresAt: WallTime?)
        try object.forEachMember { (member, value) throws(Problem) in
            let text = value.text.map { String(decoding: $0, as: UTF8.self) } ?? ""
            switch String(decoding: member, as: UTF8.self) {
            case "name": name = text
            case "role": terms.role = TokenRole(rawValue: text)
            case "rights": found.rights = value
            case "jwt": terms.jwt = try JWTRule(value)
            case "fetched_jwks": keys = try JWTKey.all(in: value, isGiven: false)
            case "expires_at":
                do throws(DecodeError) {
                    found.expiresAt = try WallTime(rfc3339: Bytes(text.utf8))
                } catch {
                    throw .illegal(member)
                }
            default: break
            }
        }
        terms.rights = try Router.rights(found.rights, areTemplates: terms.jwt != nil)
        return Token(
            id: 0, name: name, digest: nil, terms: terms, createdAt: WallTime(milliseconds: 0),
            expiresAt: found.expiresAt, fetchedKeys: keys)
    }
}
