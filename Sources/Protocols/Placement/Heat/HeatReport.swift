/// What the regions that one store leads cost that store and their followers.
///
/// The leader reports for all replicas. So the planner can tell what a move will change, and need
/// not wait for measurements that include it.

internal import Base
package import Raft
package import Replication

/// The commands per second of one region.
package struct CommandRates: Hashable, Sendable {
    /// More than any region can serve, and little enough for sums over a cluster.
    private static let rateMax: UInt64 = 1 << 26

    package let reads: Int
    package let writes: Int

    package init(reads: UInt64, writes: UInt64) {
        (self.reads, self.writes) = (Int(min(reads, Self.rateMax)), Int(min(writes, Self.rateMax)))
    }

    /// The work on each voter.
    package var replicaWork: Int { writes * Limits.workPerWrite }
    /// The further work on the leader.
    package var leaderWork: Int { reads + replicaWork }

    package func averaged(with other: Self) -> Self {
        Self(reads: UInt64(reads + other.reads) / 2, writes: UInt64(writes + other.writes) / 2)
    }
}

package struct HeatReport: Hashable, Sendable {
    /// A region that the reporting store leads.
    package struct Region: Sendable {
        let id: GroupID
        let rates: CommandRates
        let voters: [ReplicaID]

        package init(_ id: GroupID, _ rates: CommandRates, voters: [ReplicaID]) {
            (self.id, self.rates, self.voters) = (id, rates, voters)
        }
    }

    package var busiest: [GroupID: CommandRates] = [:]
    /// The work that the other regions cause on each store.
    package var otherWork: [StoreID: Int] = [:]
    /// Whether the store is drained.
    package var avoidsLeading = false

    package init() {}

    package init(of regions: [Region], ledBy own: StoreID) {
        let sorted = regions.sorted { ($0.rates.leaderWork, $0.id) > ($1.rates.leaderWork, $1.id) }
        for region in sorted.prefix(Limits.busyRegionsPerReport) {
            busiest[region.id] = region.rates
        }
        for region in sorted.dropFirst(Limits.busyRegionsPerReport) {
            otherWork[own, default: 0] += region.rates.leaderWork
            for voter in region.voters where region.rates.writes > 0 {
                otherWork[voter.store, default: 0] += region.rates.replicaWork
            }
        }
    }
}
