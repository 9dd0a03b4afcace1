/// What core 0 knows about the reasons for a split: sizes, and the time of the event loops.
internal import Base
internal import Placement
internal import RegionPlanning
package import Replication
internal import Storage

extension Shard {
    /// The size above which a region of this leader splits.
    /// - Parameter chosen: `--region-size`.
    package func sizeLimit(of route: RegionRoute, chosen: UInt64?) -> UInt64 {
        let capacities = [placement.leastCapacity, state.disk?.space.capacityBytes ?? 0]
        let usual =
            chosen ?? Limits.regionBytes(leastCapacity: capacities.filter { $0 > 0 }.min() ?? 0)
        guard let halving = placement.halvings[route.region], halving.epoch == route.epoch else {
            return usual
        }
        return min(usual, halving.above)
    }

    /// The leader measures the region itself, because the size in the map may precede a split.
    mutating func halve(_ route: RegionRoute, above bytes: UInt64) {
        guard leads(route.region), placement.halvings[route.region]?.epoch ?? 0 <= route.epoch
        else { return }
        placement.halvings[route.region] = (route.epoch, bytes)
    }

    mutating func halveForSnapshots(_ group: GroupID) {
        guard let region = regions().first(where: { $0.route.region == group }) else { return }
        halve(region.route, above: settings.placement.splitBytesForSnapshot)
    }

    mutating func noteLoops(_ times: [Duration], at now: Now) {
        placement.loops.note(times, at: now.instant, window: settings.loadWindow)
        state.store.loads.loops = placement.loops.uses
        placement.merges.note(state.store.loads, at: now.instant)
        // A store with one region has no sweeps.
        guard !state.isSplit else { return }
        withFirst(at: now) { region, now, state in
            let rate = region.isServing ? region.placement.load.rate : 0
            state.store.loads.own = rate
            state.store.loads.cores = (0..<state.settings.cores).map { $0 == 0 ? rate : 0 }
            region.shedLoad(at: now, on: &state)
        }
    }
}
