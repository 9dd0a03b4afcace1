// A replica of three that goes on alone: what its log gets, and that it leads with it by itself.
import Base
import Raft
import Replication
import Storage
import Testing
import Transactions

struct QuorumRecoveryTests {
    private static let group = GroupID(1)
    private static let three = Membership(voters: [1, 2, 3].map(ReplicaID.init))

    /// As a crash left it: two commands behind the beginning, of which the data has nothing.
    private func storedLog(_ table: StoreTable? = nil) throws -> MemoryLog {
        let log = MemoryLog()
        try RecoveredReplica.begin(
            Self.group, log, replica: ReplicaID(1), membership: Self.three)
        var stores = WriteBatch()
        if let table { stores.put(.meta, StoreTable.key, table.encoded) }
        stores.put(.raw, Key(utf8: "k"), Bytes("v".utf8))
        let command = CommandRecord.encode(stores)
        let entries = [
            Entry(term: 4, .blank), Entry(term: 4, .command(byteCount: command.count)),
        ]
        let write = LogWrite(
            token: DurabilityToken(number: 1),
            hardState: HardState(term: 6, vote: ReplicaID(3)), firstIndex: 1, entries: entries)
        var batch = LogBatch()
        batch.add(write, of: Self.group, replica: ReplicaID(1)) {
            EntryRecord.encode(entries[Int($0) - 1], command: $0 == 2 ? command : [])
        }
        try log.write(batch)
        return log
    }

    private func recovered(_ log: MemoryLog) throws -> RecoveredReplica {
        try RecoveredReplica(of: Self.group, log: log, data: MemoryEngine())
    }

    private func recovery(
        _ log: MemoryLog, _ table: StoreTable = StoreTable()
    ) throws -> QuorumRecovery {
        try QuorumRecovery(of: recovered(log), table, lost: [StoreID(2), StoreID(3)])
    }

    @Test func itSaysHowFarItHasCome() throws {
        let recovery = try recovery(storedLog())
        #expect(recovery.last == LogPosition(index: 2, term: 4))
        #expect(recovery.applied == 0)
        #expect(recovery.hardState == HardState(term: 6, vote: ReplicaID(3)))
        #expect(recovery.term == 7)
    }

