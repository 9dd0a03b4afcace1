/// The `RegionSearch` of each region that a gateway has heard of, as a cache of a limited size.
///
/// The region that was learned first is forgotten first, so that a request need not record its use.
/// A busy region is then looked up once more. Region 1 and the regions with a local replica stay.
package import Base
internal import DequeModule
package import Replication

package struct KnownRegions: Sendable {
    private let store: StoreID
    private let limit: Int
    private var searches: [GroupID: RegionSearch] = [:]
    /// The keys of `searches`, oldest first.
    private var order: Deque<GroupID> = []

    package init(store: StoreID, limit: Int) {
        self.store = store
        self.limit = limit
    }

    package var count: Int { searches.count }

    package subscript(region: GroupID) -> RegionSearch? { searches[region] }

    /// Changes the search of a region, and begins one if there is none.
    package mutating func update(_ region: GroupID, by change: (inout RegionSearch) -> Void) {
        if searches[region] == nil { order.append(region) }
        let store = store
        change(&searches[region, default: RegionSearch(of: region, on: store)])
    }

    /// Removes the regions beyond the limit.
    /// - Returns: each with the keys that it may have in the map.
    package mutating func trim() -> [(region: GroupID, extent: KeyRange)] {
        var removed: [(region: GroupID, extent: KeyRange)] = []
        for _ in 0..<order.count {
            guard searches.count > limit, let region = order.popFirst(),
                let search = searches[region]
            else { break }
            if search.hasReplica || region == .first {
                order.append(region)
            } else {
                searches[region] = nil
                removed.append((region, search.extent))
            }
        }
        return removed
    }
}
