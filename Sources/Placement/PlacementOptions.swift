/// What a store is told at its start about placement. A simulation sets the periods shorter than
/// production does.

package struct PlacementOptions: Hashable, Sendable {
    package var labels: [String: String] = [:]
    /// Set on the store that has founded its cluster with this program. It counts while region 1
    /// has no `ClusterState`.
    package var founding: PlacementSettings?
    /// The pause between two reports of a store. The periods of the planner are multiples of it.
    package var reportPause = Duration.seconds(1)
    package var mutations = PlacementMutations()

    package init() {}
}
