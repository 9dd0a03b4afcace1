/// Decides whether a store is cut off from leaders, so that its clients should use another node.
///
/// No store forwards for another, so one broken link makes requests fail. A store that cannot be
/// reached counts only if a third one follows it. History otherwise: (1) one region loses its
/// majority, (2) every node misses its leader, (3) clients have no node for the other keys.
package import Base
package import Replication

package struct LeaderReach: Sendable {
    /// Since when the leader of region 1 is unknown or out of reach.
    private var leaderlessSince: Instant?
    /// The stores that lead and are out of reach, each with a store that follows it.
    private var hidden: [StoreID: (since: Instant, follower: StoreID)] = [:]
    private var cursor = 0

    package init() {}

    package var hiddenLeaders: [StoreID] { hidden.keys.sorted() }

    /// The stores to ask: those that have named a leader, and others in rotation.
    package mutating func witnesses(among reached: [StoreID]) -> [StoreID] {
        var chosen = Set(hidden.values.map(\.follower)).intersection(reached)
        for _ in reached where chosen.count < Limits.reachWitnesses {
            cursor = (cursor + 1) % reached.count
            chosen.insert(reached[cursor])
        }
        return chosen.sorted()
    }

    package mutating func note(reachesFirstLeader: Bool, at now: Instant) {
        leaderlessSince = reachesFirstLeader ? nil : leaderlessSince ?? now
    }

    /// Takes the answers to `Survey.Question.leaders`.
    package mutating func note(followers: [StoreID: StoreID], at now: Instant) {
        let before = hidden
        hidden = [:]
        for (leader, follower) in followers {
            hidden[leader] = (before[leader]?.since ?? now, follower)
        }
    }

    /// The fact and the next step; nil while the store serves its clients.
    package func problem(at now: Instant) -> String? {
        let lasting = hidden.filter { $0.value.since + Limits.reachPatience <= now }
        let isLeaderless = leaderlessSince.map { $0 + Limits.reachPatience <= now } ?? false
        if let leader = (isLeaderless ? hidden : lasting).keys.min() {
            return "store \(leader) leads regions, but this store cannot reach it; use another "
                + "node, and repair the network"
        }
        guard isLeaderless else { return nil }
        return "this store reaches no leader of region 1; start the stores that are down, or "
            + "repair the network"
    }
}
