/// Finds out whether a waiting transaction is the youngest of a cycle.
///
/// A transaction waits for one key at most, which may have several holders. The search asks a
/// leader whom a transaction waits for, and then the coordinator of each holder where that waits.
/// It goes depth first, and not beyond a younger transaction, so one member of a cycle finds it.
///
/// A cycle closes when one of its members begins to wait. That one searches soon, and has the
/// younger transactions search at which it ends. So long waits need only rare searches, for the
/// case that a message was lost.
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
    /// Later pauses double. A thousand waiters then send about 600 messages a second.
    private static let laterPauses = Duration.milliseconds(200)...Duration.milliseconds(3_200)

    /// The transaction, and the first key that it has asked for.
    private let origin: KeyUse
    private let hasLocks: Bool
    private var chain: [KeyUse] = []
    private var pause = Self.laterPauses.lowerBound
    /// The holders that it has yet to visit, each with the length of the chain that leads to it.
    private var pending: [(id: OpenID, depth: Int)] = []
    private var visited: Set<OpenID> = []
    /// The transactions that the last search has reached. The younger ones know of that.
    private var alerted: Set<OpenID> = []
    /// Whether another search has ended here since the last one of this transaction began.
    private var isUrgent = false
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

    /// The search of an older transaction has ended at this one.
    package mutating func alert(at now: Instant) {
        isUrgent = true
        if deadline < .distantFuture { deadline = min(deadline, now + Self.firstPause) }
    }

    package mutating func begin() -> OpenStep {
        alerted = exchange(&isUrgent, with: false) ? [] : visited
        (chain, pending, visited, deadline) = ([], [], [], .distantFuture)
        return .findBlocker(origin)
    }

    package mutating func receive(_ found: [KeyUse], after step: OpenStep, at now: Instant) -> Next
    {
        if let first = found.first, hasLocks || !chain.isEmpty || first.key != origin.key {
            guard case .findBlocker(let waiter) = step else { return .ask(.findBlocker(first)) }
            chain.append(KeyUse(waiter.id, first.key))
            if found.contains(where: { $0.id == origin.id }) { return .cycle(chain) }
            for id in found.map(\.id).sorted(by: >) where visited.insert(id).inserted {
                pending.append((id, chain.count))
            }
        }
        while let (id, depth) = pending.popLast() {
            chain.removeSubrange(depth...)
            if id < origin.id { return .ask(.call(OpenCall(.findWait, id))) }
            if !alerted.contains(id) { return .ask(.call(OpenCall(.search, id))) }
        }
        deadline = now + (isUrgent ? Self.firstPause : pause)
        pause = min(pause * 2, Self.laterPauses.upperBound)
        return .pause
    }
}
