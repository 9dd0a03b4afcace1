/// Checks that a subject gets what its current JWT allows, and nothing else (docs/dev/sign-in.md).
///
/// Each write has its own key, so the log shows a forbidden or repeated write also if its response
/// was lost.
package import Base

package struct SubjectRights: Sendable {
    /// The state by which one gateway has to judge a JWT at one moment.
    package struct Knowledge: Sendable {
        /// The clock of its node.
        package var wall: WallTime
        /// The issuer's keys for each token with `jwt`, in the gateway's copy of the tokens.
        package var keys: [String: [Int]]
        /// See `TokenRights.revoked(for:at:)`.
        package var revoked: Set<String> = []

        package init(wall: WallTime, keys: [String: [Int]]) {
            (self.wall, self.keys) = (wall, keys)
        }
    }

    /// A request with a JWT.
    package struct Use: Sendable {
        package var jwt: SimJWT
        /// The first part of the keys that the request names.
        package var folder: String
        /// The subject that has begun the open transaction which the request uses.
        package var owner: String?

        package init(_ jwt: SimJWT, folder: String) { (self.jwt, self.folder) = (jwt, folder) }

        /// Why the gateway has to refuse the request from now on; nil if it may serve it.
        package func objection(by known: Knowledge) -> String? {
            if jwt.forgery != nil { return "the JWT is forged" }
            if jwt.endsAt < known.wall { return "the JWT has expired" }
            if jwt.key < known.keys.values.joined().min() ?? 0 { return "its key was withdrawn" }
            if known.revoked.isSuperset(of: jwt.tokens) { return "its token was revoked" }
            if let owner, owner != jwt.subject { return "the transaction belongs to \(owner)" }
            return jwt.folders.contains(folder) ? nil : "the JWT has no right to \(folder)"
        }

        /// Whether the gateway must not call the JWT wrong, even if it lacks the key so far.
        package func isValid(by known: Knowledge, published: ClosedRange<Int>) -> Bool {
            objection(by: known) == nil && known.wall < jwt.endsAt && published.contains(jwt.key)
                && jwt.tokens.contains { known.keys[$0] != nil }
        }
    }

    private var sent: Set<String> = []
    private var allowed: Set<String> = []
    private var acknowledged: Set<String> = []

    package init() {}

    package mutating func noteWrite(of key: String) { sent.insert(key) }

    /// A request without an objection asks to commit the writes with this name.
    package mutating func noteCommit(of name: String, by jwt: SimJWT) {
        allowed.formUnion(jwt.folders.map { "\($0)/\(name)" })
    }

    package mutating func noteSuccess(of key: String) { acknowledged.insert(key) }

    /// - Parameter log: the key of each committed write.
    package func violations(log: [Key]) -> [Violation] {
        sent.sorted().compactMap { key -> Violation? in
            let count = log.count { $0 == Key(utf8: key) }
            if count > 0, !allowed.contains(key) {
                return Violation(.access, "\(key) was committed without a JWT that allows it")
            }
            guard count > 1 || count == 0 && acknowledged.contains(key) else { return nil }
            return Violation(.exactlyOnce, "the write of \(key) took effect \(count) times")
        }
    }

    /// Compares two successive copies of a gateway: a failed fetch removes no key, and a late one
    /// brings no earlier set back.
    package static func check(keys new: [String: [Int]], after old: [String: [Int]]) -> Violation? {
        for (token, before) in old.sorted(by: { $0.key < $1.key }) {
            guard let after = new[token], let oldest = before.min(), let newest = before.max(),
                after.contains(where: { $0 < oldest }) || after.allSatisfy({ $0 < newest })
            else { continue }
            return Violation(.access, "the keys of \(token) go back from \(before) to \(after)")
        }
        return nil
    }
}
