// The regions of a store run on all its cores, and what concerns the whole store still holds.
import Base
import Commands
import DequeModule
import Node
import Raft
import Raw
import Replication
import Storage
import Testing

@Suite struct CoreTests {
    private func cluster(
        _ stores: UInt32, cores: Int, splitAt keys: [String],
        configure: (inout ShardSettings) -> Void = { _ in }
    ) throws -> RegionCluster {
        try RegionCluster(stores, splitAt: keys) {
            $0.cores = cores
            configure(&$0)
        }
    }

    /// How many regions each core of the store leads.
    private func leaders(_ store: RegionStore) -> [Int] {
        store.shards.map { shard in shard.groups.count { shard.status(of: $0)?.role == .leader } }
    }

    @Test func eachCoreHasItsRegionsAlsoAfterARestart() throws {
        let cluster = try cluster(1, cores: 3, splitAt: ["b", "d", "f", "h"])
        for key in ["a", "c", "e", "g", "i"] { try cluster.put(key, key) }
        for _ in 0..<2 {
            #expect(cluster[1].shards.map { $0.groups.map(\.number) } == [[1, 4], [2, 5], [3]])
            #expect(cluster[1].hasCaughtUp)
            for key in ["a", "c", "e", "g", "i"] {
                #expect(try cluster.get(key) == .found(key))
            }
            try cluster[1].restart(at: cluster.now)
            try cluster.settle()
        }
    }

    @Test func aRegionServesWhileAnotherCoreHangs() throws {
        let cluster = try cluster(1, cores: 3, splitAt: ["b", "d"])
        cluster[1].pausedCores = [2]
        try cluster.put("a", "1")
        let (store, route) = try cluster.leader(at: "c")
        let number = store.send(.get("c"), by: route)
        try cluster.settle()
        #expect(store.outcome(number) == nil)
        store.pausedCores = []
        try cluster.settle()
        #expect(store.outcome(number) == .raw(.missing))
    }

    @Test func aStaleRouteNamesTheRegionOfAnotherCore() throws {
        let cluster = try cluster(1, cores: 3, splitAt: ["m"])
        let old = try cluster.leader(at: "a").route
        try cluster.split("f")
        let number = cluster[1].send(.get("a"), by: old)
        try cluster.settle()
        let child = try #require(cluster[1].status(at: "a")).region
        #expect(cluster[1].core(of: child.route.region) != cluster[1].core(of: old.region))
        #expect(cluster[1].outcome(number) == .refused(.staleRoute([child])))
    }

    @Test func aStoreIsNotReadyBeforeEveryCoreHasCaughtUp() throws {
        let cluster = try cluster(3, cores: 2, splitAt: ["m"])
        try cluster[3].restart(at: cluster.now)
        cluster[3].pausedCores = [1]
        try cluster.pass(.seconds(3))
        #expect(!cluster[3].hasCaughtUp)
        cluster[3].pausedCores = []
        try cluster.pass(.seconds(3))
        #expect(cluster[3].hasCaughtUp)
    }

    /// Region 2 is on core 1 and its child on core 2. Both snapshots fit the gap of store 3.
    @Test func twoCoresNeverInstallSnapshotsOfTheSameKeys() throws {
        let cluster = try cluster(3, cores: 3, splitAt: [])
        cluster.disconnect(3)
        func snapshot(at key: String) throws -> (message: PeerMessage, batch: WriteBatch) {
            let status = try #require(cluster[1].status(at: key))
            return try cluster[1].snapshot(
                of: status.group, to: ReplicaID(3), term: status.term,
                beat: Beat(round: 1, sentAt: cluster.now.instant))
        }
        try cluster.split("m")
        let (parent, old) = (try snapshot(at: "z"), try snapshot(at: "a"))
        try cluster.split("f")
        let child = try snapshot(at: "a")
        cluster.deliver(parent.message, parent.batch)
        try cluster.settle()
        cluster[3].pausedCores = [1]
        for (message, batch) in [old, child] { cluster.deliver(message, batch) }
        try cluster.settle()
        cluster[3].pausedCores = []
        try cluster.settle()
        #expect(cluster[3].installed.map(\.number) == [1, 2])
        #expect(cluster[3].discarded.map(\.number) == [3])
    }

    @Test func aSnapshotThatItsReplicaRefusesLeavesTheKeysUnclaimed() throws {
        let cluster = try cluster(3, cores: 2, splitAt: [])
        cluster.disconnect(3)
        try cluster.split("m")
        let beat = Beat(round: 1, sentAt: cluster.now.instant)
        let term = try #require(cluster[1].status(at: "a")).term
        func deliver(_ group: GroupID, in term: Term) throws {
            let made = try cluster[1].snapshot(of: group, to: ReplicaID(3), term: term, beat: beat)
            cluster.deliver(made.message, made.batch)
            try cluster.settle()
        }
        // The first snapshot of the child is discarded, because region 1 still has its keys. The
        // message of a later term then makes the second one outdated.
        try deliver(GroupID(2), in: term)
        try deliver(.first, in: term)
        let probe = RaftMessage(
            from: ReplicaID(1), to: ReplicaID(3), term: term + 1, body: .timeoutNow)
        cluster[3].receive(PeerMessage(group: GroupID(2), message: probe))
        try deliver(GroupID(2), in: term)
        #expect(cluster[3].shard.regions().count == 1)
        try deliver(GroupID(2), in: term + 1)
        #expect(cluster[3].starts == ["", "m"])
    }

