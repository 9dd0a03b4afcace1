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
    private let cluster = FakeCluster.active(stores: 3, bytes: 1_000)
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

    private func receive(_ message: MergeMessage?) throws {
        cluster.step(.received(.merge(try #require(message)), from: StoreID(1)))
    }

    private func region(_ id: UInt64) throws -> RegionDescriptor {
        try #require(cluster.regions[id]).region
    }

    private func freeze(_ id: UInt64, in term: Term) throws {
        let frozen = try region(id).frozen(in: term)
        cluster.regions[id]?.region = frozen
        cluster.send([try #require(cluster.regions[id])], from: 1)
    }

    private func beginMerge() throws {
        #expect(cluster.ask(.merge(border: border)).isInProgress)
        cluster.wait(.milliseconds(250))
        for id: UInt64 in [2, 3] { try receive(.answer(region(id).route, nil)) }
    }

    private func part(of id: UInt64, valueBytes: Int = 1, lockBytes: Int = 0) throws
        -> MergeMessage?
    {
        let (region, engine) = (try region(id), MemoryEngine())
        let applied = SnapshotIdentity(
            position: LogPosition(index: 10 * id, term: 1), membership: FakeCluster.membership([1]))
        var batch = region.command
        batch.put(
            .meta, AppliedRecord.key(of: GroupID(id)),
            AppliedRecord(group: GroupID(id), snapshot: applied).encoded)
        batch.put(.raw, FakeCluster.border(Int(id) - 2), Bytes(repeating: 0, count: valueBytes))
        if lockBytes > 0 {
            batch.put(
                .raw, LockHandover.key(of: GroupID(id)), Bytes(repeating: 0, count: lockBytes))
        }
        try engine.write(batch, sync: false)
        return try MergePart.read(region, in: engine.view())
    }

    private var seeds: [MergeSeed] {
        cluster.sent.compactMap {
            if case .merge(.seed(let seed)) = $0.message { seed } else { nil }
        }
    }

    @Test func theNextDirectorDeliversTheSeedAndProvesTheEndOfTheSources() throws {
        try beginMerge()
        for id: UInt64 in [2, 3] {
            try freeze(id, in: 1)
            try receive(part(of: id))
        }
        #expect(steps(2) == [.ask(quietFor: 0), .freeze(quietFor: 0, term: 1), .read])
        let seed = try #require(seeds.first)
        #expect(cluster.map.first?.region == seed.region && seed.start().position.index == 31)

        cluster.elect()
        cluster.wait(.milliseconds(500))
        #expect(seeds.count == 6 && seeds.last == seed)
        let late = try #require(cluster.regions[2])
        cluster.send([late], replicas: [GroupID(2): ReplicaID(on: StoreID(3))], from: 3)
        #expect(cluster.map.first?.region == seed.region)
        #expect(cluster.sent.contains { $0.message == .removed([GroupID(2): .dissolved]) })

        cluster.send([MapRecord(seed.region, membership: seed.membership)], from: 1)
        cluster.elect()
        cluster.wait(.seconds(2))
        #expect(seeds.count == 6)
    }

    @Test func aDirectorNeitherMergesNorThawsTheFreezeOfALaterOne() throws {
        try beginMerge()
        try freeze(2, in: 1)
        try freeze(3, in: 2)
        for id: UInt64 in [2, 3] { try receive(part(of: id)) }
        cluster.wait(.seconds(1))
        #expect(seeds.isEmpty && steps(2).last == .thaw && !steps(3).contains(.thaw))
    }

    @Test func regionsThatAreLargerThanTheirEstimatesAreThawed() throws {
        try beginMerge()
        for id: UInt64 in [2, 3] {
            try freeze(id, in: 1)
            try receive(part(of: id, valueBytes: Limits.mergeBytes / 2))
        }
        #expect(cluster.ask(.merge(border: border)).refusal == .conflict)
        cluster.wait(.seconds(1))
        #expect(seeds.isEmpty && steps(2).last == .thaw && steps(3).last == .thaw)
    }

    @Test func keyLocksDoNotCountTowardsTheSize() throws {
        try beginMerge()
        for id: UInt64 in [2, 3] {
            try freeze(id, in: 1)
            try receive(
                part(
                    of: id, valueBytes: Limits.mergeBytes / 3, lockBytes: Limits.lockBytesPerSource)
            )
        }
        #expect(seeds.first?.sources == [GroupID(2), GroupID(3)])
    }

    @Test func regionsWithManyKeyLocksMergeInSmallerGroups() throws {
        for id: UInt64 in [3, 4] { cluster.regions[id]?.region.hasAutomaticStart = true }
        cluster.run(seconds: 1)
        for id: UInt64 in [2, 3, 4] { try receive(.answer(region(id).route, nil)) }
        for id: UInt64 in [4, 3, 2] {
            try freeze(id, in: 1)
            try receive(part(of: id, lockBytes: Limits.lockBytesPerSource))
        }
        cluster.wait(.milliseconds(500))
        #expect(seeds.first?.sources == [GroupID(2), GroupID(3)] && steps(4).last == .thaw)
    }

    @Test(arguments: [true, false])
    func regionsThatAnEarlierAttemptFreezesDoNotStayFrozen(canCommit: Bool) throws {
        #expect(cluster.ask(.merge(border: border)).isInProgress)
        for id: UInt64 in [2, 3] { try freeze(id, in: 1) }
        cluster.holdsWrites = !canCommit
        for id: UInt64 in [2, 3] { try receive(part(of: id)) }
        cluster.wait(.seconds(5))
        #expect(seeds.isEmpty != canCommit)
        #expect([2, 3].map { steps($0).contains(.thaw) } == [!canCommit, !canCommit])
    }

    @Test func nothingFreezesWhileRegionOneCannotCommit() throws {
        cluster.holdsWrites = true
        try beginMerge()
        cluster.wait(.seconds(5))
        #expect(steps(2) == [.ask(quietFor: 0)])
    }

    @Test func aRegionThatCompressesWellIsFrozenOnce() throws {
        cluster.regions[3]?.region.hasAutomaticStart = true
        cluster.run(seconds: 1)
        for id: UInt64 in [2, 3] { try receive(.answer(region(id).route, nil)) }
        try freeze(3, in: 1)
        try receive(part(of: 3, valueBytes: Limits.mergeBytes))
        cluster.wait(.milliseconds(500))
        let thawed = try region(3).thawed
        cluster.regions[3]?.region = thawed
        cluster.run(seconds: 70)
        #expect(steps(3).last == .thaw)
    }

    @Test func onlyBordersThatTheClusterHasMadeGoByThemselves() {
        cluster.regions[5]?.region.hasAutomaticStart = true
        cluster.run(seconds: 2)
        #expect(cluster.userRegions.filter { !steps($0).isEmpty } == [4, 5])
        #expect(steps(4) == [.ask(quietFor: 600)])
    }

    @Test func messagesSurviveTheWire() throws {
        try beginMerge()
        var messages: [MergeMessage] = []
        for id: UInt64 in [2, 3] {
            try freeze(id, in: 1)
            messages.append(try #require(try part(of: id)))
            try receive(messages.last)
        }
        let route = try region(2).route
        let orders: [MergeStep] = [.ask(quietFor: 3), .freeze(quietFor: 0, term: 7), .read, .thaw]
        messages += orders.map { .order(route, $0) }
        messages += [
            .answer(route, nil), .answer(route, .tooLarge), .seed(try #require(seeds.first)),
        ]
        for message in messages {
            let again = try Schema.placement.rewritten("placement.PlacementMessage") {
                PlacementMessage.merge(message).append(1, to: &$0)
            }
            #expect(try PlacementMessage(reading: again) == .merge(message))
        }
    }
}
