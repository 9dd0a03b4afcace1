/// A token in the first line of a backup. Its member `token` is the body of the PUT that adds it to
/// a cluster, so a restore accepts exactly the tokens that an admin could create.
///
/// It has no fetched keys, because their issuer may have withdrawn them before the restore.
package import Base
internal import JSONBytes
internal import Replication
package import TokenRules

extension Limits {
    /// The tokens of a backup as JSON, which have to fit into its first line.
    package static let backupTokenBytes = backupLineBytes - (1 << 20)
}

package struct SavedToken: Hashable, Sendable {
    package var name: String
    private let digest: SecretDigest?
    private let terms: TokenTerms
    private let expiresAt: WallTime?

    package init(_ token: Token) {
        (name, digest) = (token.name, token.digest)
        (terms, expiresAt) = (token.terms, token.expiresAt)
    }

    package var hasSecret: Bool { digest != nil }

    var isAnonymous: Bool { name == Token.anonymousName }

    /// The change that adds the token, and leaves one of its name alone; nil if it has expired.
    package func addition(at wall: WallTime) -> TokenChange? {
        let seconds = expiresAt.map {
            $0 > wall ? ($0.milliseconds - wall.milliseconds) / 1_000 : 0
        }
        guard seconds != 0 else { return nil }
        let action = TokenChange.Action.put(terms, timeToLive: seconds, mustBeNew: true)
        var change = TokenChange(action, of: name, digest: digest)
        change.isRestored = terms.jwt != nil
        return change
    }

    func write(to json: inout JSONWriter) {
        json.beginObject()
        json.member("name", name)
        if let expiresAt { json.member("expires_at", expiresAt.rfc3339) }
        json.name("token")
        json.beginObject()
        terms.writeMembers(to: &json)
        if let digest { json.member("secret_sha256", digest.hex) }
        json.endObject()
        json.endObject()
    }

    /// - Returns: nil if a token has a member that this program does not know, because it may be
    ///   one that restricts it. The keys of such a file can still be restored.
    static func all(in list: JSONValue) -> [SavedToken]? {
        var tokens: [SavedToken] = []
        do throws(Problem) {
            try list.forEachElement { (element) throws(Problem) in
                tokens.append(try SavedToken(element))
            }
        } catch {
            return nil
        }
        return list.kind == .array ? tokens : nil
    }

    private init(_ object: JSONValue) throws(Problem) {
        var found: (name: Bytes?, body: JSONValue?, expiresAt: WallTime?)
        try object.forEachMember { (name, value) throws(Problem) in
            switch String(decoding: name, as: UTF8.self) {
            case "name": found.name = value.text.map { Bytes($0) }
            case "token": found.body = value
            case "expires_at":
                guard let text = value.text else { throw .illegal(name) }
                do throws(DecodeError) {
                    found.expiresAt = try WallTime(rfc3339: Bytes(text))
                } catch {
                    throw .illegal(name)
                }
            default: throw .illegal(name)
            }
        }
        guard let text = found.name, let body = found.body else { throw .cause("lacks a token") }
        let change = try Router.newToken(named: text, from: body)
        guard case .put(let terms, nil, _) = change.action,
            change.digest != nil || terms.jwt != nil || change.name == Token.anonymousName
        else { throw .cause("lacks the digest of a token") }
        (name, digest) = (change.name, change.digest)
        (self.terms, expiresAt) = (terms, found.expiresAt)
    }
}

extension [SavedToken] {
    func checkSize() throws(Problem) {
        var json = JSONWriter()
        json.beginArray()
        for token in self { token.write(to: &json) }
        json.endArray()
        guard json.bytes.count > Limits.backupTokenBytes else { return }
        throw Problem(
            .requestTooLarge,
            "The tokens have \(json.bytes.count) bytes as JSON, and a backup has room for "
                + "\(Limits.backupTokenBytes). Revoke some, or give with_tokens=false "
                + "(commands: --without-tokens).",
            limit: Limits.backupTokenBytes)
    }
}

extension Problem {
    package static let backupLacksTokens = Problem.mistake(
        .invalidArgument, at: FieldName.withTokens.text,
        "The backup lacks the tokens, or they need a later version of Martlet. Nothing was "
            + "written. Leave it out.")

    package static let restoreOpensKeys = Problem(
        .lastAdmin,
        "The keys of this backup needed a token, and this cluster serves every client. Nothing was "
            + "written. Create an admin first (martlet token create NAME --role admin), and add "
            + "with_tokens=true for the saved tokens. open=true restores without protection.")

    /// The first admin of a file would end the restore that adds it, and its secret may be
    /// lost.
    package static let restoreLacksAdmin = Problem(
        .lastAdmin,
        "Only an admin restores tokens, and this cluster has none. Nothing was written. Create one "
            + "first: martlet token create NAME --role admin")
}