    @Test func aDrainAndARemovalReachEveryCore() throws {
        let cluster = try cluster(3, cores: 3, splitAt: ["b", "c", "d", "e", "f"])
        let drain = cluster[1].ask(.yield)
        try cluster.pass(.seconds(2)) { cluster[1].results[drain] != nil }
        #expect(cluster[1].results[drain] == .done)
        #expect(leaders(cluster[1]) == [0, 0, 0])
        let leader = try cluster.leader(at: "z").store
        let removal = leader.ask(.remove(StoreID(1)))
        try cluster.pass(.seconds(5)) { leader.results[removal] != nil }
        #expect(leader.results[removal] == .done)
        #expect(leader.statuses.allSatisfy { !$0.membership.contains(ReplicaID(1)) })
    }

    @Test func leadersAreBalancedOverStoresAndCoresAndThenStay() throws {
        let cluster = try cluster(3, cores: 2, splitAt: (10..<33).map { "k\($0)" }) {
            $0.leaderTenure = .seconds(5)
        }
        try cluster.pass(.seconds(30))
        let counts = cluster.stores.map(leaders)
        #expect(cluster.stores.map(\.leaderCount) == [8, 8, 8])
        #expect(counts.joined().allSatisfy { (3...5).contains($0) }, "\(counts)")
        try cluster.pass(.seconds(30))
        #expect(cluster.stores.map(leaders) == counts)
    }

    @Test func aBusyRegionIsSplitOnceOntoTheIdleCore() throws {
        // The next id would be on the busy core.
        let cluster = try cluster(1, cores: 2, splitAt: ["a"]) {
            $0.leaderTenure = .seconds(5)
            $0.busyStoreLoad = 10
        }
        for second in 0..<90 {
            for number in second * 45..<(second + 1) * 45 {
                let name = "k\(number % 8)"
                _ = cluster[1].send(.get(name), by: try cluster.leader(at: name).route)
            }
            try cluster.passBusySecond(upTo: 2)
        }
        #expect(cluster[1].statuses.map(\.group.number) == [2, 4, 1])
        #expect(("k2"..."k6").contains(cluster[1].starts[2]))
    }

    @Test func allCoresShareTheLimitOfUnappliedWrites() throws {
        let cluster = try cluster(1, cores: 2, splitAt: ["m"]) { $0.unsyncedBytesLimit = 1_000 }
        func put(_ key: String) throws -> UInt64 {
            let put = RawPut(key: Key(utf8: key), value: Bytes(repeating: 1, count: 1_000))
            let number = cluster[1].send(.raw(.put(put)), by: try cluster.leader(at: key).route)
            try cluster.settle()
            return number
        }
        cluster[1].holdsApplies = true
        _ = try put("a")
        #expect(
            cluster[1].outcome(try put("z")) == .refused(.overloaded(resource: .unsyncedWrites)))
        cluster[1].holdsApplies = false
        try cluster.settle()
        #expect(cluster[1].outcome(try put("z")) == .raw(.written(previous: nil)))
    }

    @Test func allCoresShareTheFreeSpace() throws {
        let cluster = try cluster(1, cores: 2, splitAt: ["m"]) { $0.unsyncedBytesLimit = 4_000 }
        var disk = DiskGuard()
        let needs = DiskGuard.Needs(flushBytes: 0, compactionBytes: 0, memtableBytes: 0)
        disk.observe(freeBytes: 18_000, capacityBytes: 160_000, freeFiles: nil, needs: needs)
        for core in 0..<2 { cluster[1].post(.diskSpace(disk), to: core) }
        let value = String(repeating: "v", count: 1_000)
        try cluster.put("a", value)
        let put = RawPut(key: Key(utf8: "z"), value: Bytes(value.utf8))
        guard case .refused(.diskFull) = try cluster.run(.raw(.put(put)), at: "z").outcomes[0]
        else {
            Issue.record("the same free space was granted twice")
            return
        }
    }

    /// A host passes on the envelopes that the end of a turn has caused, without ending it again.
    @Test func aWriteThatArrivesAfterTheEndOfATurnRequestsTheNextOne() throws {
        let cluster = try cluster(1, cores: 1, splitAt: ["m"])
        var shard = cluster[1].shard
        #expect(try #require(shard.nextDeadline) > cluster.now.instant)
        let request = RegionRequest(
            number: 1, deadline: .distantFuture,
            commands: [.raw(.put(RawPut(key: Key(utf8: "a"), value: [1])))],
            route: try cluster.leader(at: "a").route)
        let gateway = UnitAddress(core: 0, unit: .gateway)
        let envelope = Envelope(from: gateway, to: RegionStore.address, body: .request(request))
        var effects: ShardEffects = []
        shard.take(.received(envelope), at: cluster.now, into: &effects)
        #expect(try #require(shard.nextDeadline) <= cluster.now.instant)
        shard.step(.turnEnded, at: cluster.now, into: &effects)
        #expect(try #require(shard.nextDeadline) > cluster.now.instant)
    }

    @Test func sweepsVisitOnlyRegionsThatHaveWorked() throws {
        let cluster = try cluster(3, cores: 2, splitAt: ["b", "d", "f"])
        func visits() throws -> UInt64 {
            let before = cluster[1].shards[1].counters.regionVisits
            try cluster.pass(.seconds(30))
            return cluster[1].shards[1].counters.regionVisits - before
        }
        #expect(try visits() > 0)
        #expect(try visits() == 0)
        try cluster.put("a", "1")
        #expect(try visits() > 0)
        #expect(try visits() == 0)
    }
}