    @Test func theLogLosesNothingAndGetsAMembershipOfOne() throws {
        let log = try storedLog()
        try log.write(recovery(log).batch)
        let after = try #require(try log.recover().first)
        #expect(after.hardState == HardState(term: 7, vote: nil))
        #expect(after.entries.prefix(2).map(\.term) == [4, 4])
        #expect(
            after.entries.dropFirst().dropFirst().first
                == Entry(term: 7, .membership(Membership(voters: [ReplicaID(1)]))))
        #expect(try recovered(log).membership == Membership(voters: [ReplicaID(1)]))
        // A second recovery finds no other member.
        #expect(throws: QuorumLoss.Refusal.isAlone) { _ = try recovery(log) }
    }

    // This includes numbers that occur only in a log entry.
    @Test func numbersOfStoresStayGiven() throws {
        var table = StoreTable()
        table.next = 9
        for store in 1...8 as ClosedRange<UInt32> { table[StoreID(store)] = "http://\(store)" }
        for (log, stored) in [(try storedLog(), table), (try storedLog(table), StoreTable())] {
            let left = try recovery(log, stored).table
            #expect(left.next == 9)
            #expect(left.addresses == [StoreID(1): "http://1"])
        }
        #expect(try recovery(storedLog()).table.next == 4)
    }

    // The store leads without votes of others, and applies its whole log.
    @Test func itLeadsAlone() throws {
        let log = try storedLog()
        try log.write(recovery(log).batch)
        var host = ReplicaHost(1, of: [1, 2, 3])
        host.hardState = HardState(term: 7, vote: nil)
        host.log = try log.entries(of: Self.group, in: 1..<5, byteLimit: .max)
        host.replica = try recovered(log).start(
            RaftSettings(), generator: SeededGenerator(seed: 1), at: host.now)
        for _ in 0..<20 where !host.replica.isServing {
            host.wait()
            host.settle()
        }
        #expect(host.replica.isServing && host.replica.isAlone)
        #expect(host.replica.applied >= 4)
        #expect(host.data[Bytes("k".utf8)] == Bytes("v".utf8))
        #expect(host.sent.isEmpty, "there is no other voter")
    }

    /// The safe point and the bound that a recovery at 5,000 ms leaves.
    private func history(after stored: WriteBatch) throws -> (Timestamp?, UInt64?) {
        let (log, data) = (try storedLog(), MemoryEngine())
        try data.write(stored, sync: true)
        var recovery = try recovery(log)
        try recovery.endHistory(of: recovered(log), in: data, at: WallTime(milliseconds: 5_000))
        try log.write(recovery.batch)
        try recovered(log).applyLog(to: data)
        return (
            try SafePoint.read(data.get(.raw, SafePoint.key, tier: .disk)),
            try TimeRecord(data.get(.raw, TimeRecord.key, tier: .disk))?.bound.milliseconds
        )
    }

    @Test func theSafePointRisesAboveTheClockAndTheBound() throws {
        var stored = WriteBatch()
        #expect(try history(after: stored) == (Timestamp(WallTime(milliseconds: 5_001)), 5_001))
        var time = TimeRecord()
        time.bound = WallTime(milliseconds: 8_000)
        stored.put(.raw, TimeRecord.key, time.encoded)
        #expect(try history(after: stored) == (Timestamp(WallTime(milliseconds: 8_001)), 8_001))
    }

    @Test func theSafePointKeepsTheVerdictThatALockOfTheRegionNeeds() throws {
        let primary = LockID(start: Timestamp(rawValue: 70), part: 0, anchor: Key(utf8: "a"))
        let id = LockID(start: primary.start, part: 1, anchor: Key(utf8: "z"))
        var stored = WriteBatch()
        stored.put(.raw, id.lockKey, PartLock(id: id, primary: primary, footprint: .init()).encoded)
        #expect(try history(after: stored) == (primary.start, 5_001))
    }

    private static let split = RegionSplit(of: .whole, border: Key(utf8: "rm"), child: GroupID(7))

    private func recoveryOfAll(_ log: MemoryLog, _ data: MemoryEngine) throws -> QuorumRecovery {
        let all = try RecoveredReplica.all(
            log: log, data: data, mending: false, assumesCommitted: true)
        return try QuorumRecovery(
            of: all[0], others: Array(all.dropFirst()), StoreTable(),
            lost: [StoreID(2), StoreID(3)])
    }

    /// The child would otherwise inherit the lost voters when the parent applies the split.
    @Test func aSplitThatIsOnlyInTheLogIsRecoveredToo() throws {
        let (log, data) = (try storedLog(), MemoryEngine())
        let command = CommandRecord.encode(Self.split.command(inheriting: TimeRecord()))
        let entry = Entry(term: 4, .command(byteCount: command.count))
        let write = LogWrite(
            token: DurabilityToken(number: 2), hardState: nil, firstIndex: 3, entries: [entry])
        var batch = LogBatch()
        batch.add(write, of: Self.group, replica: ReplicaID(1)) { _ in
            EntryRecord.encode(entry, command: command)
        }
        try log.write(batch)
        let recovery = try recoveryOfAll(log, data)
        #expect(recovery.missing.isEmpty)
        try log.write(recovery.batch)
        let after = try RecoveredReplica.all(log: log, data: data)
        #expect(after.map(\.region) == [Self.split.parent, Self.split.child])
        #expect(after.allSatisfy { $0.membership == Membership(voters: [ReplicaID(1)]) })
        let last = try log.entries(of: Self.group, in: 5..<6, byteLimit: .max)[0]
        try data.write(#require(try CommandRecord.batch(ofEntry: last)), sync: false)
        let registry = try RegionRegistry(data.get(.raw, RegionRegistry.key, tier: .disk))
        #expect(registry.lastRegion == GroupID(7), "the id is not granted again")
    }

    @Test func aRegionWithoutItsSnapshotIsReportedAsMissing() throws {
        let data = MemoryEngine()
        var batch = WriteBatch()
        batch.put(.meta, RegionDescriptor.key(of: .first), Self.split.parent.encoded)
        try data.write(batch, sync: true)
        #expect(try recoveryOfAll(storedLog(), data).missing == [KeyRange(end: Key(utf8: "rm"))])
    }
}
