/// What hosts ask the shard of core 0 about placement.

package import Base
package import Placement
package import Replication

extension Shard {
    /// The store's copy; nil until it knows that its cluster is active.
    package var clusterState: ClusterState? { placement.contact.state }

    /// The table of stores. Before the activation the read may wait for the disk.
    package func readStores() throws -> StoreTable {
        try clusterState?.table ?? state.storedStores() ?? StoreTable()
    }

    /// What the regions of this core have served. Hosts ask every core for it.
    package func load(at now: Instant) -> LoadReport {
        var report = state.traffic.report(at: now)
        var isBusiest = true
        for (group, _) in report.regions.sorted(by: {
            ($1.value.work, $0.key) < ($0.value.work, $1.key)
        }) {
            guard let slot = table.slot(of: group),
                let split = table.regions[slot].splitForLoad(at: now, on: state)
            else { continue }
            defer { isBusiest = false }
            let obstacle =
                if case .failure(let found) = split { found } else { SplitObstacle.pending }
            if isBusiest || !obstacle.concernsAllRegions {
                report.regions[group]?.staysWhole = obstacle
            }
        }
        return report
    }

    /// Whether the leaders were drained from this store.
    package var isDrained: Bool { first.preference.isDrained }

    /// Whether no other local replica has keys of this region, so that its snapshot is of use.
    package func admits(snapshotOf region: RegionDescriptor) -> Bool {
        !directory.blocks(region)
    }

    /// Whether that store is a member of a local region. Its connection has to stay open, because
    /// a broken one is what wakes a sleeping region.
    package func sharesRegion(with store: StoreID) -> Bool {
        !isPlaced || directory.sharesRegion(with: store)
    }
}
