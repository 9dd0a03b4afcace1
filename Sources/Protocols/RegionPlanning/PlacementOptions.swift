/// What a store is told at its start about placement. A simulation sets the periods shorter than
/// production does.

package import Base
package import Placement

package struct PlacementOptions: Hashable, Sendable {
    package var labels: [String: String] = [:]
    /// Set on the store that has founded its cluster. It counts while region 1 has no
    /// `ClusterState`.
    package var founding: PlacementSettings?
    /// A level whose `Upgrade` the cluster is known to have finished at the start of this store.
    package var level = ProgramLevel.current
    /// `--hold-upgrade`
    package var holdsUpgrade = false
    /// The pause between two reports of a store. The periods of the planner are multiples of it.
    package var reportPause = Duration.seconds(1)
    /// The work from which a store may be hot.
    package var busyStoreWork = Limits.busyStoreWork
    /// `--region-size`
    package var chosenRegionBytes: UInt64?
    /// The sizes above which a region splits because no move can balance the stores, and because
    /// its snapshots fail.
    package var splitBytesForMove = 2 * Limits.regionBytesMin
    package var splitBytesForSnapshot = Limits.regionBytesMin

    package init() {}

    func pauses(_ count: Int) -> Duration { reportPause * count }

    /// The absence after which a store is dead.
    func patience(of settings: PlacementSettings) -> Duration {
        pauses(Int(min(settings.replaceAfterSeconds, 1 << 32)))
    }

    /// The pause after which the director repeats its orders.
    var tick: Duration { reportPause / 4 }
    /// The pause between two portions of the map, in which the core does other work.
    var portionPause: Duration { reportPause / 100 }
}
