// The sending side of snapshot transfers, without a world.
import Base
import Peers
import Raft
import Replication
import Simulation
import Storage
import Testing

@Suite struct SnapshotTransferTests {
    private static let identity = SnapshotIdentity(
        position: LogPosition(index: 7, term: 2), membership: Membership(voters: [ReplicaID(1)]))

    private var transfers = SnapshotTransfers()

    /// Begins a transfer from node 0, whose data is at entry 7.
    private mutating func begin(atLeast index: LogIndex) throws -> Int? {
        let engine = MemoryEngine()
        var batch = WriteBatch()
        let applied = AppliedRecord(group: .first, snapshot: Self.identity)
        batch.put(.meta, AppliedRecord.key(of: .first), applied.encoded)
        try engine.write(batch, sync: true)
        let wanted = SnapshotWanted(
            group: .first, to: ReplicaID(2), term: 2, beat: Beat(round: 1, sentAt: .origin),
            atLeast: index)
        return try transfers.begin(
            wanted, over: Link(from: 0, to: 1), incarnation: 1, from: engine.view(), at: .origin)
    }

    @Test mutating func aTransferGreetsSendsAndIsForgotten() throws {
        let begun = try begin(atLeast: 7)
        let number = try #require(begun)
        let complete = SnapshotAnswer(origin: UInt64(number), wanted: 1, isComplete: true)
        let events: [SnapshotSending.Event] = [.deadlineReached, .welcomed(), .answered(complete)]
        let steps = events.map { transfers.step(number, $0, at: .origin).next }
        #expect(steps == [.sends, .sends, .ends(Self.identity)])
        #expect(transfers.route(of: number) == nil)
    }

    @Test mutating func dataThatLacksCompactedEntriesIsNotSent() throws {
        let begun = try begin(atLeast: 8)
        #expect(begun == nil)
    }

    @Test mutating func onlyTheTransfersOfTheDeposedLeaderStop() throws {
        let begun = try begin(atLeast: 7)
        let number = try #require(begun)
        transfers.stop(.first, from: 1)
        transfers.stop(GroupID(2), from: 0)
        #expect(transfers.route(of: number) != nil)
        transfers.stop(.first, from: 0)
        #expect(transfers.route(of: number) == nil)
    }
}
