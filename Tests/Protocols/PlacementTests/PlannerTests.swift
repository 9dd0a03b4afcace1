// Which replicas the planner moves, and where.

import Base
import Placement
import Raft
import RegionPlanning
import Replication
import Testing

@Suite struct PlannerTests {
    private func zoned(_ zones: String, replicas: Int = 3) -> FakeCluster {
        FakeCluster.active(stores: UInt32(zones.count), replicas: replicas) { cluster, _ in
            for (number, zone) in zip(UInt32(1)..., zones) {
                cluster.stores[number]?.labels = ["zone": String(zone)]
            }
        }
    }

    @Test(arguments: [1, 2, 3]) func emptyRegionsAreBalancedByNumber(replicas: Int) {
        let cluster = FakeCluster.active(stores: 6, replicas: replicas)
        cluster.run(seconds: 2)
        #expect(cluster.counts == Array(repeating: 2 * replicas, count: 6))
        #expect(
            cluster.director.gauges.movesFinished[.size] == UInt64((12 - 2 * replicas) * replicas))
        #expect(cluster.director.gauges.imbalancePermille == 1_000)
        #expect(cluster.voters(1).count == Limits.systemVoters)
        let (orders, writes) = (cluster.orders.count, cluster.writeCount)
        cluster.run(seconds: 2)
        #expect(cluster.orders.count == orders && cluster.writeCount == writes)
    }

    @Test func storesAreFilledByCapacity() {
        let cluster = FakeCluster.active(stores: 4, replicas: 1, regions: 16, bytes: 1 << 30) {
            cluster, _ in cluster.stores[4]?.capacity *= 5
        }
        cluster.run(seconds: 2)
        #expect(cluster.counts == [2, 2, 2, 10])
        #expect(cluster.overview.stores.map(\.targetBytes) == [2, 2, 2, 10].map { $0 << 30 })
    }

    @Test func aMoveThatWouldReverseTheDifferenceIsNotMade() {
        let cluster = FakeCluster.active(stores: 4, regions: 1, bytes: 1 << 30)
        cluster.run(seconds: 2)
        #expect(cluster.orders.isEmpty)
    }

    @Test(arguments: [(3, 1), (4, 4), (5, 16), (6, 2)] as [(UInt32, Int)])
    func oneLargeRegionSplitsUntilItsPiecesBalanceTheStores(stores: UInt32, regionsMax: Int) {
        let cluster = FakeCluster.active(stores: stores, regions: 1, bytes: 20 << 30)
        cluster.run(seconds: 30)
        #expect(cluster.regions.count - 1 <= regionsMax)
        #expect(cluster.director.gauges.imbalancePermille < 1_200)
        let orders = cluster.orders.count
        cluster.run(seconds: 5)
        #expect(cluster.orders.count == orders)
    }

    @Test func eachZoneGetsAReplicaAndIsBalancedByItself() {
        let cluster = zoned("aaabbc")
        cluster.run(seconds: 3)
        #expect(cluster.counts == [4, 4, 4, 6, 6, 12])
        #expect(cluster.overview.blocked.isEmpty)
    }

    @Test func noMoveBeginsBeforeNewLabelsAreRecorded() {
        let cluster = FakeCluster.active(stores: 4) { $1.balances = false }
        cluster.run(seconds: 1)
        cluster.configure { $0.balances = true }
        cluster.holdsWrites = true
        cluster.stores[4]?.labels = ["zone": "b"]
        cluster.run(seconds: 1)
        #expect(cluster.orders.isEmpty)
        cluster.holdsWrites = false
        cluster.finishWrite()
        cluster.run(seconds: 2)
        #expect(cluster.counts == [8, 8, 8, 12])
    }

    @Test func fiveReplicasSurviveTheLossOfAnyOfThreeZones() {
        let cluster = zoned("aaabcbc", replicas: 5)
        cluster.run(seconds: 3)
        for id in cluster.regions.keys {
            let zones = cluster.voters(id).map { cluster.stores[$0]?.labels["zone"] }
            #expect(
                ["a", "b", "c"].map { zone in zones.count { $0 == zone } }.sorted() == [1, 2, 2])
        }
    }

    @Test func aFullZoneIsNamedAsTheObstacle() {
        let cluster = zoned("aabc")
        cluster.stores[4]?.foreignBytes = 1 << 40
        cluster.run(seconds: 2)
        #expect(cluster.counts[3] == 0)
        #expect(
            cluster.overview.blocked.contains { $0.regions == 13 && $0.reason.contains("zone") })
    }

    @Test func noMoveBeginsBeforeAllRegionsHaveReported() {
        let cluster = FakeCluster.active(stores: 4)
        cluster.silent = [7]
        cluster.run(seconds: 2)
        #expect(cluster.orders.isEmpty && cluster.overview.blocked.count == 1)
        cluster.silent = []
        cluster.run(seconds: 1)
        #expect(cluster.counts == [9, 9, 9, 9])
    }

    @Test func aStoreHasTwoMovesAtATimeWhoseOrdersAreRepeated() {
        let cluster = FakeCluster.active(stores: 4)
        cluster.obeys = { !$0.isPromotion }
        cluster.run(seconds: 1)
        let before = cluster.orders.count
        cluster.run(seconds: 1)
        #expect(cluster.orders.count == before + 2 * 4)
        #expect(cluster.overview.moves.map(\.step) == [.copying, .copying])
        #expect(cluster.overview.moves.allSatisfy { $0.reason.contains("of its share") })
    }

    @Test func aCopyThatNeverEndsIsCancelled() {
        let cluster = FakeCluster.active(stores: 4, regions: 1)
        cluster.options.reportPause = .milliseconds(250)
        cluster.elect()
        cluster.obeys = { !$0.isPromotion }
        cluster.addLearner(to: 2, on: 4)
        cluster.run(seconds: 149)
        #expect(cluster.regions[2]?.membership.learners.count == 1)
        cluster.run(seconds: 2)
        #expect(cluster.regions[2]?.membership.learners == [] && cluster.voters(2) == [1, 2, 3])
        #expect(cluster.director.gauges.movesCancelled == 1)
    }

    @Test func aStuckStoreDelaysNoRepair() {
        let cluster = FakeCluster.active(stores: 5)
        cluster.obeys = {
            if case .promote(let learner, _) = $0.step { learner.store != StoreID(5) } else { true }
        }
        cluster.run(seconds: 2)
        cluster.stores[3]?.isUp = false
        cluster.run(seconds: 60)
        for region in cluster.regions.keys where region != 1 {
            #expect(cluster.voters(region) == [1, 2, 4], "region \(region)")
        }
    }

    @Test func aRemovalEndsBesideADeadStoreThatWasReplaced() {
        let cluster = FakeCluster.active(stores: 6)
        cluster.run(seconds: 3)
        cluster.stores[6]?.isUp = false
        cluster.run(seconds: 15)
        _ = cluster.ask(.remove(StoreID(5)))
        cluster.run(seconds: 5)
        #expect(cluster.ask(.remove(StoreID(5))) == .done)
    }

    @Test func aDeadStoreOfThreeKeepsItsPlaceUntilAnotherJoins() {
        let cluster = FakeCluster.active(stores: 3)
        cluster.run(seconds: 1)
        #expect(cluster.overview.toleratedFailures == 1)
        cluster.stores[3]?.isUp = false
        cluster.run(seconds: 11)
        let overview = cluster.overview
        #expect(cluster.orders.isEmpty && overview.stores.map(\.state) == [.up, .up, .dead])
        #expect(overview.regionsLackingReplicas == 13 && overview.toleratedFailures == 0)
        #expect(overview.blocked.first?.reason.contains("add a store") == true)
        #expect(cluster.ask(.join(address: "new", nonce: "n")) == .joined(StoreID(4)))
        cluster.stores[4] = .init()
        cluster.run(seconds: 2)
        #expect(cluster.counts == [12, 12, 0, 12] && cluster.voters(1) == [1, 2, 4])
        #expect(cluster.notes.filter { $0.hasPrefix("store_d") } == ["store_down", "store_dead"])
    }

    @Test func aRegionWithoutAMajorityGetsNoOrders() {
        let cluster = FakeCluster.active(stores: 3, replicas: 2) { $1.balances = false }
        cluster.run(seconds: 1)
        cluster.stores[2]?.isUp = false
        cluster.run(seconds: 11)
        #expect(cluster.orders.isEmpty)
        #expect(cluster.overview.blocked.first?.reason.contains("recover") == true)
    }

    @Test func aStoreThatReturnsIsNoTargetForAMinute() {
        let cluster = FakeCluster.active(stores: 4, regions: 4)
        cluster.stores[4]?.isUp = false
        cluster.run(seconds: 6)
        cluster.stores[4]?.isUp = true
        cluster.run(seconds: 59)
        #expect(cluster.orders.isEmpty)
        cluster.run(seconds: 2)
        #expect(cluster.counts == [3, 3, 3, 3])
    }

    @Test func replicasCanBeRaisedAndLowered() {
        let cluster = FakeCluster.active(stores: 6)
        for replicas in [5, 7, 1] {
            cluster.configure { $0.replicas = replicas }
            cluster.run(seconds: 2)
            #expect(cluster.userRegions.allSatisfy { cluster.voters($0).count == min(replicas, 6) })
            #expect(cluster.voters(1).count == (replicas == 7 ? 6 : 5))
            #expect(
                cluster.overview.regionsLackingReplicas == 0 && cluster.overview.blocked.isEmpty)
        }
        #expect(cluster.counts == [2, 2, 2, 2, 2, 2])
        #expect(cluster.state?.system == cluster.regions[1]?.membership)
    }

    @Test func anEmptiedStoreIsFilledAgain() {
        let cluster = FakeCluster.active(stores: 4)
        cluster.run(seconds: 1)
        #expect(cluster.ask(.setEmptying(StoreID(2), true)) == .done)
        #expect(cluster.ask(.setEmptying(StoreID(3), true)).refusal == .conflict)
        cluster.elect()
        cluster.run(seconds: 2)
        #expect(cluster.counts == [12, 0, 12, 12] && cluster.overview.stores[1].state == .empty)
        #expect(cluster.ask(.setEmptying(StoreID(2), false)) == .done)
        cluster.run(seconds: 2)
        #expect(cluster.counts == [9, 9, 9, 9])
    }

    @Test func aMoveByHandTakesNoTimeAndIsNotUndone() throws {
        let cluster = FakeCluster.active(stores: 2, replicas: 1, regions: 2)
        cluster.run(seconds: 1)
        let id = try #require(cluster.userRegions.first { cluster.voters($0) == [1] })
        let request = AdminRequest.move(GroupID(id), from: StoreID(1), to: StoreID(2))
        #expect(cluster.ask(request).isInProgress)
        #expect(cluster.ask(request) == .done)
        cluster.run(seconds: 2)
        #expect(cluster.voters(id) == [2])
    }

    @Test func aMoveByHandKeepsItsSourceUnderANewPlanner() {
        let cluster = FakeCluster.active(stores: 4) { $1.balances = false }
        cluster.obeys = { !$0.isPromotion }
        cluster.run(seconds: 1)
        let request = AdminRequest.move(GroupID(5), from: StoreID(1), to: StoreID(4))
        cluster.ask(request)
        cluster.elect()
        cluster.run(seconds: 1)
        #expect(cluster.overview.moves.map(\.from) == [StoreID(2)])
        cluster.obeys = { _ in true }
        #expect(cluster.ask(request).isInProgress)
        #expect(cluster.voters(5) == [2, 3, 4])
    }

    @Test func anImpossibleMoveIsRefused() {
        let cluster = FakeCluster.active(stores: 6) { $1.balances = false }
        cluster.stores[5]?.isUp = false
        cluster.stores[6]?.foreignBytes = 1 << 40
        cluster.run(seconds: 6)
        let cases: [(UInt64, UInt32, UInt32, AdminAnswer.Refusal)] = [
            (99, 1, 4, .regionNotFound), (5, 1, 9, .storeNotFound), (5, 1, 1, .conflict),
            (5, 1, 2, .conflict), (5, 6, 4, .conflict), (5, 1, 5, .conflict), (5, 1, 6, .conflict),
        ]
        for (region, from, to, refusal) in cases {
            let answer = cluster.ask(.move(GroupID(region), from: StoreID(from), to: StoreID(to)))
            #expect(answer.refusal == refusal)
        }
    }

    @Test(arguments: UInt64(1)...12) func anyClusterComesToRest(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        let count = UInt32.random(in: 4...9, using: &random)
        let replicas = Int.random(in: 1...5, using: &random)
        let cluster = FakeCluster.active(stores: count, replicas: replicas, regions: 20)
        for store in 1...count {
            cluster.stores[store]?.capacity <<= UInt64.random(in: 0...2, using: &random)
            cluster.stores[store]?.labels["zone"] =
                "\(UInt64.random(in: 0...seed % 4, using: &random))"
        }
        for id in cluster.userRegions {
            cluster.regions[id]?.bytes = 1 << UInt64.random(in: 18...30, using: &random)
        }
        var lost = random.split()
        cluster.obeys = { _ in lost.chance(1, in: 2) }
        for round in UInt64(0)..<4 {
            cluster.run(seconds: 1)
            if round == 1 { cluster.ask(.remove(StoreID(count))) }
            cluster.split(2 + round, child: 50 + round)
            cluster.elect()
        }
        cluster.obeys = { _ in true }
        cluster.run(seconds: 3)
        let (orders, overview) = (cluster.orders.count, cluster.overview)
        #expect(overview.moves.isEmpty && overview.blocked.isEmpty)
        #expect(overview.stores.count == count - 1)
        let wanted = ZoneSpread.voters(
            among: overview.stores.map { $0.labels["zone"] }, upTo: min(replicas, Int(count) - 1),
            by: overview.settings)
        #expect(cluster.userRegions.allSatisfy { cluster.voters($0).count == wanted })
        #expect(Set(cluster.map) == Set(cluster.regions.values))
        cluster.run(seconds: 1)
        #expect(cluster.orders.count == orders)
    }

    @Test func aVoterOnAnUnknownStoreIsRemoved() {
        let cluster = FakeCluster.active(stores: 3)
        cluster.regions[5]?.membership = FakeCluster.membership([1, 2, 9])
        cluster.run(seconds: 2)
        #expect(cluster.voters(5) == [1, 2, 3])
    }
}
