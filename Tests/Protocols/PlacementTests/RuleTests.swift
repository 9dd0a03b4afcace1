// The histories that the planner's rules prevent. Each ends well, and badly with its known bug.
// bug.

import Base
import Placement
import Raft
import RegionPlanning
import Replication
import Testing

@Suite struct RuleTests {
    /// The simulator finds the bugs of merges, which follow these.
    private static let ofMoves = Array(
        PlacementMutation.allCases.prefix { $0 != .thawsDuringMerge })

    @Test(arguments: ofMoves) func holds(_ rule: PlacementMutation) {
        #expect(endsWell(rule, bug: nil))
        #if MARTLET_MUTATIONS
            #expect(!endsWell(rule, bug: rule))
        #endif
    }

    private func endsWell(_ rule: PlacementMutation, bug: PlacementMutation?) -> Bool {
        let cluster = FakeCluster.active(stores: rule == .repairsEverything ? 6 : 4, bug: bug) {
            $1.balances = rule == .repairsEverything
        }
        cluster.run(seconds: 2)
        return switch rule {
        case .ignoresRemainders: parentKeepsItsReplicasUntilTheChildReports(cluster)
        case .splitsUnreported: splitWaitsForTheMap(cluster)
        case .acceptsStaleReports: lateReportChangesNothing(cluster)
        case .forgetsLearners: newPlannerCompletesAMove(cluster)
        case .overfillsStores: movesTogetherDoNotFillADisk(cluster)
        case .countsAbsenceEarly: newPlannerWaitsForASilentStore(cluster)
        case .repairsEverything: repairWaitsWhileAThirdIsAbsent(cluster)
        case .promotesOnLeavingStores: lateLearnerOnALeavingStoreIsRemoved(cluster)
        case .removesStoresEarly: storeStaysWhileARemainderNamesIt(cluster)
        case .thawsDuringMerge, .mergeRestartsLog, .mergeForgetsTime, .mergeForgetsSafePoint,
            .mergeForgetsOutcomes, .mergeForgetsChanges:
            false
        }
    }

    private func parentKeepsItsReplicasUntilTheChildReports(_ cluster: FakeCluster) -> Bool {
        cluster.split(5, child: 50)
        cluster.silent = [50]
        cluster.run(seconds: 1)
        cluster.ask(.setEmptying(StoreID(2), true))
        cluster.run(seconds: 2)
        let hasKept = cluster.voters(5) == [1, 2, 3]
        cluster.silent = []
        cluster.run(seconds: 2)
        return hasKept && cluster.counts == [13, 0, 13, 13]
    }

    private func splitWaitsForTheMap(_ cluster: FakeCluster) -> Bool {
        cluster.split(5, child: 50)
        let routes = [5, 50].map { RegionRoute(region: GroupID($0), epoch: 3) }
        let isEarly = routes.contains(where: cluster.director.allowsSplit)
        cluster.run(seconds: 1)
        return !isEarly && routes.allSatisfy(cluster.director.allowsSplit)
    }

    private func lateReportChangesNothing(_ cluster: FakeCluster) -> Bool {
        let old = [5, 6].compactMap { cluster.regions[$0] }
        cluster.split(5, child: 50)
        cluster.ask(.move(GroupID(6), from: StoreID(1), to: StoreID(4)))
        cluster.run(seconds: 1)
        let map = cluster.map
        cluster.send(old, from: 1)
        return cluster.map == map && cluster.lastReply?.isRecorded == true
    }

    private func newPlannerCompletesAMove(_ cluster: FakeCluster) -> Bool {
        cluster.addLearner(to: 5, on: 4)
        cluster.elect()
        cluster.run(seconds: 2)
        return cluster.voters(5).count == 3 && cluster.voters(5).contains(4)
    }

    private func movesTogetherDoNotFillADisk(_ cluster: FakeCluster) -> Bool {
        for id in cluster.userRegions { cluster.regions[id]?.bytes = 30 << 20 }
        cluster.stores[4] = .init(capacity: 100 << 20, foreignBytes: 30 << 20)
        cluster.run(seconds: 1)
        cluster.ask(.setEmptying(StoreID(2), true))
        cluster.run(seconds: 2)
        return cluster.counts[3] == 1 && cluster.overview.blocked.first?.regions == 11
    }

    private func newPlannerWaitsForASilentStore(_ cluster: FakeCluster) -> Bool {
        cluster.stores[3]?.isUp = false
        cluster.elect()
        cluster.run(seconds: 9)
        let hasWaited = cluster.orders.isEmpty
        cluster.run(seconds: 3)
        return hasWaited && cluster.counts == [12, 12, 0, 12]
    }

    private func repairWaitsWhileAThirdIsAbsent(_ cluster: FakeCluster) -> Bool {
        for store: UInt32 in [3, 6] { cluster.stores[store]?.isUp = false }
        let before = cluster.counts
        cluster.run(seconds: 12)
        // The first store that returns does not end the pause for the other one.
        cluster.stores[6]?.isUp = true
        cluster.run(seconds: 3)
        let hasWaited = cluster.counts == before && cluster.overview.isRepairPaused
        cluster.ask(.remove(StoreID(3)))
        cluster.run(seconds: 2)
        return hasWaited && cluster.counts[2] == 0 && !cluster.overview.isRepairPaused
    }

    private func lateLearnerOnALeavingStoreIsRemoved(_ cluster: FakeCluster) -> Bool {
        cluster.ask(.move(GroupID(6), from: StoreID(1), to: StoreID(4)))
        cluster.obeys = { $0.route.region == GroupID(5) }
        let answer = cluster.ask(.remove(StoreID(4)))
        cluster.addLearner(to: 5, on: 4)
        cluster.run(seconds: 2)
        return answer.isInProgress
            && !cluster.orders.contains { $0.isPromotion && $0.route.region == GroupID(5) }
            && cluster.regions[5]?.membership.everyone.map(\.store.number) == [1, 2, 3]
    }

    private func storeStaysWhileARemainderNamesIt(_ cluster: FakeCluster) -> Bool {
        cluster.split(5, child: 50)
        cluster.silent = [50]
        cluster.run(seconds: 1)
        cluster.ask(.remove(StoreID(2)))
        cluster.run(seconds: 2)
        let hasStayed = cluster.ask(.remove(StoreID(2))).isInProgress
        cluster.silent = []
        cluster.run(seconds: 2)
        return hasStayed && cluster.ask(.remove(StoreID(2))) == .done
    }
}
