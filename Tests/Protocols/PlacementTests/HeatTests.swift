// Which leaders and replicas move because of their load, and which stay.

import Base
import Placement
import Raft
import RegionPlanning
import Replication
import Testing

@Suite struct HeatTests {
    private static let mixed = CommandRates(reads: 200, writes: 200)

    /// Six stores in balance by size. The regions 2 to 13 are on the stores 1 to 3, and the
    /// regions 14 to 25 on the others.
    private func cluster(
        busy: Int = 8, _ rates: CommandRates = mixed,
        prepare: (FakeCluster, inout PlacementSettings) -> Void = { _, _ in }
    ) -> FakeCluster {
        FakeCluster.active(stores: 6, regions: 24, bytes: 1 << 30) { cluster, settings in
            for id in UInt64(14)...25 {
                cluster.regions[id]?.membership = FakeCluster.membership([4, 5, 6])
            }
            for id in 2..<UInt64(2 + busy) { cluster.rates[id] = rates }
            prepare(cluster, &settings)
        }
    }

    @Test(arguments: [mixed, CommandRates(reads: 900, writes: 0), .init(reads: 0, writes: 300)])
    func aSkewedLoadIsSpreadOnceAndTheDisksStayEven(rates: CommandRates) {
        let cluster = cluster(busy: 12, rates)
        cluster.run(seconds: 55)
        #expect(cluster.hottestPercent == 200 && cluster.heatMoves == 0)
        cluster.run(seconds: 85)
        #expect(cluster.hottestPercent <= Limits.hotPercent)
        #expect(cluster.counts == Array(repeating: 12, count: 6))
        #expect(cluster.heatMoves > 0 && cluster.returns == 0)
        // A new planner remembers no move.
        let orders = cluster.orders.count
        cluster.elect()
        cluster.run(seconds: 70)
        #expect(cluster.orders.count == orders)
    }

    @Test func theReasonNamesBothLoads() {
        let cluster = cluster(busy: 12)
        cluster.run(seconds: 5)
        cluster.obeys = { _ in false }
        cluster.run(seconds: 65)
        let reasons = cluster.overview.moves.map(\.reason)
        #expect(reasons.contains("store 1 has 200 % of the mean load, store 4 has 0 %"))
    }

    @Test func oneHotKeyStaysAndTheOtherRegionsLeaveItsStore() throws {
        let cluster = cluster(busy: 4)
        cluster.rates[2] = CommandRates(reads: 20_000, writes: 0)
        cluster.rates[3] = CommandRates(reads: 0, writes: 1_000)
        let leader = try #require(cluster.leader(of: 2))
        cluster.run(seconds: 120)
        #expect(cluster.leader(of: 2) == leader && !cluster.voters(3).contains(leader))
        let orders = cluster.orders.count
        cluster.elect()
        cluster.run(seconds: 70)
        #expect(cluster.orders.count == orders && cluster.returns == 0)
    }

    @Test func aLightLoadAndAShortOneMoveNothing() {
        let cluster = cluster(CommandRates(reads: 10, writes: 10))
        cluster.run(seconds: 70)
        #expect(cluster.lastReply?.work == [:])
        for rates in [Self.mixed, nil, Self.mixed, nil] {
            for id in UInt64(2)...9 { cluster.rates[id] = rates }
            cluster.run(seconds: 20)
            #expect(cluster.lastReply?.work.count == (rates == nil ? 0 : 6))
        }
        #expect(cluster.heatMoves == 0 && cluster.transfers.isEmpty)
    }

    @Test func withoutBalanceOnlyLeadersMove() {
        let cluster = cluster(busy: 0) { $1.balances = false }
        for id in [UInt64(3), 6, 9] { cluster.rates[id] = CommandRates(reads: 2_000, writes: 0) }
        cluster.run(seconds: 80)
        #expect(cluster.work == [2_000, 2_000, 2_000, 0, 0, 0] && cluster.transfers.count == 2)
        #expect(cluster.heatMoves == 0 && cluster.notes.contains("leader_moved"))
    }

