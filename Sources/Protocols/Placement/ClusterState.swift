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
    /// store has every region, and only `settings`, `isNew` and `outcomeFormat` count.
    package var isActive = false
    /// Whether the cluster was founded with this record, and not upgraded.
    package var isNew = false
    package var settings = PlacementSettings()
    package var outcomeFormat = OutcomeFormat.absent
    /// The addresses, and the numbers that were assigned.
    package var table = StoreTable()
    /// One for each store of `table`.
    package var stores: [StoreID: StoreRecord] = [:]
    /// A committed membership of region 1.
    package var system = Membership()

    package init() {}
}

/// How far the stores are with the data format for `asyncOutcomes`. It never goes back. The raw
/// values are stored, and frozen.
package enum OutcomeFormat: UInt64, Hashable, Sendable {
    case absent
    /// Each store raises its format, refuses earlier programs, and confirms that.
    case raising
    /// All stores have confirmed, so no earlier program takes part in the cluster again.
    case raised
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
    /// The voters of a region; nil for one on every store.
    package var replicas: Int?
    /// The labels over whose values the replicas of a region are spread, the most important first.
    package var spreadBy = ["zone", "rack", "host"]
    /// How long a store may be absent before its replicas are replaced.
    package var replaceAfterSeconds: UInt64 = 600
    /// How long small neighbours have to be without a write before they merge.
    package var mergeAfterSeconds: UInt64 = 600
    /// The rate at which one store sends snapshots.
    package var moveBytesPerSecond: UInt64 = 128 << 20
    /// False leaves only repairs and the emptying of stores.
    package var balances = true
    /// The value of the label `zone` whose stores should lead; empty for none.
    package var leaderZone = ""
    /// Whether commits that record their outcome may be async. It is never reset.
    package var asyncOutcomes = false

    package init(replicas: Int? = nil) { self.replicas = replicas }

    /// The settings that a request names.
    package struct Change: Hashable, Sendable {
        package var replicas: Int?
        package var spreadBy: [String]?
        package var replaceAfterSeconds: UInt64?
        package var mergeAfterSeconds: UInt64?
        package var moveBytesPerSecond: UInt64?
        package var balances: Bool?
        package var leaderZone: String?
        package var asyncOutcomes: Bool?

        package init() {}
    }
}
