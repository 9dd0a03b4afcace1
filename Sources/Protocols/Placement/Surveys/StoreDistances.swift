/// How far the connected stores are from this one, and what that means for a replica on it.

package import Base
package import Raft
package import Replication

package struct StoreDistances: Hashable, Sendable {
    /// The links that have been measured.
    package private(set) var roundTrips: [StoreID: Duration] = [:]
    /// The label `zone` of each store that has one, as of its last greeting.
    package var zones: [StoreID: String] = [:]
    /// Whether some store has any label, as of its last greeting.
    package var hasLabelledStore = false
    /// Whether some link is slow enough to matter for the place of a leader.
    package private(set) var hasFarStore = false

    package init() {}

    /// Returns whether that is a change. A small one is ignored, because a sweep visits every
    /// region after each.
    @discardableResult
    package mutating func follow(_ new: Duration?, to store: StoreID) -> Bool {
        guard new != roundTrips[store] else { return false }
        if let new, let old = roundTrips[store],
            max(new, old) - min(new, old)
                < max(Limits.nearRoundTrip / 2, old / Limits.roundTripNoiseShare)
        {
            return false
        }
        roundTrips[store] = new
        hasFarStore = roundTrips.values.contains { $0 > Limits.farRoundTrip }
        return true
    }

    /// How long that voter would wait for a majority; nil if it reaches none, or needs no other.
    package func majorityRoundTrip(of own: ReplicaID, among voters: VoterSet) -> Duration? {
        guard !roundTrips.isEmpty, voters.ids.contains(own), voters.majority > 1 else { return nil }
        let others = voters.ids.compactMap { roundTrips[$0.store] }.sorted()
        return others.dropFirst(voters.majority - 2).first
    }

    package func nearness(to store: StoreID, from zone: String?) -> VoterReach.Nearness {
        if let zone, zones[store] == zone { return .near }
        guard let roundTrip = roundTrips[store] else { return .unknown }
        if roundTrip > Limits.farRoundTrip { return .far }
        return roundTrip <= Limits.nearRoundTrip ? .near : .between
    }
}

extension Limits {
    /// A leader further than this from the leader of region 1 moves to a store within
    /// `nearRoundTrip` of it. Between the two a leader stays, so that noise moves none.
    package static let farRoundTrip = Duration.milliseconds(2)
    package static let nearRoundTrip = Duration.milliseconds(1)
    /// The inverse of the share by which a round trip has to change before it counts.
    static let roundTripNoiseShare = 16
    /// The links of each store in `/v1/stores`. The metrics have all.
    package static let roundTripsShown = 16
}
