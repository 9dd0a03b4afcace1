// The director's decisions about merges, with regions that answer only what a test lets them.
import Base
import Placement
import ProcessSupport
import Raft
import RegionPlanning
import Replication
import Storage
import Testing

@Suite struct MergeTests {
    private var cluster = FakeCluster.active(stores: 3, bytes: 1_000)
    /// Between the regions 2 and 3.
    private let border = FakeCluster.border(1)

    init() { cluster.run(seconds: 2) }

    /// The orders for one region, without their repetitions.
    private func steps(_ id: UInt64) -> [MergeStep] {
        var steps: [MergeStep] = []
        for case (.merge(.order(let route, let step)), _) in cluster.sent
        where route.region.number == id && step != steps.last {
            steps.append(step)
        }
        return steps
    }

    private func receive(_ message: MergeMessage, from store: UInt32 = 1) {
        cluster.step(.received(.merge(message), from: StoreID(store)))
    }

    private func region(_ id: UInt64) throws -> RegionDescriptor {
        try #require(cluster.regions[id]).region
    }

    private func freeze(_ ids: UInt64..., in term: Term = 1) throws {
        for id in ids {
            let frozen = try region(id).frozen(in: term)
            cluster.regions[id]?.region = frozen
            cluster.send([try #require(cluster.regions[id])], from: 1)
        }
    }

    private func drain(_ ids: UInt64...) throws {
        for id in ids { receive(.answer(try region(id).route, nil)) }
    }

    private func beginMerge() throws {
        #expect(cluster.ask(.merge(border: border)).isInProgress)
        try drain(2, 3)
    }

    private func parts(_ ids: [UInt64] = [2, 3], lockBytes: Int = 0) throws -> MergeMessage {
        .secured(
            try ids.map {
                let applied = SnapshotIdentity(
                    position: LogPosition(index: 10 * $0, term: 1),
                    membership: FakeCluster.membership([1]))
                return MergePart(try region($0), applied: applied, lockBytes: lockBytes)
            })
    }

    private func secure(on stores: [UInt32] = [1, 2, 3]) throws {
        for store in stores { receive(try parts(), from: store) }
    }

    private var seeds: [(seed: MergeSeed, to: UInt32)] {
        cluster.sent.compactMap {
            if case .merge(.seed(let seed)) = $0.message { (seed, $0.to.number) } else { nil }
        }
    }

    /// Whether the director answers the report of an old replica with its removal.
    private func removesSource(on store: UInt32) -> Bool {
        let before = cluster.sent.count
        cluster.send([], replicas: [GroupID(2): ReplicaID(on: StoreID(store))], from: store)
        return cluster.sent[before...].contains { $0.message == .removed([GroupID(2): .dissolved]) }
    }

    private func makeAutomatic(_ ids: UInt64...) {
        for id in ids { cluster.regions[id]?.region.hasAutomaticStart = true }
        cluster.run(seconds: 1)
    }

    @Test func theSeedStaysUntilEachVoterHasPlantedIt() throws {
        try beginMerge()
        try freeze(2, 3)
        try secure()
        #expect(steps(2) == [.drain, .freeze(term: 1)])
        let seed = try #require(seeds.first).seed
        #expect(cluster.map.first?.region == seed.region && seed.start().position.index == 31)
        #expect(cluster.map.first?.bytes == 2_000 && !seed.hasKeys)

        cluster.elect()
        cluster.send([MapRecord(seed.region, membership: seed.membership)], from: 1)
        for store: UInt32 in [1, 2] { receive(.planted(seed.group), from: store) }
        let count = seeds.count
        cluster.wait(.seconds(1))
        #expect(Set(seeds[count...].map(\.to)) == [3] && !removesSource(on: 3))

        receive(.planted(seed.group), from: 3)
        #expect(try StoredMerges.seeds(in: cluster.engine.latest).isEmpty && removesSource(on: 3))
    }

    @Test func aMergedRegionServesForAMomentBeforeItDrainsAgain() throws {
        try beginMerge()
        try freeze(2, 3)
        try secure()
        let seed = try #require(seeds.first).seed
        let record = MapRecord(seed.region, membership: seed.membership, bytes: 2_000)
        cluster.send([record], from: 1)
        for store: UInt32 in [1, 2, 3] { receive(.planted(seed.group), from: store) }
        let next = AdminRequest.merge(border: FakeCluster.border(2))
        #expect(cluster.ask(next).isInProgress && steps(seed.group.number).isEmpty)
        cluster.wait(.milliseconds(500))
        #expect(cluster.ask(next).isInProgress && steps(seed.group.number) == [.drain])
    }

    @Test func everyVoterHasToSecureTheFreezes() throws {
        try beginMerge()
        try freeze(2, 3)
        try secure(on: [1, 2])
        receive(try parts([2]), from: 3)
        cluster.wait(.seconds(3))
        #expect(seeds.isEmpty && steps(2).last == .thaw && steps(3).last == .thaw)
    }

    @Test func anOperatorWaitsForAnAbsentVoterAndNothingDrains() {
        cluster.stores[3]?.isUp = false
        cluster.run(seconds: 8)
        #expect(cluster.ask(.merge(border: border)).isInProgress && steps(2).isEmpty)
    }

    @Test func nothingMergesByItselfWhileAStoreIsAbsent() {
        cluster.stores[3]?.isUp = false
        cluster.run(seconds: 8)
        makeAutomatic(3)
        #expect(steps(2).isEmpty)
    }

    @Test func aDirectorNeitherMergesNorThawsTheFreezeOfALaterOne() throws {
        try beginMerge()
        try freeze(2)
        try freeze(3, in: 2)
        try secure()
        cluster.wait(.seconds(1))
        let thawed = cluster.sent.compactMap {
            if case .merge(.order(let route, .thaw)) = $0.message { route } else { nil }
        }
        #expect(try seeds.isEmpty && thawed.contains(region(2).route))
        #expect(try !thawed.contains(region(3).route))
    }

    @Test func anOperatorMergesUpToTheRegionSize() {
        cluster.regions[2]?.bytes = Limits.regionBytes
        cluster.run(seconds: 1)
        #expect(cluster.ask(.merge(border: border)).refusal == .conflict)
        cluster.regions[2]?.bytes = Limits.regionBytes / 4 * 3
        makeAutomatic(3)
        #expect(steps(2).isEmpty && cluster.ask(.merge(border: border)).isInProgress)
        #expect(steps(2) == [.drain])
    }

    @Test(arguments: [199, 200]) func regionsMergeByThemselvesIfTheyAreCalmTogether(load: Int)
        throws
    {
        makeAutomatic(3)
        for id: UInt64 in [2, 3] { receive(.calm(try region(id).route, load: load)) }
        #expect(steps(2) == [.ask(quietFor: 600)] + (load < 200 ? [.drain] : []))
    }

    @Test mutating func theSmallerRegionMovesToTheStoresOfTheLarger() throws {
        cluster = FakeCluster.active(stores: 5, regions: 2, bytes: 1_000) { cluster, _ in
            cluster.regions[3]?.membership = FakeCluster.membership([3, 4, 5])
            cluster.regions[3]?.bytes = 9_000
        }
        cluster.configure { $0.balances = false }
        cluster.run(seconds: 2)
        #expect(cluster.ask(.merge(border: border)).isInProgress)
        cluster.run(seconds: 2)
        #expect(cluster.voters(2) == [3, 4, 5] && cluster.voters(3) == [3, 4, 5])
        #expect(steps(2).first == .drain)
    }

    @Test func regionsWithManyKeyLocksMergeInSmallerGroups() throws {
        makeAutomatic(3, 4)
        for id: UInt64 in [2, 3, 4] { receive(.calm(try region(id).route, load: 0)) }
        try drain(2, 3, 4)
        try freeze(4, 3, 2)
        for store: UInt32 in [1, 2, 3] {
            receive(try parts([2, 3, 4], lockBytes: Limits.lockBytesPerSource), from: store)
        }
        cluster.wait(.milliseconds(500))
        #expect(seeds.first?.seed.sources == [GroupID(2), GroupID(3)] && steps(4).last == .thaw)
    }

    @Test func regionsThatAnEarlierAttemptFreezesDoNotStayFrozen() throws {
        #expect(cluster.ask(.merge(border: border)).isInProgress)
        try freeze(2, 3)
        cluster.wait(.seconds(1))
        #expect(seeds.isEmpty && steps(2).last == .thaw && steps(3).last == .thaw)
    }

    @Test func nothingDrainsWhileRegionOneCannotCommit() throws {
        cluster.holdsWrites = true
        try beginMerge()
        cluster.wait(.seconds(1))
        #expect(steps(2).isEmpty)
    }

    @Test func onlyBordersThatTheClusterHasMadeGoByThemselves() {
        makeAutomatic(5)
        #expect(cluster.userRegions.filter { !steps($0).isEmpty } == [4, 5])
    }

    @Test func messagesSurviveTheWire() throws {
        try beginMerge()
        try freeze(2, 3)
        try secure()
        let route = try region(2).route
        let orders: [MergeStep] = [.ask(quietFor: 3), .drain, .freeze(term: 7), .thaw]
        let others: [MergeMessage] = [
            .calm(route, load: 12), .answer(route, nil), .answer(route, .indexing),
            .secure([try region(2), try region(3)]), try parts(lockBytes: 5),
            .seed(try #require(seeds.first).seed), .planted(GroupID(9)),
        ]
        for message in orders.map({ .order(route, $0) }) + others {
            let again = try Schema.placement.rewritten("placement.PlacementMessage") {
                PlacementMessage.merge(message).append(1, to: &$0)
            }
            #expect(try PlacementMessage(reading: again) == .merge(message))
        }
    }
}
