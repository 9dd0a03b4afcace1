// Many regions follow the stores of their cluster, and spread their leaders over them.
import Base
import Node
import Placement
import Raft
import Replication
import Storage
import Testing

@Suite struct PlacementTests {
    private func voters(_ store: RegionStore) -> Set<[UInt64]> {
        Set(store.statuses.map { $0.membership.voters.ids.map(\.number) })
    }

    @Test(arguments: [true, false])
    func aStoreThatJoinsVotesInEveryRegion(_ isCompacted: Bool) throws {
        let cluster = try RegionCluster(1, splitAt: ["m", "f", "t"])
        try cluster.put("a", "1")
        if isCompacted { cluster[1].flush() }
        try cluster.addStore()
        cluster[1].ask(.add(StoreID(2)))
        try cluster.pass(.seconds(4))
        #expect(cluster[2].starts == ["", "f", "m", "t"])
        #expect(cluster[2].installed.count == (isCompacted ? 4 : 0))
        #expect(voters(cluster[2]) == [[1, 2]])
        #expect(cluster[2].hasCaughtUp)
        try cluster.move("a", to: 2)
        #expect(try cluster.get("a") == .found("1"))
    }

    /// A store's connections are refused as soon as region 1 has removed it.
    @Test func oneOfTwoStoresLeavesAlthoughItLeads() throws {
        let cluster = try RegionCluster(2, splitAt: ["f", "m"])
        try cluster.move("a", to: 2)
        try cluster.pass(.seconds(5))
        let first = cluster[1]
        cluster.drops = { _ in first.shard.groupStatus?.membership.contains(ReplicaID(2)) == false }
        let id = first.ask(.remove(StoreID(2)))
        try cluster.pass(.seconds(5)) { first.results[id] != nil }
        #expect(first.results[id] == .done)
        #expect(voters(first) == [[1]])
        for key in ["a", "g", "z"] { try cluster.put(key, "1") }
    }

    @Test func theNextLeaderFinishesTheRemovalOfADeadStore() throws {
        let cluster = try RegionCluster(3, splitAt: ["f", "m"])
        try cluster.move("a", to: 3)
        cluster.disconnect(3)
        let id = cluster[1].ask(.remove(StoreID(3)))
        try cluster.move("z", to: 2)
        try cluster.pass(.seconds(6))
        #expect(cluster[1].results[id] == .unknown)
        #expect(voters(cluster[2]) == [[1, 2]])
    }

    @Test(arguments: [1, 2] as [UInt32])
    func aDrainMovesEveryLeader(_ leaderOfFirst: UInt32) throws {
        let cluster = try RegionCluster(3, splitAt: ["b", "c", "d", "e", "f"]) {
            $0.leaderTenure = .seconds(10)
        }
        try cluster.move("z", to: leaderOfFirst)
        try cluster.pass(.seconds(5))
        let id = cluster[1].ask(.yield)
        try cluster.pass(.seconds(1)) { cluster[1].results[id] != nil }
        #expect(cluster[1].results[id] == .done)
        #expect(cluster.stores.map(\.leaderCount) == [0, 3, 3])
        try cluster.pass(.seconds(15))
        #expect(cluster.stores.allSatisfy { $0.shard.counters.leadersBalanced == 0 })
    }

    @Test func aDrainMovesEachPortionBeforeItWakesTheNext() throws {
        let count = Limits.regionsPerPortion + 6
        let cluster = try RegionCluster(3, splitAt: (1..<count).map { "k\(100 + $0)" })
        try cluster.pass(.milliseconds(5_500))
        cluster[1].ask(.stop)
        try cluster.pass(Limits.regionPortionPause)
        #expect(cluster[1].shard.leaderCount == 6)
        try cluster.pass(Limits.regionPortionPause)
        #expect(cluster.stores.map(\.leaderCount) == [0, count / 2, count / 2])
    }

