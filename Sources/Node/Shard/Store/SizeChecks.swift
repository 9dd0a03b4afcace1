/// Splits the regions that this store leads when their keys exceed the region size, and tells the
/// shard their sizes for its reports.
///
/// It visits the regions in portions, which the host examines on a thread that may wait for the
/// disk. A split that is refused or lost is requested again at the next visit.
///
/// The first split prevents a return to a program without regions, so an upgrade alone never causes
/// it: the operator has to request a split, or set `--region-size` or the number of replicas. A
/// cluster that this program has founded needs none of these.
package import Base
internal import Placement
package import Replication
package import Storage

package struct SizeChecks: Sendable {
    package struct Visit: Sendable {
        fileprivate let regions: [RegionDescriptor]
        fileprivate let isMeasuring: Bool
        fileprivate var maySplit: Bool
        fileprivate var splits: [(route: RegionRoute, key: Key)] = []
        fileprivate var sizes: [GroupID: UInt64] = [:]
        fileprivate var measuring = Duration.zero

        /// - Parameter border: returns the middle of a region that is too large.
        package func examined(
            in view: any EngineView, clock: () -> Instant,
            border: (RegionDescriptor) throws -> Key?, bytes: (RegionDescriptor) throws -> UInt64
        ) throws -> Visit {
            var visit = self
            visit.maySplit = try maySplit || ClusterState.stored(in: view) != nil
            for region in regions where visit.maySplit && !region.isSystem {
                if let key = try border(region) { visit.splits.append((region.route, key)) }
            }
            guard isMeasuring else { return visit }
            let start = clock()
            for region in regions { visit.sizes[region.route.region] = try bytes(region) }
            visit.measuring = clock().since(start)
            return visit
        }
    }

    /// The pause after a measurement in relation to its duration, because it visits the memtables.
    private static let restPerTime = 100

    /// Set for good once splits need no request.
    private var maySplit: Bool
    /// Whether the current pass over the regions measures them, and when the next one may.
    private var isMeasuring = false
    private var mayMeasureAt = Instant.origin
    /// The stored key at which the next portion starts.
    private var position = Key.least

    package init(maySplit: Bool) { self.maySplit = maySplit }

    /// Returns nil if the store leads no region of the next portion.
    package mutating func begin(on shard: borrowing Shard, at now: Instant) -> Visit? {
        let isActive = shard.clusterState != nil
        if position == .least { isMeasuring = isActive && mayMeasureAt <= now }
        let portion = shard.regions(from: position, limit: Limits.regionsPerPortion)
        // The last local region need not be the last of the cluster.
        let end = portion.count == Limits.regionsPerPortion ? portion.last?.range.end : nil
        position = end ?? .least
        var led: [RegionDescriptor] = []
        for region in portion where shard.leads(region.route.region) { led.append(region) }
        if shard.isSplit || isActive { maySplit = true }
        return led.isEmpty ? nil : Visit(regions: led, isMeasuring: isMeasuring, maySplit: maySplit)
    }

    /// Returns the events for the shard of core 0.
    package mutating func end(_ visit: Visit, on shard: borrowing Shard, at now: Instant) -> [Event]
    {
        maySplit = visit.maySplit
        var events: [Event] = []
        // A region that has split meanwhile has another size.
        for (route, key) in visit.splits
        where shard.regions(from: key, limit: 1).first?.route == route {
            events.append(.change(route.region, .automatic, .split(border: key), nil))
        }
        guard !visit.sizes.isEmpty else { return events }
        mayMeasureAt = max(mayMeasureAt, now) + visit.measuring * Self.restPerTime
        return events + [.placement(.measured(visit.sizes))]
    }
}
