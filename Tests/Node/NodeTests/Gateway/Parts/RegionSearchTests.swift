// Which store a gateway on store 1 asks next for the leader of a region, and what it forgets.
import Base
import Commands
import Node
import Raw
import Replication
import Testing

@Suite struct RegionSearchTests {
    private let region = Fixture.halves[1]
    private var search = RegionSearch(of: GroupID(2), on: StoreID(1))

    /// Returns the next store; 1 is the local shard.
    private mutating func refused(
        by store: UInt32, naming leader: UInt32? = nil, after delay: Duration = .zero
    ) -> UInt32 {
        search.learn(Fixture.location(region, on: [2, 3, 4], leader: leader), from: StoreID(store))
        search.refused(by: StoreID(store), at: Fixture.start + delay)
        return search.target?.number ?? 1
    }

    private mutating func lookUp(_ stores: [UInt32], leader: UInt32?, number: UInt32 = 1) -> UInt32
    {
        search.learn(lookup: Fixture.location(region, on: stores, leader: leader, number: number))
        return search.target?.number ?? 1
    }

    @Test mutating func aRoundAsksEachMemberOnceAlthoughAllNameADeadLeader() {
        #expect(lookUp([2, 3, 4], leader: 3) == 3)
        #expect(refused(by: 3) == 4)
        #expect(refused(by: 4, naming: 3) == 2)
        #expect(refused(by: 2, naming: 3) == 1)
        #expect(refused(by: 1) == 3)
    }

    @Test mutating func lateRefusalsAndOldLookupsLeaveAFoundLeaderAlone() {
        _ = lookUp([2, 3, 4], leader: 3)
        #expect(refused(by: 3, naming: 2) == 2)
        #expect(refused(by: 3, naming: 4) == 2)
        #expect(lookUp([2, 3, 4], leader: 3) == 2)
        #expect(refused(by: 2, naming: 2) == 2)
    }

    @Test mutating func onlyANewerMembershipReplacesTheMembers() {
        #expect(lookUp([2, 3, 4], leader: 3, number: 5) == 3)
        #expect(lookUp([6, 7, 8], leader: 6, number: 4) == 3)
        #expect(lookUp([2, 4, 5], leader: nil, number: 6) != 3)
        #expect(search.members.map(\.number) == [2, 4, 5])
    }

    @Test mutating func aLocalReplicaWithoutALeaderIsTrustedForALimitedTime() {
        search.follow(RegionNotice(descriptor: region, leader: .store(StoreID(2))))
        search.follow(RegionNotice(descriptor: region, leader: .unknown))
        #expect(refused(by: 1) == 1)
        #expect(lookUp([1, 2, 3], leader: 2) == 1)
        // The leader that has fallen silent is not the first to be asked.
        #expect(refused(by: 1, after: Limits.localLeaderWait) == 3)
        search.follow(RegionNotice(descriptor: region, leader: .here))
        #expect(search.target == nil)
    }

    @Test mutating func aRemovedReplicaIsOverruled() {
        search.follow(RegionNotice(descriptor: region, leader: .store(StoreID(2))))
        #expect(refused(by: 2, naming: 4) == 4)
        search.follow(RegionNotice(descriptor: region, leader: .unknown))
        #expect(refused(by: 1) == 1)
        #expect(lookUp([5, 6, 7], leader: 6, number: 9) == 6)
        search.follow(RegionNotice(descriptor: .empty(GroupID(2)), leader: .unknown))
        #expect(search.target == StoreID(6) && !search.hasReplica)
    }

    @Test func theOldestDistantRegionsAreForgottenAndCanBeLearnedAgain() {
        var routing = RoutingTable(store: StoreID(1), core: 0, cores: 1, limit: 10)
        let all = (100..<200).map { number -> RegionDescriptor in
            let range = RawSpace.range(Fixture.range("\(number)", "\(number + 1)"))
            return .init(
                route: RegionRoute(region: GroupID(UInt64(number)), epoch: 2), range: range)
        }
        func target(_ key: String) -> UInt32? {
            let get = Command.raw(.get(Fixture.key(key)))
            return routing.target(of: get, by: routing.regions.route(of: get)).store?.number
        }
        routing.follow(RegionNotice(descriptor: all[0], leader: .store(StoreID(5))))
        routing.learn(lookup: all.dropFirst().map { Fixture.location($0, on: [2], leader: 2) })
        #expect(routing.regions.count == 10 + 3)
        #expect([target("100"), target("101"), target("199")] == [5, nil, 2])
        routing.learn(lookup: [Fixture.location(all[1], on: [3], leader: 3)])
        #expect(target("101") == 3)
    }

    @Test func regionOneHasAllKeysUntilAnotherRegionIsKnown() {
        var routing = RoutingTable(store: StoreID(1), core: 0, cores: 1)
        let get = Command.raw(.get(Fixture.key("a")))
        let system = RegionDescriptor(route: .first, range: KeyRange(start: KeySpace.systemBorder))
        routing.follow(LeaderPlace.store(StoreID(2)))
        routing.learn(lookup: [Fixture.location(system, on: [1, 2], leader: 2)])
        #expect(routing.target(of: get, by: .first).store == StoreID(2))
        routing.learn(lookup: [Fixture.location(region, on: [3], leader: 3)])
        #expect(routing.target(of: get, by: .first).store == nil)
    }

    @Test func theRemainderOfARegionIsLookedUpAndSparesItsLeader() {
        var routing = RoutingTable(store: StoreID(1), core: 0, cores: 1)
        var smaller = region
        (smaller.route.epoch, smaller.range.start) = (3, RawSpace.key(Fixture.key("t")))
        routing.learn(
            lookup: [region, smaller].map { Fixture.location($0, on: [2, 3], leader: 2) })
        let (lost, kept) = (
            Command.raw(.get(Fixture.key("n"))), Command.raw(.get(Fixture.key("x")))
        )
        routing.noteRefusal(of: lost, sentBy: region.route, to: StoreID(2), at: Fixture.start)
        #expect(routing.target(of: lost, by: region.route).store == nil)
        #expect(routing.target(of: kept, by: smaller.route).store == StoreID(2))
    }
}
