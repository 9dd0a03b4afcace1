/// What the leader of region 1 measures about placement. The counts of moves start at 0 in each of
/// its terms.
package import Placement

package struct PlacementGauges: Hashable, Sendable {
    /// The regions in the map.
    package var regions = 0
    /// The regions with fewer voters on present stores than they should have.
    package var regionsLackingReplicas = 0
    /// The regions that should move and cannot.
    package var regionsBlocked = 0
    package var movesInProgress = 0
    package var movesFinished: [MoveCause: UInt64] = [:]
    package var movesCancelled: UInt64 = 0
    package var merges: UInt64 = 0
    /// The share of the fullest store over the mean share, in thousandths. 1,000 is balance.
    package var imbalancePermille = 1_000
    package var stores: [ClusterOverview.Store.State: Int] = [:]
    package var isRepairPaused = false
    package var toleratedFailures = 0

    package init() {}
}

/// Why a replica moves, the most urgent cause first. The raw values are labels of a metric.
package enum MoveCause: String, CaseIterable, Hashable, Sendable {
    /// The region has too few voters, or one on a dead store.
    case repair
    /// A store is emptied or removed, or the region has too many replicas.
    case empty
    /// The move puts the replicas on more different values of a label.
    case spread
    /// The move evens out how full the stores are.
    case size
    /// The move takes work off a store that has much more than the others.
    case heat
    case manual
    /// The move was found half done, after a change of the planner or after a split.
    case resumed
}
