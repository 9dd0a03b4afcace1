// When outcomes and verdicts are deleted, and what the steps of a commit answer afterwards.
import Base
import Storage
import Testing
import Transactions

@Suite struct OutcomeSearchTests {
    private let engine = MemoryEngine()
    /// Its last group is full, so that the name begins one group later.
    private static let anchor = Key(utf8: "accounts")

    private static func time(_ milliseconds: UInt64) -> Timestamp {
        Timestamp(WallTime(milliseconds: milliseconds))
    }

    private static func part(_ number: Int) -> LockID {
        LockID(start: time(10), part: number, anchor: anchor)
    }

    private func put(_ key: Key, _ record: Bytes) throws {
        var batch = WriteBatch()
        batch.put(.raw, key, record)
        try engine.write(batch, sync: false)
    }

    private func deletes(
        safePoint: UInt64 = 99, outcomes: UInt64 = 99, primaries: UInt64 = 99,
        unlockedBelow: UInt64 = 99
    ) throws -> Bool {
        let ages = OutcomeSearch.Ages(
            outcomes: Self.time(outcomes).wall, primaries: Self.time(primaries).wall)
        let search = OutcomeSearch(safePoint: Self.time(safePoint), ages: ages, scope: .init())
        let finding = try search.step(from: .start, over: engine.view()) {
            Self.time(unlockedBelow)
        }
        return !finding.keys.isEmpty
    }

    @Test(arguments: [[], Bytes("payment".utf8)])
    func anOutcomeGoesByItsAgeAlone(name: Bytes) throws {
        let identity = TransactionIdentity(anchor: Self.anchor, name: name)
        try put(OutcomeSpace.key(identity, at: Self.time(10)), [0])
        #expect(try !deletes(outcomes: 10))
        #expect(try deletes(safePoint: 0, outcomes: 11, primaries: 0, unlockedBelow: 0))
    }

    @Test(arguments: [0, 1, 200])
    func mostVerdictsGoOnceTheSafePointRefusesTheirPrewrites(part: Int) throws {
        let verdict: Verdict = part == 0 ? .rolledBack : .failed(Self.time(20))
        try put(Self.part(part).verdictKey, verdict.encoded)
        #expect(try !deletes(safePoint: 10))
        #expect(try deletes(safePoint: 11, outcomes: 0, primaries: 0, unlockedBelow: 0))
    }

    @Test func theCommitOfAPrimaryOutlivesItsLocksAndItsCoordinator() throws {
        try put(Self.part(0).verdictKey, Verdict.committed(Self.time(20)).encoded)
        #expect(try !deletes(safePoint: 20))
        #expect(try !deletes(primaries: 20))
        #expect(try !deletes(unlockedBelow: 20))
        #expect(try deletes(safePoint: 21, outcomes: 0, primaries: 21, unlockedBelow: 21))
    }

    @Test(arguments: [1, 200]) func theCommitOfASecondaryOutlivesTheLocks(part: Int) throws {
        try put(Self.part(part).verdictKey, Verdict.committed(Self.time(20)).encoded)
        #expect(try !deletes(safePoint: 20))
        #expect(try !deletes(unlockedBelow: 20))
        #expect(try deletes(safePoint: 21, outcomes: 0, primaries: 0, unlockedBelow: 21))
    }

    @Test func aDeletedVerdictIsNotReportedToACoordinatorAsARollback() throws {
        try put(SafePoint.key, SafePoint.encode(Self.time(30), ofKeysFrom: .least))
        for verdict in [Verdict.committed(Self.time(20)), .rolledBack] {
            let late = try FinishRule.decide(Self.part(0), verdict, outcome: [], in: engine.view())
            #expect(late == StepDecision(.undecided))
        }
        let status = try FinishRule.status(of: Self.part(0), in: engine.view(), records: .first)
        #expect(status == StepDecision(.finished(.rolledBack)))
    }
}
