// Tokens, tables and requests for the tests of access control.
import API
import Base
import Replication
import TokenRules

extension SecretDigest {
    /// Stands for the hash of a short secret.
    static func of(_ secret: String) -> SecretDigest {
        let bytes = Bytes(secret.utf8)
        return SecretDigest(bytes + Bytes(repeating: 0, count: byteCount - bytes.count))!
    }
}

extension PeerSecret {
    static let sample = PeerSecret(text: "peers", digest: .of("peers"))
}

extension TokenTerms {
    static func keys(_ actions: KeyActions, _ prefix: String, in space: KeySpace = .versioned)
        -> Self
    {
        TokenTerms(rights: [KeyRight(actions, in: space, prefix: Key(utf8: prefix))])
    }
}

extension Token {
    /// Its secret is its name.
    static func named(
        _ name: String, _ terms: TokenTerms, id: UInt64 = 1, expiresAt: WallTime? = nil
    ) -> Token {
        Token(
            id: id, name: name,
            digest: name == anonymousName || terms.jwt != nil ? nil : .of(name), terms: terms,
            createdAt: WallTime(milliseconds: 1), expiresAt: expiresAt)
    }
}

extension TokenTable {
    /// An enforced table with the admin `root` and these tokens.
    static func of(_ tokens: Token..., revision: UInt64 = 10) -> TokenTable {
        var table = TokenTable(Head(revision: revision, peerSecret: .sample, isEnforced: true))
        for token in [.named("root", TokenTerms(role: .admin), id: 9)] + tokens {
            table[token.name] = token
        }
        return table
    }
}

extension TokenRequest {
    /// The secret of a new token is its name.
    static func put(
        _ name: String, _ terms: TokenTerms, timeToLive: UInt64? = nil, mustBeNew: Bool = false,
        by caller: String? = "root"
    ) -> Self {
        let change = TokenChange(
            .put(terms, timeToLive: timeToLive, mustBeNew: mustBeNew), of: name,
            digest: name == Token.anonymousName || terms.jwt != nil ? nil : .of(name))
        return TokenRequest(change, caller: caller.map { .of($0) }, peerSecret: .sample)
    }

    static func rotate(_ name: String, to secret: String) -> Self {
        let change = TokenChange(.rotate, of: name, digest: .of(secret), replacesSecret: true)
        return TokenRequest(change, caller: .of("root"), peerSecret: .sample)
    }

    static func refresh(_ name: String) -> Self {
        TokenRequest(TokenChange(.refreshKeys, of: name), caller: nil, peerSecret: .sample)
    }

    static func revoke(_ name: String) -> Self {
        TokenRequest(TokenChange(.revoke, of: name), caller: .of("root"), peerSecret: .sample)
    }
}

/// Both clocks, so many milliseconds after the beginning of a test.
func accessTime(_ milliseconds: UInt64) -> Now {
    Now(
        instant: Instant(nanoseconds: (1_000_000 + milliseconds) * 1_000_000),
        wall: WallTime(milliseconds: 1_000_000 + milliseconds))
}
