/// The metrics of placement. The leader of region 1 reports those about the whole cluster, and no
/// other store has their series.

extension Metric {
    package static let placedRegions = Metric(
        "martlet_placement_regions", .gauge, help: "Regions in the map of the cluster.")
    package static let regionsLackingReplicas = Metric(
        "martlet_placement_regions_lacking_replicas", .gauge,
        help: "Regions with fewer good copies than they should have.")
    package static let regionsBlocked = Metric(
        "martlet_placement_regions_blocked", .gauge,
        help: "Regions that should move and cannot; martlet moves shows why.")
    package static let movesInProgress = Metric(
        "martlet_placement_moves", .gauge, help: "Moves of replicas in progress.")
    package static let movesFinished = Metric(
        "martlet_placement_moves_finished_total", .counter, labels: ["cause"],
        help: "Moves that were completed, by their cause.")
    package static let movesCancelled = Metric(
        "martlet_placement_moves_cancelled_total", .counter, help: "Moves that were given up.")
    package static let regionMerges = Metric(
        "martlet_placement_merges_total", .counter,
        help: "Merges of neighbouring regions that were committed.")
    package static let imbalance = Metric(
        "martlet_placement_imbalance_ratio", .gauge,
        help: "How full the fullest store is, divided by the mean; 1 is perfect balance.")
    package static let placedStores = Metric(
        "martlet_placement_stores", .gauge, labels: ["state"],
        help: "Stores of the cluster, by state.")
    package static let repairPaused = Metric(
        "martlet_placement_repair_paused", .gauge,
        help: "1 while so many stores are absent that their replicas are not replaced.")
    package static let toleratedFailures = Metric(
        "martlet_placement_tolerated_failures", .gauge,
        help: "Further stores that may fail before some region has no majority.")
    package static let brokenLinks = Metric(
        "martlet_placement_broken_links", .gauge,
        help: "Pairs of running stores that share a region and cannot reach each other.")
    package static let restartProblems = Metric(
        "martlet_placement_restart_problems", .gauge,
        help: "Running stores that would not return from a restart.")

    package static let zoneMayFail = Metric(
        "martlet_placement_zone_may_fail", .gauge, labels: ["lost_zone"],
        help: "1 if every region would keep a majority without that zone.")
    package static let domainMayFail = Metric(
        "martlet_placement_domain_may_fail", .gauge, labels: ["lost_label", "lost_domain"],
        help: "1 if every region would keep a majority without that rack, host or other domain.")
    package static let archiveState = Metric(
        "martlet_archive_state", .gauge, labels: ["state"],
        help: "1 for the state of the archive: starting, current or behind.")
    package static let archiveAge = Metric(
        "martlet_archive_age_seconds", .gauge, unit: .seconds,
        help: "The age of the newest restorable moment, by the monotonic clocks of the nodes.")
    package static let archiveEncrypted = Metric(
        "martlet_archive_encrypted", .gauge, help: "1 if the writer of the archive encrypts it.")

    package static let replicasDestroyed = Metric(
        "martlet_placement_replicas_destroyed_total", .counter,
        help: "Replicas that this store deleted after their regions had moved away.")
    package static let regionLookups = Metric(
        "martlet_placement_lookups_total", .counter,
        help: "Times that this store asked region 1 where a region is.")

    package static let peerRoundTrip = Metric(
        "martlet_peer_round_trip_seconds", .gauge, labels: ["peer"],
        help: "The fastest ping of the last ten seconds to each connected store.")
    package static let linksSlow = Metric(
        "martlet_store_links_slow", .gauge,
        help: "1 while this store avoids leading, because it needs long to reach a majority.")

    static let placement = [
        placedRegions, regionsLackingReplicas, regionsBlocked, movesInProgress, movesFinished,
        movesCancelled, regionMerges, imbalance, placedStores, repairPaused, toleratedFailures,
        brokenLinks, restartProblems, replicasDestroyed, regionLookups, peerRoundTrip, linksSlow,
        zoneMayFail, domainMayFail, archiveState, archiveAge, archiveEncrypted,
    ]
}
