// What a store may start with: never with a log that was lost, or that ends before its data.
import Base
import LogSuite
import Raft
import Replication
import Storage
import Testing

@Suite struct RecoveredReplicaTests {
    private static let group = GroupID(1)

    private func fact(_ index: LogIndex) -> AppliedRecord {
        AppliedRecord(
            group: Self.group,
            snapshot: SnapshotIdentity(
                position: LogPosition(index: index, term: 1),
                membership: Membership(voters: [ReplicaID(1)])))
    }

    private func open(_ log: MemoryLog, _ data: MemoryEngine) throws -> RecoveredReplica {
        try RecoveredReplica(of: Self.group, log: log, data: data)
    }

    @Test func aNewStoreBeginsOnce() throws {
        let log = MemoryLog()
        try RecoveredReplica.begin(Self.group, log)
        let writes = log.syncCount
        try RecoveredReplica.begin(Self.group, log)
        #expect(log.syncCount == writes, "an interrupted first start goes on")
        #expect(try open(log, MemoryEngine()).id == ReplicaID(1))
    }

    @Test func aLogThatIsGoneIsNotMadeAnew() throws {
        let error = #expect(throws: StorageError.self) { _ = try open(MemoryLog(), MemoryEngine()) }
        guard case .corrupt(let what)? = error else {
            Issue.record("\(String(describing: error))")
            return
        }
        #expect(what.contains("it was lost"))
    }

    /// The size of the log survives a restart. Otherwise a node that restarts often would never
    /// truncate it.
    @Test func whatTheLogHoldsIsCounted() throws {
        let log = MemoryLog()
        var generator = SeededGenerator(seed: 1)
        var batch = LogBatch()
        var model = LogModel(Self.group, in: &batch)
        for _ in 0..<20 { model.make(.appendThree, &generator, in: &batch) }
        try log.write(batch)
        let expected = model.recovered.entries.reduce(0) { $0 + $1.byteCount }
        #expect(expected > 0)
        #expect(try open(log, MemoryEngine()).logBytes == expected)
    }

    @Test func dataAheadOfItsLogIsRefused() throws {
        let (log, data) = (MemoryLog(), MemoryEngine())
        try RecoveredReplica.begin(Self.group, log)
        var batch = WriteBatch()
        batch.put(.meta, AppliedRecord.key(of: Self.group), fact(7).encoded)
        try data.write(batch, sync: true)
        let error = #expect(throws: StorageError.self) { _ = try open(log, data) }
        guard case .corrupt(let what)? = error else {
            Issue.record("\(String(describing: error))")
            return
        }
        #expect(what.contains("entry 7") && what.contains("ends at entry 0"))
    }

    /// History: the log of another store was dropped for the data's sake, and the store voted.
    @Test func dataThatItsLogContradictsIsRefused() throws {
        let (log, data) = (MemoryLog(), MemoryEngine())
        try RecoveredReplica.begin(Self.group, log)
        let write = LogWrite(
            token: DurabilityToken(number: 1), hardState: HardState(term: 2, vote: nil),
            firstIndex: 1, entries: [Entry(term: 2, .blank), Entry(term: 2, .blank)])
        var entries = LogBatch()
        entries.add(write, of: Self.group, replica: ReplicaID(1)) { _ in
            EntryRecord.encode(Entry(term: 2, .blank))
        }
        try log.write(entries)
        var batch = WriteBatch()
        batch.put(.meta, AppliedRecord.key(of: Self.group), fact(2).encoded)
        try data.write(batch, sync: true)
        let error = #expect(throws: StorageError.self) { _ = try open(log, data) }
        #expect("\(String(describing: error))".contains("another entry there"))
        // This is the state between the two steps of installing a snapshot.
        batch.put(.meta, AppliedRecord.stagedKey(of: Self.group), fact(2).encoded)
        try data.write(batch, sync: true)
        #expect(try open(log, data).applied == 2)
    }
}
