// The destruction of a replica on real databases, with a crash at each step. A start finds either
// the whole replica or its tombstone, and other regions lose nothing.
import Base
import Failpoints
import Injection
import Raft
import Replication
import RocksStorage
import Storage
import Testing

@Suite struct DestructionTests {
    private let folder = TemporaryFolder()
    private let replica = ReplicaID(on: StoreID(1), generation: 3)
    private let ranges = [
        GroupID(2): KeyRange(end: KeySpace.systemBorder),
        GroupID.first: KeyRange(start: KeySpace.systemBorder),
    ]

    private func directory(_ name: String) throws -> DataDirectory {
        var generator = SeededGenerator(seed: 1)
        return try DataDirectory(
            path: folder.path + "/" + name, now: WallTime(milliseconds: 1), using: &generator)
    }

    private func ownKey(of group: GroupID) -> Key {
        group == .first ? Key(utf8: "sown") : RegionDescriptor.ownKey("own", of: group)
    }

    /// Gives the store a replica whose data is only in memory.
    private func add(_ group: GroupID, _ log: RocksLog, _ engine: RocksEngine) throws {
        let start = SnapshotIdentity(
            position: LogPosition(index: 5, term: 1),
            membership: Membership(voters: [replica], number: 3))
        var records = LogBatch()
        records.setBase(GroupBase(replica: replica, snapshot: start), of: group)
        records.setHardState(HardState(term: 1, vote: replica), of: group)
        try log.write(records)
        let region = RegionDescriptor(
            route: RegionRoute(region: group, epoch: 2), range: try #require(ranges[group]))
        var batch = WriteBatch()
        batch.put(.meta, RegionDescriptor.key(of: group), region.encoded)
        let applied = AppliedRecord(group: group, snapshot: start)
        batch.put(.meta, AppliedRecord.key(of: group), applied.encoded)
        batch.put(.raw, ownKey(of: group), [1, 0])
        try engine.write(batch, sync: false)
    }

    private func destroy(_ group: GroupID, _ log: RocksLog, _ engine: RocksEngine) throws {
        let destruction = ReplicaDestruction(replica, of: group)
        try engine.begin(destruction)
        try log.write(destruction.tombstone)
        try engine.finish(destruction)
    }

    @Test(
        arguments: [1, 2] as [UInt64],
        [
            .destroyBegin, .destroyFlushed, .destroyMarked, .destroyCleared, .destroyDone,
        ] as [Failpoint])
    func aStartCompletesOrUndoesIt(id: UInt64, crash: Failpoint) throws {
        let (group, other) = (GroupID(id), GroupID(3 - id))
        var options = RocksOptions.small
        options.failpoints = FailpointRegistry(
            [FailpointSetting(point: crash, program: try FailpointProgram("return", for: crash))],
            generator: SeededGenerator(seed: 1), tell: { _ in })
        let (firstLog, firstEngine) = try directory("first").openStore(options)
        for each in [group, other] { try add(each, firstLog, firstEngine) }
        if crash == .destroyBegin { try firstEngine.flush() }
        #expect(throws: StorageError.self) { try destroy(group, firstLog, firstEngine) }
        // A flush for another reason may have followed the deletion of the records.
        if crash == .destroyCleared { try firstEngine.flush() }
        try copyOpenStore(folder.path + "/first", to: folder.path + "/second")
        withExtendedLifetime((firstLog, firstEngine)) {}

        let (log, engine) = try directory("second").openStore(.small)
        let found = try RecoveredStore(log: log, data: engine)
        let isMarked = crash != .destroyBegin && crash != .destroyFlushed
        #expect(found.tombstones == (isMarked ? [group: replica] : [:]))
        #expect(found.unfinished == (isMarked && crash != .destroyDone ? [group] : []))
        if !isMarked {
            #expect(found.replicas.first { $0.group == group }?.hardState.vote == replica)
            #expect(try engine.get(.raw, ownKey(of: group), tier: .disk) == .found([1, 0]))
        }
        if crash != .destroyDone { try destroy(group, log, engine) }

        let after = try RecoveredStore(log: log, data: engine)
        #expect(after.tombstones == [group: replica] && after.unfinished.isEmpty)
        #expect(after.replicas.filter(\.region.isInitialized).map(\.group) == [other])
        #expect(try engine.persistedGet(.raw, ownKey(of: group)) == .missing)
        #expect(try engine.persistedGet(.meta, RegionDescriptor.key(of: group)) == .missing)
        #expect(try engine.persistedGet(.raw, ownKey(of: other)) == .found([1, 0]))
    }

    @Test func theFilesOfPlacementSurviveAStart() throws {
        do {
            let first = try directory("store")
            #expect(try first.readFounding() == nil && first.readCluster() == nil)
            try first.writeFounding(replicas: 3)
            #expect(!first.identity.isPlaced)
            try first.writeCluster([1, 2])
        }
        let second = try directory("store")
        #expect(second.identity.isPlaced)
        #expect(try second.readFounding() == 3 && second.readCluster() == [1, 2])
    }
}
