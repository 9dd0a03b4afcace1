/// The metrics about the whole cluster, which the leader of region 1 reports.
internal import Placement
internal import RegionPlanning
internal import Telemetry

extension PlacementGauges {
    func measure(into scrape: inout Scrape) {
        scrape.add(.placedRegions, UInt64(regions))
        scrape.add(.regionsBlocked, UInt64(regionsBlocked))
        scrape.add(.movesInProgress, UInt64(movesInProgress))
        for cause in MoveCause.allCases {
            scrape.add(.movesFinished, movesFinished[cause] ?? 0, [cause.rawValue])
        }
        scrape.add(.movesCancelled, movesCancelled)
        scrape.add(.regionMerges, merges)
        scrape.add(.imbalance, imbalancePermille, over: 1_000)
        for state in ClusterOverview.Store.State.allCases {
            scrape.add(.placedStores, UInt64(stores[state] ?? 0), [state.rawValue])
        }
        scrape.add(.repairPaused, isRepairPaused ? 1 : 0)
    }
}