    @Test func aDrainThatCannotMoveARegionSaysSo() throws {
        let cluster = try RegionCluster(3, splitAt: ["m"])
        cluster.drops = { $0.group != .first && $0.message.body == .timeoutNow }
        let id = cluster[1].ask(.yield)
        try cluster.pass(.seconds(2))
        #expect(cluster[1].results[id] == .timedOut)
    }

    @Test func leadersAreBalancedAfterTheirTenureAndThenStay() throws {
        let cluster = try RegionCluster(3, splitAt: (1...9).map { "k\($0)" }) {
            $0.leaderTenure = .seconds(5)
        }
        try cluster.pass(.seconds(4))
        #expect(cluster[1].leaderCount == 10)
        try cluster.pass(.seconds(30))
        #expect(cluster.stores.map(\.leaderCount) == [4, 3, 3])
        #expect(cluster.stores.map(\.shard.counters.leadersBalanced) == [6, 0, 0])
        #expect(cluster[1].shard.groupStatus?.role == .leader)
    }

    /// Reads 45 keys per second for a minute and a half, on two stores.
    private func clusterUnderLoad(key: (Int) -> Int) throws -> RegionCluster {
        let cluster = try RegionCluster(2, splitAt: ["a"]) {
            $0.leaderTenure = .seconds(5)
            $0.busyStoreLoad = 20
        }
        for second in 0..<90 {
            for number in second * 45..<(second + 1) * 45 {
                let name = "k\(10_000 + key(number))"
                let (store, route) = try cluster.leader(at: name)
                _ = store.send(.get(name), by: route)
            }
            try cluster.passBusySecond(upTo: 2)
        }
        return cluster
    }

    @Test func aBusyRegionIsSplitOnceAndSharedBetweenTheStores() throws {
        let cluster = try clusterUnderLoad { $0 % 8 }
        #expect(cluster[1].starts == ["", "a", "k10004"])
        #expect(try cluster.leader(at: "k10000").store === cluster[2])
        #expect(try cluster.leader(at: "k10004").store === cluster[1])
        #expect(cluster[2].shard.counters.leadersBalanced == 0)
    }

    @Test(arguments: [true, false])
    func aLoadThatNoKeyDividesCausesNoSplit(_ isAscending: Bool) throws {
        let cluster = try clusterUnderLoad { isAscending ? $0 : 0 }
        #expect(cluster[1].starts == ["", "a"])
        #expect(
            cluster[1].shard.load(at: cluster.now.instant).regions[.first]?.staysWhole == .fewKeys)
    }

    @Test func idleRegionsAreSilentAndWakeInPortions() throws {
        let count = Limits.regionsPerPortion + 6
        let cluster = try RegionCluster(3, splitAt: (1..<count).map { "k\(100 + $0)" })
        try cluster.pass(.seconds(5))
        var awake: Set<GroupID> = []
        cluster.drops = {
            awake.insert($0.group)
            return false
        }
        try cluster.pass(.milliseconds(2_500))
        #expect(awake.isEmpty)
        cluster[2].inbox.append(.shard(.peerUnreachable(StoreID(1))))
        try cluster.pass(Limits.regionPortionPause)
        #expect(awake.count == Limits.regionsPerPortion)
        try cluster.pass(Limits.regionPortionPause)
        #expect(awake.count == count)
    }

    @Test func theHeapReturnsExactlyTheSlotsThatAreDue() {
        var generator = SeededGenerator(seed: 1)
        var heap = DeadlineHeap()
        var model: [Instant] = []
        for round in UInt64(0)..<500 {
            if round % 10 == 0 {
                heap.addSlot()
                model.append(.distantFuture)
            }
            let slot = Int.random(in: model.indices, using: &generator)
            model[slot] = Instant(nanoseconds: round + generator.next() % 60)
            heap.set(model[slot], of: slot)
            #expect(heap.earliest == model.min())
            let now = Instant(nanoseconds: round)
            let due = heap.takeDue(at: now, limit: .max)
            #expect(due.sorted() == model.indices.filter { model[$0] <= now })
            for slot in due { model[slot] = .distantFuture }
        }
    }
}
