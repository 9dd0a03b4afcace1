/// Follows the settings that every store acts on: the zone of the leaders, `spreadBy`, and the
/// upgrade.
///
/// An active cluster sends its state to all stores. Before that, each finds it in its own replica
/// of region 1.

internal import Base
internal import Messages
internal import Placement
internal import Raft
internal import RegionPlanning
internal import Replication
internal import Storage

struct FollowedSettings: Sendable {
    /// The entry of region 1 after which the state was last read.
    var readAt: LogIndex = 0
    /// What the log has said last.
    var hasSlowLinks = false
    var spreadBy = PlacementSettings().spreadBy
}

extension Shard {
    /// Called with each measurement of the disk, so it needs no timer and costs requests nothing.
    /// Sweeps take the result to the other regions.
    mutating func followCluster(at now: Now) {
        guard state.failure == nil else { return }
        followSettings()
        continueUpgrade()
        let zone = settings.placement.labels["zone"]
        state.store.demands.isInLeaderZone = zone == state.store.demands.leaderZone
        if let leader = leaderOfFirst {
            let nearness =
                leader == ownStore
                ? .near : state.store.demands.distances.nearness(to: leader, from: zone)
            if nearness != .unknown { state.store.demands.nearness = nearness }
        }
        withFirst(at: now) { $0.followDistances(mayMove: true, at: $1, on: &$2) }
        guard links.isMostlySlow != placement.followed.hasSlowLinks else { return }
        placement.followed.hasSlowLinks.toggle()
        let warning =
            "this store needs long to reach a majority, so others lead; see martlet stores --links"
        state.tellHost(
            .note(
                links.isMostlySlow
                    ? PlacementNote("links_slow", warning, isWarning: true)
                    : PlacementNote("links_fast", "this store no longer counts as slow")))
    }

    /// The voters of this store. Only the shard of core 0 knows them.
    var links: LinkTally { state.isSplit ? rounds.links : LinkTally(first.placement.distances) }

    mutating func followSettings() {
        guard let cluster = placement.contact.state ?? readClusterIfChanged() else { return }
        state.store.demands.leaderZone = cluster.settings.leaderZone
        placement.followed.spreadBy = cluster.settings.spreadBy
        follow(cluster.upgrade)
    }

    private mutating func readClusterIfChanged() -> ClusterState? {
        guard hasMap, let status = groupStatus, status.applied != placement.followed.readAt,
            state.isSplit || !placement.upgrade.isFinished
                || !settings.placement.labels.isEmpty
                || state.store.demands.distances.hasLabelledStore
                || !state.store.demands.distances.zones.isEmpty
        else { return nil }
        placement.followed.readAt = status.applied
        do throws(StorageError) {
            return try ClusterState.stored(in: state.engine.latest)
        } catch {
            state.effects.append(.damaged(error))
            return nil
        }
    }
}
