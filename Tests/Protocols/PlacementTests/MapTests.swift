// How reports become the map, and what stores hear in return.

import Base
import Placement
import Raft
import RegionPlanning
import Replication
import Storage
import Testing
import Transactions

@Suite struct MapTests {
    let cluster = FakeCluster.active(stores: 4, bytes: 1_000) { $1.balances = false }

    private var removals: [StoreID] {
        cluster.sent.compactMap { if case .removed = $0.message { $0.to } else { nil } }
    }

    @Test(arguments: [UInt64(5), 50]) func theHalfThatHasNotReportedIsARemainder(_ late: UInt64)
        throws
    {
        cluster.run(seconds: 1)
        cluster.split(5, child: 50)
        cluster.silent = [late]
        cluster.run(seconds: 1)
        let range = try #require(cluster.regions[late]?.region.range)
        let found = try StoredMap.locations(from: range.start, limit: 1, in: cluster.engine.latest)
        let parent = RegionRoute(region: GroupID(5), epoch: 2)
        #expect(found.map(\.region) == [RegionDescriptor(route: parent, range: range)])
        #expect(cluster.map.filter(\.isRemainder).map(\.bytes) == [500])
        cluster.elect()
        cluster.silent = []
        cluster.run(seconds: 1)
        #expect(Set(cluster.map) == Set(cluster.regions.values))
    }

    @Test func reportsOfAllAgesInAnyOrderEndInTheSameMap() throws {
        var generator = SeededGenerator(seed: 7)
        var history = cluster.regions.keys.sorted().compactMap { cluster.regions[$0] }
        for child in UInt64(50)..<90 {
            let parent = child % 10 + 2
            cluster.split(parent, child: child)
            cluster.change(child, [.beginNumbers])
            history += [parent, child].compactMap { cluster.regions[$0] }
        }
        cluster.holdsWrites = true
        for record in history.shuffled(using: &generator) {
            cluster.send([record], from: 1)
            if generator.chance(1, in: 8) { cluster.finishWrite() }
        }
        cluster.holdsWrites = false
        cluster.finishWrite()
        #expect(Set(cluster.map) == Set(cluster.regions.values))
        let listed = cluster.map.map { ListedRegion($0, leader: StoreID(1), term: 1) }
        #expect(cluster.ask(.regions(from: .least, limit: 100)) == .regions(listed))
    }

    @Test func aLargeMapIsWrittenAndReadInPortions() {
        let cluster = FakeCluster.active(stores: 3, regions: Limits.recordsPerStep + 87)
        cluster.send(cluster.regions.keys.sorted(by: >).compactMap { cluster.regions[$0] }, from: 1)
        #expect(cluster.writeCount == 5 && cluster.lastReply?.isRecorded == true)
        cluster.elect()
        #expect(cluster.ask(.overview).refusal == .busy)
        cluster.wait(.milliseconds(50))
        #expect(cluster.overview.stores.map(\.regions) == [600, 600, 600])
    }

    @Test func onlyAnAppliedRecordIsAcknowledged() throws {
        let record = try #require(cluster.regions[5])
        cluster.holdsWrites = true
        cluster.send([record], from: 1)
        #expect(cluster.lastReply == nil)
        cluster.finishWrite(isApplied: false)
        #expect(cluster.lastReply?.isRecorded == false)
        cluster.send([record], from: 1)
        #expect(cluster.writeCount == 1)
        cluster.wait(.milliseconds(250))
        cluster.finishWrite()
        #expect(cluster.lastReply?.isRecorded == true && cluster.map == [record])
    }

    @Test func aSizeIsKeptUntilAClearlyDifferentOneIsMeasured() {
        let cluster = FakeCluster.active(stores: 3, regions: 1, bytes: 1_000_000)
        for (bytes, recorded) in [
            (1_000_000, 1_000_000), (0, 1_000_000), (1_050_000, 1_000_000), (800_000, 800_000),
        ] {
            cluster.regions[2]?.bytes = UInt64(bytes)
            cluster.run(seconds: 1)
            #expect(cluster.map.first?.bytes == UInt64(recorded))
        }
        cluster.regions[2]?.bytes = 0
        cluster.split(2, child: 3)
        cluster.run(seconds: 1)
        #expect(cluster.map.map(\.bytes) == [400_000, 400_000, 0])
    }

    @Test func aSlowLogDoesNotSilenceTheDirector() {
        cluster.holdsWrites = true
        cluster.run(seconds: 2)
        #expect(cluster.lastReply != nil && cluster.writeCount == 1)
        #expect(
            cluster.sent.contains {
                if case .reply(let r) = $0.message { !r.isRecorded } else { false }
            })
    }

    @Test func aRemovedReplicaIsToldAtOnceAndWhenItIsReported() {
        cluster.run(seconds: 1)
        cluster.ask(.move(GroupID(5), from: StoreID(2), to: StoreID(4)))
        #expect(removals == [StoreID(2)])
        let later = ReplicaID(on: StoreID(2), generation: 9)
        cluster.send([], replicas: [GroupID(5): later, GroupID(99): later], from: 2)
        #expect(removals == [StoreID(2)])
        cluster.send([], replicas: [GroupID(5): ReplicaID(on: StoreID(2))], from: 2)
        #expect(removals == [StoreID(2), StoreID(2)])
    }

    @Test func locksAreRuledOutOnlyBelowTheLeastVersionOfAllKeys() {
        for id in cluster.regions.keys { cluster.unlockedBelow[id] = Timestamp(rawValue: 100 + id) }
        cluster.silent = [7]
        cluster.run(seconds: 2)
        #expect(cluster.lastReply?.unlockedBelow == .zero)
        cluster.silent = [50]
        cluster.run(seconds: 2)
        #expect(cluster.lastReply?.unlockedBelow == Timestamp(rawValue: 101))
        cluster.split(5, child: 50)
        for id in cluster.regions.keys { cluster.unlockedBelow[id] = Timestamp(rawValue: 200) }
        cluster.run(seconds: 2)
        #expect(cluster.lastReply?.unlockedBelow == Timestamp(rawValue: 105))
        cluster.elect()
        cluster.run(seconds: 2)
        #expect(cluster.lastReply?.unlockedBelow == .zero)
    }

    @Test func onlyStoresThatDoNotReportAreSentTheStateAgain() {
        cluster.stores[4]?.isUp = false
        cluster.run(seconds: 1)
        let before = cluster.sent.count
        cluster.run(seconds: 2)
        let told = cluster.sent[before...].filter {
            if case .state = $0.message { true } else { false }
        }
        #expect(told.map(\.to) == [StoreID(4), StoreID(4)])
    }
}
