/// Finds out whether a waiting transaction is the youngest of a cycle.
///
/// A transaction waits for one key at most, so the search follows a single chain. It asks a leader
/// whom a transaction waits for, and then that holder's coordinator where it waits. It ends at a
/// younger transaction, so only one member of a cycle finds it.
package import Base
package import Commands
package import Transactions

package struct DeadlockSearch: Sendable {
    package enum Next: Hashable, Sendable {
        case ask(OpenStep)
        /// Each transaction with the key that it waits for, which the next one holds.
        case cycle([KeyUse])
        case pause
    }

    /// Most waits end before the first search.
    private static let firstPause = Duration.milliseconds(20)
    private static let laterPause = Duration.milliseconds(200)

    /// The transaction, and the first key that it has asked for.
    private let origin: KeyUse
    private let hasLocks: Bool
    private var chain: [KeyUse] = []
    /// When the next search begins; in the far future while one runs.
    package private(set) var deadline: Instant

    /// Returns nil if the transaction has no lock for which another could wait.
    package init?(
        of id: OpenID, awaiting keys: ArraySlice<LockedKey>, hasLocks: Bool, at now: Instant
    ) {
        guard let first = keys.first, hasLocks || keys.count > 1 else { return nil }
        (origin, self.hasLocks) = (KeyUse(id, first.key), hasLocks)
        deadline = now + Self.firstPause
    }

    package mutating func begin() -> OpenStep {
        (chain, deadline) = ([], .distantFuture)
        return .findBlocker(origin)
    }

    package mutating func receive(_ found: KeyUse?, after step: OpenStep, at now: Instant) -> Next {
        if let found, hasLocks || !chain.isEmpty || found.key != origin.key {
            guard case .findBlocker(let waiter) = step else { return .ask(.findBlocker(found)) }
            chain.append(KeyUse(waiter.id, found.key))
            if found.id == origin.id { return .cycle(chain) }
            if found.id < origin.id, !chain.contains(where: { $0.id == found.id }) {
                return .ask(.call(OpenCall(.findWait, found.id)))
            }
        }
        deadline = now + Self.laterPause
        return .pause
    }
}
