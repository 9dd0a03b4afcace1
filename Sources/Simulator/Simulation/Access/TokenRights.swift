/// Checks that no request is served against the tokens that their admin was told of.
///
/// The token `root` is the admin. Every other token may read and write the keys below its name, and
/// is created at most once. A change binds every store from its answer on, except those that the
/// answer names as pending. It binds these when their copies have become too old.
internal import API
package import Base
package import Replication
internal import TokenRules

package struct TokenRights: Sendable {
    package static let admin = "root"

    /// A request for the keys of one token.
    package struct Use: Hashable, Sendable {
        /// The token that the client shows; nil if it shows none.
        package var token: String?
        package var owner: String
        package var store: StoreID

        package init(token: String?, owner: String, store: StoreID) {
            (self.token, self.owner, self.store) = (token, owner, store)
        }

        fileprivate var shown: String {
            "store \(store) serves the keys of \(owner) to \(token ?? "a client without a token")"
        }
    }

    private struct Change: Sendable {
        let answeredAt: Instant
        let pending: [StoreID]
        /// How long a pending store may ignore it.
        let grace: Duration

        func binds(_ store: StoreID, at time: Instant) -> Bool {
            time >= (pending.contains(store) ? answeredAt + grace : answeredAt)
        }
    }

    /// A leader that was replaced confirms copies until it notices, which takes less than this.
    private static let leaderOverlap = Duration.seconds(2)

    private var enforcement: Change?
    private var revocations: [String: Change] = [:]
    /// How often each token has sent the request with an `Idempotency-Key` for each owner.
    private var named: [[String]: Int] = [:]

    package init() {}

    package var isEnforced: Bool { enforcement != nil }

    package mutating func noteAdmin(pending: [StoreID], at now: Instant) {
        let grace = Limits.tokenConfirmation + Self.leaderOverlap
        enforcement = enforcement ?? Change(answeredAt: now, pending: pending, grace: grace)
    }

    package mutating func noteRevocation(of name: String, pending: [StoreID], at now: Instant) {
        let grace = Limits.tokenCopyAgeMax + Self.leaderOverlap
        revocations[name] = Change(answeredAt: now, pending: pending, grace: grace)
    }

    /// The tokens whose revocation binds a store.
    func revoked(for store: StoreID, at time: Instant) -> Set<String> {
        Set(revocations.filter { $0.value.binds(store, at: time) }.keys)
    }

    package mutating func noteNamed(_ use: Use) {
        named[[use.token ?? "", use.owner], default: 0] += 1
    }

    /// A request that was sent at that time has been served, or a stream is still open.
    package func check(served use: Use, at time: Instant) -> Violation? {
        if let token = use.token, revocations[token]?.binds(use.store, at: time) == true {
            return Violation(.access, "\(use.shown), which was revoked")
        }
        guard enforcement?.binds(use.store, at: time) == true, use.token != Self.admin,
            use.token != use.owner
        else { return nil }
        return Violation(.access, use.shown)
    }

    /// A request that was sent at that time has got a recorded outcome.
    package func check(replayed use: Use, at time: Instant) -> Violation? {
        guard enforcement?.binds(use.store, at: time) == true, let token = use.token,
            named[[token, use.owner]] == 1
        else { return nil }
        return Violation(.access, "\(token) gets the recorded outcome of another token")
    }
}
