/// The work of each store, from the `HeatReport`s. It is only in the memory of the planner.
///
/// The work of a named region counts on the stores that the map has for it. So it follows a move or
/// a transfer at once, and no decision rests on a measurement from before the last one.

internal import Base
internal import Placement
internal import Raft
internal import Replication

struct HeatMap: Sendable {
    struct Region: Sendable {
        var rates: CommandRates
        var leader: StoreID
        var voters: [ReplicaID]
        /// The store that has measured the rates, and when it has said so.
        fileprivate var reporter: StoreID
        fileprivate var heardAt: Instant

        var totalWork: Int { rates.leaderWork + voters.count * rates.replicaWork }
    }

    private struct Reporter: Sendable {
        var report: HeatReport
        var heardAt: Instant
    }

    private(set) var regions: [GroupID: Region] = [:]
    /// No value is zero.
    private(set) var work: [StoreID: Int] = [:]
    private var reporters: [StoreID: Reporter] = [:]

    func avoidsLeading(_ store: StoreID) -> Bool { reporters[store]?.report.avoidsLeading ?? false }

    mutating func hear(_ report: HeatReport, from store: StoreID, map: ClusterMap, at now: Instant)
    {
        let old = reporters.updateValue(Reporter(report: report, heardAt: now), forKey: store)
        for (other, amount) in old?.report.otherWork ?? [:] { add(-amount, to: other) }
        for (other, amount) in report.otherWork { add(amount, to: other) }
        // A region that another store leads now keeps its rates until that one has measured them.
        for (id, _) in old?.report.busiest ?? [:] where report.busiest[id] == nil {
            if regions[id]?.leader == store, regions[id]?.reporter == store { set(nil, of: id) }
        }
        for (id, rates) in report.busiest {
            guard let entry = map[id], entry.leader == store else { continue }
            let region = Region(
                rates: regions[id]?.rates.averaged(with: rates) ?? rates, leader: store,
                voters: entry.record.membership.voters.ids, reporter: store, heardAt: now)
            set(region, of: id)
        }
    }

    mutating func follow(_ entry: MapEntry) {
        guard var region = regions[entry.id], let leader = entry.leader else { return }
        (region.leader, region.voters) = (leader, entry.record.membership.voters.ids)
        set(region, of: entry.id)
    }

    mutating func forget(olderThan age: Duration, at now: Instant) {
        for (id, region) in regions where now.since(region.heardAt) > age { set(nil, of: id) }
        for (store, reporter) in reporters where now.since(reporter.heardAt) > age {
            for (other, amount) in reporter.report.otherWork { add(-amount, to: other) }
            reporters[store] = nil
        }
    }

    private mutating func set(_ region: Region?, of id: GroupID) {
        if let old = regions[id] { count(old, times: -1) }
        if let region { count(region, times: 1) }
        regions[id] = region
    }

    private mutating func count(_ region: Region, times sign: Int) {
        add(sign * region.rates.leaderWork, to: region.leader)
        for voter in region.voters { add(sign * region.rates.replicaWork, to: voter.store) }
    }

    private mutating func add(_ amount: Int, to store: StoreID) {
        let sum = work[store, default: 0] + amount
        work[store] = sum == 0 ? nil : sum
    }
}
