/// The stores and the moves of a cluster, as the planner sees them.

package import Replication

package struct ClusterOverview: Hashable, Sendable {
    package struct Store: Hashable, Sendable {
        /// The raw values appear in the API.
        package enum State: String, CaseIterable, Hashable, Sendable {
            case up, down, dead, emptying, empty, leaving
        }

        package var id: StoreID
        package var address = ""
        package var state = State.up
        /// Whether its reports arrive. A store that is emptied or leaves may be absent too.
        package var isPresent = true
        package var hasReported = false
        package var labels: [String: String] = [:]
        package var regions = 0
        package var leaders = 0
        /// The sum of its regions in the map.
        package var bytes: UInt64 = 0
        /// About what `bytes` will be when the cluster is in balance.
        package var targetBytes: UInt64 = 0
        package var capacityBytes: UInt64 = 0
        package var freeBytes: UInt64 = 0
        /// When a store that is down will count as dead; otherwise 0.
        package var replacedInSeconds: UInt64 = 0

        package init(_ id: StoreID) { self.id = id }
    }

    package struct Move: Hashable, Sendable {
        /// The raw values appear in the API.
        package enum Step: String, CaseIterable, Hashable, Sendable {
            case adding, copying, removing
        }

        package var region: GroupID
        /// nil if the region only gains a replica.
        package var from: StoreID?
        /// nil if the region only loses one.
        package var to: StoreID?
        package var step: Step
        package var reason: String
        package var bytes: UInt64 = 0
        /// See `CopyProgress`.
        package var sentBytes: UInt64 = 0

        package init(_ region: GroupID, from: StoreID?, to: StoreID?, step: Step, reason: String) {
            self.region = region
            self.from = from
            self.to = to
            self.step = step
            self.reason = reason
        }
    }

    /// Regions that should move and cannot.
    package struct Blocked: Hashable, Sendable {
        package var regions: Int
        package var reason: String

        package init(regions: Int, reason: String) {
            self.regions = regions
            self.reason = reason
        }
    }

    package var leader: StoreID
    package var settings = PlacementSettings()
    package var stores: [Store] = []
    package var moves: [Move] = []
    package var blocked: [Blocked] = []
    package var regionCount = 0
    /// The regions with fewer voters on present stores than they should have.
    package var regionsLackingReplicas = 0
    /// The failures that running stores alone would tolerate. `ClusterHealth` corrects it.
    package var toleratedFailures = 0
    /// Whether so many stores are absent that repairs wait for them.
    package var isRepairPaused = false

    package init(leader: StoreID) { self.leader = leader }
}
