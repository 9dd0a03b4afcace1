// Leaders that build, remove and split sections, without the catalog that would repeat its orders.
import API
import Base
import Commands
import Node
import Placement
import Raft
import RegionPlanning
import Replication
import Storage
import Testing
import Transactions

@Suite struct RegionSectionsTests {
    private let gateway: ClusterGateway
    private var cluster: RegionCluster { gateway.cluster }
    private let split = GroupChange.split(border: KeySpace.versioned.border(at: Part.key("p/m")))

    /// Three versions of two rows.
    init() throws {
        gateway = try ClusterGateway(RegionCluster(3))
        for key in ["a", "z", "z"] { try gateway.run(.put, "/v1/kv/p/\(key)", #"{"n":1}"#) }
    }

    private func order(_ ids: [UInt64], revision: UInt64 = 5) throws {
        let order = SectionOrder(
            keys: Part.keys("p/", "p0"), revision: Timestamp(rawValue: revision),
            indexes: try ids.map { .init(try Part.index($0), .maintained) })
        _ = cluster[1].send(.index(.sections(order)), by: .first)
        try gateway.settle()
    }

    private func sections(of group: GroupID = .first, on store: UInt32 = 1) throws -> IndexSections
    {
        try .stored(of: group.records, in: cluster[store].engine.view())
    }

    private func entryCount(on store: UInt32 = 1) throws -> Int {
        var count = 0
        let all = KeyRange(prefix: Key([IndexSection.space]))
        _ = try cluster[store].engine.view().scan(.raw, all, reverse: false, tier: .disk) { _, _ in
            count += 1
            return .more
        }
        return count
    }

    /// A delayed order could revive a removed index. So a region ignores revisions below its
    /// highest one, which splits and merges pass on.
    @Test func everyVersionIsIndexedAndALateOrderRevivesNothing() throws {
        try order([1])
        #expect(try entryCount() == 3)
        try gateway.run(.put, "/v1/kv/p/b", #"{"n":2}"#)
        #expect(try entryCount() == 4)
        try order([], revision: 6)
        try order([1], revision: 5)
        #expect(try entryCount() == 0)
        #expect(try sections().isEmpty)
        #expect(gateway.isIdle)
    }

    @Test func aNewSectionWaitsForAWriteThatWasDecidedWithoutIt() throws {
        cluster[1].holdsApplies = true
        try gateway.ask(.put, "/v1/kv/p/b", #"{"n":2}"#)
        try order([1])
        #expect(try sections(on: 2).isEmpty)
        cluster[1].holdsApplies = false
        try gateway.pass(seconds: 1)
        #expect(try entryCount() == 4)
    }

    @Test func aFullDiskPausesABuild() throws {
        cluster[1].holdsReads = true
        try order([1])
        for store in cluster.stores {
            store.inbox.append(.shard(.diskSpace(.seen(free: 10 << 20))))
        }
        cluster[1].holdsReads = false
        try gateway.pass(seconds: 3)
        #expect(try entryCount() == 0)
        for store in cluster.stores { store.inbox.append(.shard(.diskSpace(.seen(free: 1 << 29)))) }
        try gateway.pass()
        #expect(try entryCount() == 3)
    }

    @Test func aSplitLeavesBothHalvesComplete() throws {
        try order([1])
        let id = cluster[1].ask(split)
        try gateway.pass(seconds: 3)
        #expect(cluster[1].results[id] == .done)
        let all = try sections(of: GroupID(2)).all + sections().all
        #expect(all.map(\.keys) == [Part.keys("p/", "p/m"), Part.keys("p/m", "p0")])
        #expect(all.map(\.hasWork) == [false, false])
        #expect(try entryCount() == 3)
    }

    @Test func aSplitOutlastsItsRequestAndItsLeader() throws {
        try order([1])
        cluster[1].holdsReads = true
        let (id, other) = (cluster[1].ask(split), cluster[1].ask(.split(at: Part.key("raw"))))
        try cluster.pass(Limits.splitPreparationWait + .seconds(1))
        #expect(cluster[1].results[id] == .preparing && cluster[1].results[other] == .underWay)
        let repeated = cluster[1].ask(split)
        try cluster.pass(.seconds(1))
        #expect(cluster[1].results[repeated] == .preparing && cluster[1].statuses.count == 1)
        try cluster.move("", to: 2)
        try cluster.pass(.seconds(5))
        #expect(cluster[2].statuses.map(\.region.hasAutomaticStart) == [false, false])
        #expect(try entryCount(on: 2) == 3)
    }

    @Test func aSplitWaitsForAWriteWithEntriesForTheChild() throws {
        try order([1])
        try gateway.split("q")
        gateway.holds = { if case .timestamps(.grant) = $0 { true } else { false } }
        cluster[1].holdsReads = true
        let id = cluster[1].ask(split, of: GroupID(2))
        try gateway.settle()
        try gateway.ask(.put, "/v1/kv/p/y", #"{"n":2}"#)
        cluster[1].holdsReads = false
        try gateway.settle()
        #expect(cluster[1].results[id] == nil)
        gateway.holds = { _ in false }
        try gateway.pass(seconds: 3)
        #expect(cluster[1].results[id] == .done)
        #expect(try entryCount() == 4)
    }

    @Test func aRecoveryRemovesAnIndexThatRegionOneDoesNotHave() throws {
        try order([1])
        try gateway.split("p/m")
        let store = cluster[1]
        cluster.cut = [2, 3]
        store.engine.crash()
        var addresses = StoreTable()
        addresses[store.id] = "http://1"
        var survivor = Survivor(cluster: "old", store: store.id)
        survivor.clock = cluster.now.wall
        try survivor.readReplicas(
            log: store.log, data: store.engine, saved: nil, addresses: addresses)
        let plan = try RecoveryPlan([survivor], lost: nil)
        try RecoverySteps(plan, on: store.id, log: store.log, data: store.engine).run()
        try store.restart(at: cluster.now)
        try cluster.pass(.seconds(10))
        #expect(store.leaderCount == 3)
        for region in plan.regions { #expect(try sections(of: region.group) == IndexSections()) }
        #expect(try entryCount() == 0)
    }
}
