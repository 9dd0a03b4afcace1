// What a start finds after a crash at each step of a replica's destruction.

import Base
import Raft
import Replication
import Storage
import Testing

@Suite struct DestructionTests {
    let own = ReplicaID(on: StoreID(2))
    let log = MemoryLog()
    let data = MemoryEngine()

    /// A store whose region 1 has data, and a record of its own.
    init() throws {
        let snapshot = SnapshotIdentity(
            position: LogPosition(index: 9, term: 1), membership: Membership(voters: [own]))
        var base = LogBatch()
        base.setBase(GroupBase(replica: own, snapshot: snapshot), of: .first)
        base.setHardState(HardState(term: 1, vote: own), of: .first)
        try log.write(base)
        var batch = WriteBatch()
        let applied = AppliedRecord(group: .first, snapshot: snapshot)
        batch.put(.meta, AppliedRecord.key(of: .first), applied.encoded)
        try data.write(batch, sync: true)
    }

    @Test func aStartRepeatsADestructionUntilItsMetadataIsGone() throws {
        let destruction = ReplicaDestruction(own, of: .first)
        try log.write(destruction.tombstone)
        let interrupted = try RecoveredStore(log: log, data: data)
        #expect(interrupted.tombstones == [.first: own])
        #expect(interrupted.unfinished == [.first])
        #expect(interrupted.replicas.map(\.region) == [.empty(.first)])
        try data.write(destruction.metadata, sync: true)
        #expect(try RecoveredStore(log: log, data: data).unfinished.isEmpty)
    }

    @Test func aStartRepeatsTheDestructionOfAReplicaThatHasAppliedNothing() throws {
        var batch = WriteBatch()
        batch.delete(.meta, AppliedRecord.key(of: .first))
        let table: Bytes = [8, 2]
        batch.put(.meta, StoreTable.key, table)
        try data.write(batch, sync: true)
        let destruction = ReplicaDestruction(own, of: .first)
        try log.write(destruction.tombstone)
        #expect(try RecoveredStore(log: log, data: data).unfinished == [.first])
        try data.write(destruction.metadata, sync: true)
        #expect(try RecoveredStore(log: log, data: data).unfinished.isEmpty)
    }

    @Test func theNextGenerationOfRegion1BeginsWithoutKeysAndWithoutAVote() throws {
        let destruction = ReplicaDestruction(own, of: .first)
        try log.write(destruction.tombstone)
        try data.write(destruction.metadata, sync: true)
        let next = ReplicaID(on: own.store, generation: 3)
        var base = LogBatch()
        let nothing = SnapshotIdentity(position: .start, membership: Membership())
        base.setBase(GroupBase(replica: next, snapshot: nothing), of: .first)
        try log.write(base)
        let found = try RecoveredStore(log: log, data: data)
        #expect(found.tombstones.isEmpty)
        #expect(found.replicas.map(\.id) == [next])
        #expect(found.replicas.map(\.region) == [.empty(.first)])
        #expect(found.replicas.map(\.hardState) == [.initial])
    }

    @Test func aDestructionLeavesTheKeysOfUsersAndTheRecordsOfOtherRegions() {
        let other = RegionDescriptor(
            route: RegionRoute(region: GroupID(5), epoch: 2),
            range: KeyRange(end: KeySpace.systemBorder))
        for group in [GroupID.first, GroupID(6)] {
            let spans = ReplicaDestruction(own, of: group).spans
            #expect(!spans.isEmpty)
            #expect(
                !spans.contains { span in other.dataRanges.contains(where: span.range.overlaps) })
        }
        let empty = ReplicaDestruction(own, of: GroupID(6), hasData: false)
        #expect(empty.spans.isEmpty && empty.metadata.isEmpty)
    }
}
