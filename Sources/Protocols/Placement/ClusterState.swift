/// What every store knows of the cluster: its stores, the settings of placement, and the members of
/// region 1.
///
/// Region 1 has the original. Each store keeps a copy in a file, so that it finds region 1 without
/// a replica of it. A copy yields only to a higher revision.

package import Base
package import Raft
package import Replication

package struct ClusterState: Hashable, Sendable {
    package var revision: UInt64 = 0
    /// Whether the planner decides where the replicas are. It is never reset. Until then every
    /// store has every region, and only `settings` and `upgrade` count.
    package var isActive = false
    package var settings = PlacementSettings()
    package var upgrade = Upgrade()
    /// The addresses, and the numbers that were assigned.
    package var table = StoreTable()
    /// One for each store of `table`.
    package var stores: [StoreID: StoreRecord] = [:]
    /// A committed membership of region 1.
    package var system = Membership()

    package init() {}
}

package struct StoreRecord: Hashable, Sendable {
    /// What the operator wants. The raw values are stored, and frozen.
    package enum Intent: UInt64, Hashable, Sendable {
        case serve
        /// The store stays a member, without replicas.
        case empty
        /// The store is removed when it has no replica any more.
        case leave
    }

    package struct Absence: Hashable, Sendable {
        /// How long the store had been silent at that time of region 1.
        package var milliseconds: UInt64
        package var time: WallTime

        package init(milliseconds: UInt64, at time: WallTime) {
            (self.milliseconds, self.time) = (milliseconds, time)
        }
    }

    package var intent = Intent.serve
    /// As of the store's last report.
    package var labels: [String: String] = [:]
    package var hasReported = false
    /// Whether a new store has joined at its address. Its address then belongs to that store.
    package var isLost = false
    /// Set while the store does not report, for the next planner.
    package var absence: Absence?

    package init() {}
}

package struct PlacementSettings: Hashable, Sendable {
    /// Two of five stores may fail, and more voters would only make writes slower.
    package static let defaultReplicas = 5

    /// The voters of a region.
    package var replicas: Int
    /// The labels over whose values the replicas of a region are spread, the most important first.
    package var spreadBy = ["zone", "rack", "host"]
    /// How long a store may be absent before its replicas are replaced.
    package var replaceAfterSeconds: UInt64 = 600
    /// How long neighbours have to be calm before they merge.
    package var mergeAfterSeconds: UInt64 = 600
    /// The rate at which one store sends snapshots.
    package var moveBytesPerSecond: UInt64 = 128 << 20
    /// False leaves only repairs and the emptying of stores.
    package var balances = true
    /// The value of the label `zone` whose stores should lead; empty for none.
    package var leaderZone = ""

    package init(replicas: Int = defaultReplicas) { self.replicas = replicas }

    /// The settings that a request names.
    package struct Change: Hashable, Sendable {
        package var replicas: Int?
        package var spreadBy: [String]?
        package var replaceAfterSeconds: UInt64?
        package var mergeAfterSeconds: UInt64?
        package var moveBytesPerSecond: UInt64?
        package var balances: Bool?
        package var leaderZone: String?

        package init() {}
    }
}
