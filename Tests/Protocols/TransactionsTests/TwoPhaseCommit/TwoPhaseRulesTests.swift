// The rules of prewrite and finish on an engine, the cut into parts, and the frozen records.
import Base
import Storage
import Testing
import Transactions

@Suite struct TwoPhaseRulesTests {
    private let engine = MemoryEngine()
    private let key = Key(utf8: "k")
    private let id = LockID(start: Timestamp(rawValue: 10), part: 0, anchor: Key(utf8: "k"))
    private let commit = Verdict.committed(Timestamp(rawValue: 20))

    private func reader(at version: Timestamp = .newest) -> VersionReader {
        VersionReader(engine.view(), at: version, wall: WallTime(milliseconds: 0), tier: .disk)
    }

    @discardableResult
    private func prewrite() throws -> StepOutcome? {
        let work = Transaction(then: [.increment(key, delta: 1, timeToLive: nil)])
        let step = Prewrite(id: id, primary: id, work: work, canWait: true)
        guard case .stepped(let decision) = try step.decide(with: reader()) else { return nil }
        try engine.write(decision.batch, sync: false)
        return decision.outcome
    }

    private func finish(_ verdict: Verdict) throws -> StepOutcome {
        let decision = try FinishRule.decide(id, verdict, outcome: [], in: engine.view())
        try engine.write(decision.batch, sync: false)
        return decision.outcome
    }

    @Test func aCommitIsFinal() throws {
        try prewrite()
        #expect(try reader().get(key) == .locked)
        #expect(try reader(at: Timestamp(rawValue: 5)).get(key) == .missing)
        #expect(try finish(commit) == .finished(commit))
        #expect(try finish(.rolledBack) == .finished(commit))
        #expect(try prewrite() == .finished(commit))
        let value = VersionedValue(value: Bytes("1".utf8), version: Timestamp(rawValue: 20))
        #expect(try reader().get(key) == .found(value))
    }

    @Test(arguments: [true, false]) func aRollbackIsFinal(isLocked: Bool) throws {
        if isLocked { try prewrite() }
        #expect(try finish(.rolledBack) == .finished(.rolledBack))
        #expect(try prewrite() == .finished(.rolledBack))
        #expect(try finish(commit) == .finished(.rolledBack))
        #expect(try reader().get(key) == .missing)
    }

    @Test(arguments: [
        Verdict.committed(Timestamp(rawValue: 20)), .failed(Timestamp(rawValue: 20)), .rolledBack,
    ])
    func keptIntentsGiveTheSameDecision(_ verdict: Verdict) throws {
        let work = Transaction(
            then: [
                .put(Key(utf8: "z"), [1], timeToLive: 5, returnPrevious: false),
                .increment(key, delta: 1, timeToLive: nil), .get(Key(utf8: "r")),
                .delete(Key(utf8: "z"), returnPrevious: false),
                .put(Key(utf8: "m"), [2], timeToLive: 7, returnPrevious: false),
            ], identity: TransactionIdentity(anchor: key, name: [1]))
        let ruling = try Prewrite(id: id, primary: id, work: work, canWait: true)
            .decide(with: reader())
        guard case .stepped(let prewritten) = ruling else { throw StorageError.failed("\(ruling)") }
        try engine.write(prewritten.batch, sync: false)
        let kept = try #require(prewritten.intents)
        let (fromMemory, fromData) = (
            FinishRule.decide(id, verdict, outcome: [9], from: kept),
            try FinishRule.decide(id, verdict, outcome: [9], in: engine.view())
        )
        #expect(fromMemory == fromData)
    }

    @Test func aPrewriteBelowTheSafePointLocksNothing() throws {
        var batch = WriteBatch()
        batch.put(.raw, SafePoint.key, SafePoint.encode(Timestamp(rawValue: 11)))
        try engine.write(batch, sync: false)
        #expect(try prewrite() == .finished(.rolledBack))
        #expect(try PartLock.all(in: engine.view(), tier: .disk) == [])
    }

    @Test func theCleanupIgnoresIntents() throws {
        try prewrite()
        let found = try GarbageSearch(safePoint: id.start).step(from: .start, over: engine.view())
        #expect(found.keys.isEmpty && found.latest.milliseconds == 0)
    }

    @Test func onlyLargeTransactionsAreCut() {
        func partCount(keys: Int, valueBytes: Int, _ more: [Transaction.Operation] = []) -> Int? {
            let value = Bytes(repeating: 0, count: valueBytes)
            let puts: [Transaction.Operation] = (0..<keys).map {
                .put(Key(utf8: "k\($0)"), value, timeToLive: nil, returnPrevious: false)
            }
            let commit = Transaction(then: puts + more, readSet: .init(version: .zero))
            return CommitPlan(commit, limits: CommitLimits())?.anchors.count
        }
        #expect(partCount(keys: 1_000, valueBytes: 1, [.get(Key(utf8: "k1"))]) == nil)
        #expect(partCount(keys: 1_001, valueBytes: 1, [.get(Key(utf8: "k1"))]) == 2)
        #expect(partCount(keys: 10_000, valueBytes: 1) == nil)
        #expect(partCount(keys: 10_001, valueBytes: 1) == 11)
        #expect(partCount(keys: 1, valueBytes: 4 << 20) == nil)
        #expect(partCount(keys: 6, valueBytes: 600_000) == 6)
        #expect(partCount(keys: 1_001, valueBytes: 1, [.count(.all)]) == nil)
    }

    @Test func recordsHaveFixedBytes() throws {
        let ten: Bytes = [0, 0, 0, 0, 0, 0, 0, 10]
        let groups: Bytes = [107, 0, 0, 0, 0, 0, 0, 0, 248, 0, 0, 0, 0, 0, 0, 0, 0, 249]
        #expect(id.lockKey.bytes == [108] + groups + ten.map { ~$0 })
        #expect(Verdict.committed(id.start).encoded == [1] + ten + [0])
        #expect(Intent.encode(.put([7], .after(10))) == [7] + ten + [2, 4, 0])
        var lock = PartLock(
            id: id, primary: id, footprint: .init(keys: [key], ranges: [.all]), name: Key([9]))
        (lock.written, lock.commitBytes) = ([key], 5)
        let fields: Bytes = [0, 1, 107, 1, 107, 1, 9, 5, 1, 1, 107, 1, 0, 1, 0, 1, 1, 107, 0]
        #expect(lock.encoded == ten + fields)
        #expect(try PartLock(decoding: lock.encoded) == lock)
        (lock.minCommit, lock.secondaries) = (id.start, [Key([3])])
        #expect(lock.encoded == ten + fields.dropLast() + ten + [1, 1, 3, 0])
        #expect(try PartLock(decoding: lock.encoded) == lock)
    }
}
