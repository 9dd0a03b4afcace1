// What a store reports of stores and regions, from the planner's answers and from its own state.
import API
import Base
import ClusterAdmin
import Node
import Placement
import Raft
import Replication
import Testing

struct ListingTests {
    private static func key(_ text: String) -> Key {
        text.isEmpty ? .least : text == "$" ? KeySpace.systemBorder : Key(utf8: "r" + text)
    }

    /// `$` is the border of the system region.
    private static func region(
        _ id: UInt64, _ start: String, _ end: String?, epoch: UInt64 = 2
    ) -> RegionDescriptor {
        RegionDescriptor(
            route: RegionRoute(region: GroupID(id), epoch: epoch),
            range: KeyRange(start: key(start), end: end.map(key)))
    }

    private static func members(_ stores: [UInt32], number: UInt32) -> Membership {
        var membership = Membership(voters: stores.map { ReplicaID(on: StoreID($0)) })
        membership.number = number
        return membership
    }

    private static func listed(_ region: RegionDescriptor, isRemainder: Bool = false)
        -> ListedRegion
    {
        var record = MapRecord(region, membership: members([1, 2, 3], number: 5), bytes: 100)
        record.isRemainder = isRemainder
        return ListedRegion(record, leader: StoreID(2), term: 4)
    }

    private static func status(on store: UInt32, _ membership: Membership) throws -> GroupStatus {
        let group = try GroupHost(1...3)
        var status = try #require(group.leader?.status)
        (status.replica, status.leader) = (ReplicaID(on: StoreID(store)), nil)
        (status.membership, status.term, status.commit) = (membership, 9, 70)
        return status
    }

    @Test func aSplitThatTheMapLacksComesFromTheLocalReplicas() {
        let (lower, upper) = (Self.region(7, "", "f", epoch: 3), Self.region(2, "f", "m", epoch: 3))
        let old = [Self.listed(Self.region(2, "", "m"))]
        func ranges(_ listed: [ListedRegion], _ local: RegionDescriptor...) -> [RegionDescriptor] {
            RegionListing.completing(listed, with: local).map(\.record.region)
        }
        #expect(ranges(old, lower, upper) == [lower, upper])
        #expect(ranges(old, upper) == [old[0].record.region], "half of it would leave a gap")

        let remainder = Self.listed(Self.region(2, "", "f"), isRemainder: true)
        #expect(ranges([remainder, Self.listed(upper)], lower) == [lower, upper])
        #expect(ranges([remainder, Self.listed(upper)]) == [Self.region(2, "", "m", epoch: 3)])

        let new = [Self.listed(lower), Self.listed(upper)]
        #expect(ranges(new, old[0].record.region) == [lower, upper], "the replica is outdated")
    }

    @Test func theSystemRegionFollowsTheLastPage() {
        let all = [Self.region(3, "", "f"), Self.region(2, "f", "$"), Self.region(1, "$", nil)]
        func page(_ query: RegionQuery, _ regions: some Sequence<RegionDescriptor>) -> String {
            let page = RegionListing.page(query, of: Array(regions), isOfMap: true)
            return "\(page.regions.map(\.route.region.number)) \(page.next == Self.key("f"))"
        }
        #expect(page(.page(from: .least, limit: 2), all) == "[3, 2, 1] false")
        #expect(page(.page(from: .least, limit: 1), all.prefix(2)) == "[3] true")
        #expect(page(.page(from: .least, limit: 9), all.prefix(1)) == "[3] true", "a capped answer")
        #expect(page(.key(Self.key("z")), all) == "[2] false")
    }

    @Test func eachFieldOfARegionComesFromTheNewerSource() throws {
        let listed = Self.listed(Self.region(2, "", "m"))
        func report(_ status: GroupStatus?) -> RegionReport {
            RegionListing.report(listed, local: status, matchIndexes: [:]) { _ in true }
        }
        let remote = report(nil)
        #expect(remote.leader == StoreID(2) && remote.term == 4 && remote.commit == 0)
        #expect(remote.replicas.map(\.role) == [.voter, .leader, .voter] && remote.bytes == 100)

        let ahead = report(try Self.status(on: 1, Self.members([1, 2, 4], number: 6)))
        #expect(ahead.leader == nil && ahead.term == 9 && ahead.commit == 70)
        #expect(ahead.replicas.map(\.store.number) == [1, 2, 4])

        let removed = try Self.status(on: 4, Self.members([1, 2, 4], number: 3))
        #expect(report(removed) == remote)
    }

    @Test func storesAreListedWithAndWithoutThePlanner() {
        var state = ClusterState()
        state.system = Self.members([1, 2], number: 1)
        var overview = ClusterOverview(leader: StoreID(2))
        for store in (1...4).map({ StoreID($0) }) {
            var (record, placed) = (StoreRecord(), ClusterOverview.Store(store))
            (record.hasReported, placed.hasReported) = (store.number < 4, store.number < 4)
            record.intent = store.number == 2 ? .leave : .serve
            (state.stores[store], state.table[store]) = (record, "http://\(store)")
            overview.stores.insert(placed, at: 0)
        }
        func stores(_ overview: ClusterOverview?) -> [StoreReport] {
            StoreListing(own: StoreID(3), state: state, overview: overview, status: nil)
                .stores(reaches: { $0.number == 1 ? false : nil }, address: { _ in nil })
        }
        #expect(stores(overview).map(\.role) == [.voter, .leader, .voter, .learner])
        #expect(stores(overview).map(\.isReachable) == [false, true, true, true])
        #expect(stores(nil).map(\.isSystemVoter) == [true, true, false, false])
        #expect(stores(nil).map(\.placement?.state) == [.down, .leaving, .up, .down])
        #expect(stores(nil).map(\.address) == (1...4).map { "http://\($0)" })
    }
}
