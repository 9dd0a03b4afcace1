/// The regions for `/v1/regions`, from the map of the cluster and from the local replicas.
///
/// The map is complete but follows the regions with a delay, and a local replica may be one that
/// has been removed. So each field comes from the newer of the two.
package import API
package import Base
package import Node
package import Placement
package import Raft
package import Replication

package enum RegionListing {
    /// Corrects the records of splits that the map knows only in part, or not at all.
    /// - Parameter local: the ranges of the local replicas.
    package static func completing(
        _ listed: [ListedRegion], with local: [RegionDescriptor]
    ) -> [ListedRegion] {
        let byStart = Dictionary(local.map { ($0.range.start, $0) }) { first, _ in first }
        var result: [ListedRegion] = []
        for entry in listed {
            let record = entry.record
            let parts = parts(of: record.region, among: byStart)
            if parts.count > (record.isRemainder ? 0 : 1) {
                result += parts.map {
                    let bytes = record.bytes / UInt64(parts.count)
                    let part = MapRecord($0, membership: record.membership, bytes: bytes)
                    return ListedRegion(part, leader: nil, term: 0)
                }
            } else if let last = result.last?.record, last.isRemainder,
                last.region.route.region == record.region.route.region
            {
                // The child has no record yet, so the region is listed as before its split.
                result[result.count - 1] = entry
                result[result.count - 1].record.region.range.start = last.region.range.start
            } else {
                result.append(entry)
            }
        }
        return result
    }

    /// The local regions that cover exactly the range of this one; none if there is a gap.
    private static func parts(
        of region: RegionDescriptor, among byStart: [Key: RegionDescriptor]
    ) -> [RegionDescriptor] {
        var parts: [RegionDescriptor] = []
        var start: Key? = region.range.start
        while let key = start, region.range.contains(key), let part = byStart[key],
            part.route.epoch >= region.route.epoch
        {
            parts.append(part)
            if part.range.end == region.range.end { return parts }
            start = part.range.end
        }
        return []
    }

    /// The regions that answer a query, and the first key of the next page. The system region has
    /// no keys: it follows the last page, and does not count for the limit.
    /// - Parameter isOfMap: whether further regions follow a last one that has an end.
    package static func page(
        _ query: RegionQuery, of regions: [RegionDescriptor], isOfMap: Bool
    ) -> (regions: [RegionDescriptor], next: Key?) {
        let start = query.extent.start
        let users = regions.filter { !$0.isSystem && $0.range.end.map { $0 > start } ?? true }
        let (count, next) = query.select(from: users)
        let page = Array(users.prefix(count))
        guard case .page = query, next == nil else { return (page, next) }
        if let system = regions.last, system.isSystem { return (page + [system], nil) }
        return (page, isOfMap ? users.last?.range.end : nil)
    }

    /// A region as its local replica knows it.
    package static func report(
        _ status: GroupStatus, matchIndexes: [ReplicaID: LogIndex], reaches: (StoreID) -> Bool
    ) -> RegionReport {
        RegionReport(
            region: status.region, leader: status.leader?.store, term: status.term,
            commit: status.commit, applied: status.applied,
            replicas: replicas(status.membership, status.leader?.store, matchIndexes, reaches))
    }

    /// A region of the map. Its range stays that of the record, so that a list has no gaps.
    package static func report(
        _ listed: ListedRegion, local status: GroupStatus?, matchIndexes: [ReplicaID: LogIndex],
        reaches: (StoreID) -> Bool
    ) -> RegionReport {
        let record = listed.record
        var (leader, term, membership) = (listed.leader, listed.term, record.membership)
        let local = status.flatMap { membership.provesRemoval(of: $0.replica) ? nil : $0 }
        if let local {
            if local.term >= term { (leader, term) = (local.leader?.store, local.term) }
            if local.membership.number >= membership.number { membership = local.membership }
        }
        // The map keeps the last leader that has reported.
        if leader.map(reaches) == false { leader = nil }
        var report = RegionReport(
            region: record.region, leader: leader, term: term, commit: local?.commit ?? 0,
            applied: local?.applied ?? 0,
            replicas: replicas(membership, leader, matchIndexes, reaches))
        report.bytes = record.bytes
        return report
    }

    private static func replicas(
        _ membership: Membership, _ leader: StoreID?, _ indexes: [ReplicaID: LogIndex],
        _ reaches: (StoreID) -> Bool
    ) -> [RegionReport.Replica] {
        membership.everyone.sorted { $0.store < $1.store }.map { replica in
            let isReachable = reaches(replica.store)
            return RegionReport.Replica(
                store: replica.store, role: role(of: replica, in: membership, leader: leader),
                isReachable: isReachable,
                // A new leader knows no position of a store that has been down since before the
                // election, and zero would say that it lacks everything.
                matchIndex: indexes[replica].flatMap { isReachable || $0 > 0 ? $0 : nil })
        }
    }

    package static func role(
        of replica: ReplicaID, in membership: Membership, leader: StoreID?
    ) -> StoreReport.Role {
        if replica.store == leader { return .leader }
        return membership.isVoter(replica) ? .voter : .learner
    }
}
