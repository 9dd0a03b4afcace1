/// The keys that tokens have had and lost, so that a JWT with such a key gets 401 instead of 503.
///
/// Every gateway sees the same changes of the tokens, so all reach the same verdict. History
/// otherwise: (1) one core accepts a JWT, (2) its key is withdrawn, (3) another core takes the key
/// for a new one, and tells the client to repeat the request instead of renewing the JWT.
///
/// These keys allow nothing. They only choose the reason of a refusal.
package import Base

package struct WithdrawnKeys: Sendable {
    private struct Entry: Hashable, Comparable, Sendable {
        let issuer: Bytes
        let key: JWTKey

        static func < (left: Entry, right: Entry) -> Bool {
            guard left.issuer != right.issuer else { return left.key < right.key }
            return left.issuer.lexicographicallyPrecedes(right.issuer)
        }
    }

    /// The number of keys that are kept: more than two of the largest key sets. An older key counts
    /// as unknown again.
    package static let countMax = 256

    /// The latest withdrawal is first.
    private var entries: [Entry] = []

    package init() {}

    package mutating func follow(from old: TokenTable, to new: TokenTable) {
        var lost = Set<Entry>()
        for (issuer, tokens) in old.byIssuer.tokens {
            for token in tokens {
                let current = new[token.name]?.keys ?? []
                guard current != token.keys else { continue }
                // No JWT can name a longer id.
                for key in Set(token.keys).subtracting(current) where key.id.count < Limits.jwtBytes
                {
                    lost.insert(Entry(issuer: issuer, key: key))
                }
            }
        }
        guard !lost.isEmpty else { return }
        let all = lost.sorted() + entries.filter { !lost.contains($0) }
        entries = Array(all.prefix(Self.countMax))
    }

    package func keys(ofIssuer issuer: Bytes) -> [JWTKey] {
        entries.compactMap { $0.issuer == issuer ? $0.key : nil }
    }
}
