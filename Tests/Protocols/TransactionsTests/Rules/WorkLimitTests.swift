// The bounds of pages, writes and plans, and the sorted sets that keep their cost low.
import Base
import Storage
import Testing
import Transactions

@Suite struct WorkLimitTests {
    private let engine = MemoryEngine()
    private static let wall = WallTime(milliseconds: 5_000)

    private func store(_ keys: [String]) throws {
        var writes = PendingWrites()
        for key in keys { writes.write(Key(utf8: key), .put([1], .never)) }
        var batch = WriteBatch()
        writes.store(at: Timestamp(rawValue: 1), into: &batch)
        try engine.write(batch, sync: true)
    }

    private func reader(
        _ limits: RuleLimits = RuleLimits(), isWanted: @escaping () -> Bool = { true }
    ) -> VersionReader {
        VersionReader(
            engine.view(), at: .newest, wall: Self.wall, tier: .disk, limits: limits,
            isWanted: isWanted)
    }

    private static func range(_ prefix: String) -> KeyRange { KeyRange(prefix: Key(utf8: prefix)) }

    @Test func keySetsAgreeWithAComparisonOfAllPairs() {
        var generator = SeededGenerator(seed: 3)
        func draw(_ count: Int) -> Int { Int.random(in: 0..<count, using: &generator) }
        func key() -> Key { Key([UInt8(draw(24))]) }
        func footprint() -> Transaction.Footprint {
            Transaction.Footprint(
                keys: (0..<draw(4)).map { _ in key() },
                ranges: (0..<draw(3)).map { _ in
                    KeyRange(start: key(), end: draw(9) == 0 ? nil : key())
                })
        }
        var overlapCount = 0
        for _ in 0..<3_000 {
            let (a, b) = (footprint(), footprint())
            let (left, right) = (
                a.ranges + a.keys.map { KeyRange(only: $0) },
                b.ranges + b.keys.map { KeyRange(only: $0) }
            )
            let overlaps = left.contains { range in right.contains { $0.overlaps(range) } }
            #expect(KeySet(a).overlaps(KeySet(b)) == overlaps, "\(a) \(b)")
            let probe = key()
            #expect(KeySet(a).contains(probe) == left.contains { $0.contains(probe) })
            if overlaps { overlapCount += 1 }
        }
        #expect((300..<2_700).contains(overlapCount))
    }

    @Test(arguments: [false, true]) func foldersCountTowardsAPage(reverse: Bool) throws {
        let folders = (10..<40).map { "folder-\($0)/" }
        try store(folders.flatMap { [$0 + "a", $0 + "b"] })
        var limits = RuleLimits()
        limits.bytesPerPage = 45
        var scan = Transaction.Scan(range: .all)
        (scan.delimiter, scan.reverse) = (Bytes("/".utf8), reverse)
        var found: [Key] = []
        for _ in folders {
            let ruling = try Transaction(then: [.scan(scan)]).decide(with: reader(limits))
            guard case .decided(let decision) = ruling, case .page(let page) = decision.results[0]
            else { throw DecodeError(expected: "a page", offset: 0) }
            #expect(page.count <= 4 && page.byteCount > 10 * page.count)
            found += page.commonPrefixes
            guard let rest = page.rest else { break }
            scan.range = rest
        }
        #expect((reverse ? found.reversed() : found) == folders.map { Key(utf8: $0) })
    }

    @Test func rangeDeletesShareOneLimit() throws {
        try store(["a1", "a2", "b1", "b2"])
        var limits = RuleLimits()
        limits.keysPerRangeDelete = 3
        let deletes = ["a", "b"].map {
            Transaction.Operation.deleteRange(Self.range($0), dryRun: false)
        }
        #expect(try Transaction(then: [deletes[1]]).decide(with: reader(limits)) != .rangeTooLarge)
        #expect(try Transaction(then: deletes).decide(with: reader(limits)) == .rangeTooLarge)
    }

    @Test func comparisonsEndWithTheirRequest() throws {
        var looks = 0
        let reader = reader {
            looks += 1
            return looks < 5
        }
        let comparisons = (0..<100).map { Transaction.Comparison(Key([$0]), .absent) }
        #expect(
            try Transaction(comparisons: comparisons, then: []).decide(with: reader) == .unwanted)
    }

    @Test func writesThatAreEncodedInAdvanceStoreTheSame() throws {
        var writes = PendingWrites()
        let kinds: [PendingWrites.Write] = [
            .delete, .put([1], .never), .put([2], .after(9)), .put([3], .at(Self.wall)),
        ]
        for number in 0...Limits.keysPerPart {
            writes.write(Key(utf8: "\(number)"), kinds[number % 4])
        }
        var encoded = writes
        encoded.encodeInAdvance(in: .first)
        #expect(encoded != writes && encoded.count == writes.count && !encoded.areDeletions)
        #expect(encoded.expiries(from: Self.wall) == writes.expiries(from: Self.wall))
        let stored = [writes, encoded].map { writes in
            var batch = WriteBatch()
            writes.store(at: Timestamp(Self.wall), into: &batch)
            return Set(
                batch.operations.map { [Bytes(batch.arena[$0.key]), Bytes(batch.arena[$0.value])] })
        }
        #expect(stored[0] == stored[1])
    }

    /// The prewrite has no limits, like that of an earlier program. A resolver asks for a rollback
    /// after the first slice.
    @Test func anOversizePartIsCommittedInSlices() throws {
        var limits = RuleLimits()
        limits.keysPerRangeDelete = 4_000
        try store((0..<14_500).map { "k\($0)" })
        let id = LockID(start: Timestamp(rawValue: 2), part: 0, anchor: Key(utf8: "k"))
        let work = Transaction(then: [.deleteRange(Self.range("k"), dryRun: false)])
        let prewrite = Prewrite(id: id, primary: id, work: work, canWait: true)
        guard case .stepped(let locked) = try prewrite.decide(with: reader()) else {
            throw DecodeError(expected: "a lock", offset: 0)
        }
        try engine.write(locked.batch, sync: true)
        let committed = Verdict.committed(Timestamp(rawValue: 3))
        var outcomes: [StepOutcome] = []
        for verdict in [committed, .rolledBack, .rolledBack, committed] {
            let step = try FinishRule.decide(
                id, verdict, outcome: [], in: engine.view(), limits: limits)
            #expect(step.batch.count <= 8_002)
            try engine.write(step.batch, sync: true)
            outcomes.append(step.outcome)
        }
        #expect(outcomes == [.undecided, .undecided, .undecided, .finished(committed)])
        guard case .decided(let read) = try Transaction(then: [.count(.all)]).decide(with: reader())
        else { throw DecodeError(expected: "a count", offset: 0) }
        #expect(read.results == [.counted(0)])
        #expect(try PartLock.all(in: engine.view(), tier: .disk) == [])
    }

    @Test(arguments: [(200, false), (201, true)])
    func aPlanCrossesALimitedNumberOfBorders(rangeCount: Int, isTooLarge: Bool) {
        let counts = [Transaction.Operation](repeating: .count(.all), count: rangeCount)
        let transaction = Transaction(then: counts + [.delete(Key([0]), returnPrevious: false)])
        let borders = (1...100).map { Key([$0]) }
        let plan = CommitPlan(transaction, limits: CommitLimits(), borders: borders)
        #expect(plan?.isTooLarge == isTooLarge)
    }
}