    @Test func noLeaderReturnsToAStoreThatItHasLeftForAnotherReason() {
        let cluster = cluster(busy: 0) { $1.balances = false }
        let busy = [UInt64(3), 6, 9]
        for store: UInt32 in [2, 1] {
            cluster.send(busy.compactMap { cluster.regions[$0] }, from: store)
        }
        for id in busy { cluster.rates[id] = CommandRates(reads: 2_000, writes: 0) }
        cluster.run(seconds: 80)
        #expect(cluster.transfers.map(\.to) == [3])
    }

    @Test func aStoreThatLeadsManySmallBusyRegionsIsRelieved() {
        let cluster = FakeCluster.active(stores: 3, regions: 120)
        for id in cluster.userRegions where cluster.leader(of: id) == 1 {
            cluster.rates[id] = CommandRates(reads: 100, writes: 0)
        }
        cluster.run(seconds: 50)
        #expect(cluster.transfers.count >= 2 && cluster.transfers.allSatisfy { $0.from == 1 })
    }

    @Test func noRegionLosesAZone() {
        let cluster = cluster(busy: 12) { cluster, _ in
            for store in UInt32(1)...6 { cluster.stores[store]?.labels = ["zone": "\(store % 3)"] }
        }
        cluster.run(seconds: 130)
        #expect(cluster.hottestPercent <= Limits.hotPercent)
        #expect(
            cluster.userRegions.allSatisfy { Set(cluster.voters($0).map { $0 % 3 }).count == 3 })
        #expect(cluster.director.gauges.movesFinished[.spread] == nil)
    }

    @Test func aFullStoreGetsNoReplicaAndADrainedOneNoLeader() {
        let cluster = cluster(busy: 12) { cluster, _ in
            cluster.stores[4]?.foreignBytes = 900 << 30
            cluster.stores[5]?.isDrained = true
        }
        cluster.run(seconds: 120)
        #expect(cluster.work[3] == 0 && cluster.work[4] > 0)
        #expect(!cluster.transfers.isEmpty && cluster.transfers.allSatisfy { $0.to != 5 })
    }

    @Test func anEvenLoadDoesNotEmptyALargeDisk() {
        let cluster = cluster(busy: 24) { cluster, _ in cluster.stores[1]?.capacity *= 2 }
        cluster.run(seconds: 120)
        #expect(cluster.counts[0] >= 20 && cluster.heatMoves == 0)
    }

    @Test func regionsThatAReportDoesNotNameCountOnAllTheirStores() {
        let voters = FakeCluster.membership([1, 2, 3]).voters.ids
        let regions = (1...UInt64(Limits.busyRegionsPerReport + 2)).map {
            HeatReport.Region(GroupID($0), CommandRates(reads: $0, writes: 1), voters: voters)
        }
        let report = HeatReport(of: regions, ledBy: StoreID(1))
        #expect(report.busiest.keys.min() == GroupID(3))
        #expect(report.otherWork == [StoreID(1): 15, StoreID(2): 6, StoreID(3): 6])
    }
}

extension FakeCluster {
    fileprivate var work: [Int] {
        stores.keys.sorted().map { store in
            rates.reduce(0) { sum, region in
                sum + (leader(of: region.key) == store ? region.value.leaderWork : 0)
                    + (voters(region.key).contains(store) ? region.value.replicaWork : 0)
            }
        }
    }

    fileprivate var hottestPercent: Int { (work.max() ?? 0) * 600 / work.reduce(0, +) }
    fileprivate var heatMoves: UInt64 { director.gauges.movesFinished[.heat] ?? 0 }

    /// How often a replica or a leader has gone back to a store that it had left.
    fileprivate var returns: Int {
        var (left, count) = (Set<[UInt64]>(), 0)
        for order in orders {
            let region = order.route.region.number
            switch order.step {
            case .promote(_, let voter?): left.insert([region, UInt64(voter.store.number)])
            case .addLearner(let store) where left.contains([region, UInt64(store.number)]):
                count += 1
            default: break
            }
        }
        return count
            + transfers.indices.count { index in
                let (region, _, target) = transfers[index]
                return transfers[..<index].contains { $0.region == region && $0.from == target }
            }
    }
}
