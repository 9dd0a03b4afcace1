/// This store's copy of the `ClusterState`, and its guess which store leads region 1.
///
/// The guess follows every sign of a leader, and moves on to the next voter of region 1 when its
/// store is silent. Each round also tries one other store, which gives away its newer state. So a
/// store finds region 1 even if that has moved entirely while the store was away.

internal import Base
package import Placement
internal import Raft
package import Replication

package struct ClusterContact: Sendable {
    /// nil until the store knows that its cluster is active.
    package private(set) var state: ClusterState?
    /// The store that has answered as the leader, or that another one has named.
    package private(set) var leader: StoreID?
    /// The leader that the local replica of region 1 follows.
    private var followed: StoreID?
    private var attempts = 0
    private var lookups = 0

    package init(_ state: ClusterState?) { self.state = state }

    /// Returns whether the state is newer.
    package mutating func adopt(_ new: ClusterState) -> Bool {
        guard new.isActive, state.map({ $0.revision < new.revision }) ?? true else { return false }
        state = new
        return true
    }

    /// Where reports and requests go.
    package var target: StoreID? {
        if let leader { return leader }
        let (voters, stores) = (voters, state?.stores.keys.sorted() ?? [])
        let (round, place) = attempts.quotientAndRemainder(dividingBy: voters.count + 1)
        if place < voters.count { return voters[place] }
        return stores.isEmpty ? followed : stores[round % stores.count]
    }

    /// Returns whether that is another store.
    package mutating func hear(leader new: StoreID) -> Bool {
        defer { leader = new }
        return leader != new
    }

    /// Returns whether the local replica follows another leader than before. Only that is news,
    /// because a replica that has missed its removal may follow a former leader for good.
    package mutating func follow(_ new: StoreID?) -> Bool {
        defer { followed = new }
        return new != followed
    }

    /// That store has not answered, or does not lead.
    package mutating func doubt(_ store: StoreID) {
        guard store == target else { return }
        leader = nil
        attempts += 1
        if target == store { attempts += 1 }
    }

    /// Spreads the lookups over the replicas of region 1.
    package mutating func nextForLookup() -> StoreID? {
        let voters = voters
        lookups += 1
        return voters.isEmpty ? nil : voters[lookups % voters.count]
    }

    /// Region 1 for the gateways. A request with its first epoch is accepted at every later one.
    package var systemLocation: RegionLocation? {
        let region = RegionDescriptor(route: .first, range: KeyRange(start: KeySpace.systemBorder))
        return state.map { RegionLocation(region, membership: $0.system, leader: leader) }
    }

    private var voters: [StoreID] { state?.system.voters.ids.map(\.store) ?? [] }
}
