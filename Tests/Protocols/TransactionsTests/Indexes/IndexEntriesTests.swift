// An entry lives exactly as long as its version, whichever rule writes or removes that.
import Base
import QueryEngine
import Storage
import Testing
import Transactions

@Suite struct IndexEntriesTests {
    private let rows = IndexedRows()

    private func put(_ key: String, _ text: String, for seconds: UInt64? = nil)
        -> Transaction.Operation
    {
        .put(Key(utf8: key), IndexedRows.value(text), timeToLive: seconds, returnPrevious: false)
    }

    @Test func entriesComeAndGoWithTheirVersions() throws {
        try rows.declare()
        try rows.commit([put("k1", "w"), put("k1", "x"), put("k2", "y"), put("other", "z")])
        try rows.commit([
            .touch(Key(utf8: "k1"), timeToLive: 5),
            .increment(Key(utf8: "k3"), delta: 1, timeToLive: nil),
        ])
        try rows.commit([.deleteRange(KeyRange(start: Key(utf8: "k2")), dryRun: false)])
        #expect(try rows.entries() == ["odd k3 2", "x k1 2", "x k1 1", "y k2 1"])
        var batch = WriteBatch()
        let search = GarbageSearch(safePoint: Timestamp(rawValue: 3))
        for key in try search.step(from: .start, over: rows.engine.view()).keys {
            batch.delete(.raw, key)
        }
        try rows.apply(batch)
        #expect(try rows.entries() == ["x k1 2"])
    }

    @Test func aCleanupThatLagsDeletesMoreEntriesInAStep() throws {
        try rows.declare()
        let puts = (0..<400).map { put("k\($0)", String(repeating: "x", count: 900)) }
        for _ in 0..<2 { try rows.commit(puts) }
        for growth in [1, 16] {
            var scope = GarbageSearch.Scope()
            scope.byteLimit *= growth
            let search = GarbageSearch(safePoint: Timestamp(rawValue: 2), scope: scope)
            let finding = try search.step(from: .start, over: rows.engine.view())
            #expect((finding.versionCount == puts.count) == (growth > 1))
        }
    }

    @Test func writesThatAreEncodedInAdvanceKeepTheirEntries() throws {
        try rows.declare()
        let numbers = 1_000...1_000 + Limits.keysPerPart
        try rows.commit(numbers.map { put("k\($0)", "x", for: $0 < 1_010 ? 5 : nil) })
        #expect(try rows.entries() == numbers.map { "x k\($0) 1" })
    }

    @Test func anEventLoopParsesNoLargeValue() throws {
        try rows.declare()
        let large = String(repeating: "x", count: Limits.indexedBytesInline)
        for key in ["k", "other"] {
            let ruling = try Transaction(then: [put(key, large)]).decide(with: rows.reader(.cached))
            #expect((ruling == .notCached) == (key == "k"))
        }
    }

    @Test(arguments: [true, false], [true, false])
    func aFinishReplacesTheEntriesOfIntents(commits: Bool, isKept: Bool) throws {
        try rows.declare(isUnique: true)
        let id = LockID(start: Timestamp(rawValue: 1), part: 0, anchor: Key(utf8: "k"))
        let work = Transaction(then: [put("k", String(repeating: "x", count: 500))])
        let ruling = try Prewrite(id: id, primary: id, work: work, canWait: true)
            .decide(with: rows.reader())
        guard case .stepped(let locked) = ruling else { throw StorageError.failed("\(ruling)") }
        try rows.apply(locked.batch)
        #expect(try rows.entries().map { $0.suffix(8) } == ["k intent"])
        let verdict = commits ? Verdict.committed(Timestamp(rawValue: 2)) : .rolledBack
        let (kept, records) = (try #require(locked.intents), rows.records)
        let finish =
            try isKept
            ? FinishRule.decide(id, verdict, outcome: [], from: kept, records: records)
            : FinishRule.decide(id, verdict, outcome: [], in: rows.engine.view(), records: records)
        try rows.apply(finish.batch)
        #expect(finish.batch.byteCount <= locked.reservedBytes)
        #expect(try rows.entries().map { $0.suffix(3) } == (commits ? ["k 2"] : []))
    }

    @Test(arguments: [true, false])
    func anUndoAndARestoreStopBeforeTheLimit(hasBlock: Bool) throws {
        let keys = ["k1", "k2", "k3", "k4"]
        try rows.commit(keys.map { put($0, "x") })
        try rows.commit([.deleteRange(.all, dryRun: false), put("k2", "y"), put("k4", "y")])
        try rows.declare()
        rows.limits.indexEntryBytesPerPart = 60
        let two = Transaction(then: [put("k1", "x"), put("k2", "x")])
        #expect(try two.decide(with: rows.reader()) == .failed(.entriesTooLarge))
        var block = RestoreBlock()
        for key in keys {
            Bytes(key.utf8).withUnsafeBytes { key in
                IndexedRows.value("x").withUnsafeBytes {
                    block.append(key: key, value: $0, expiresAt: nil)
                }
            }
        }
        var rest: KeyRange? = .all
        for _ in keys {
            var undo = Transaction.Undo(range: try #require(rest))
            if hasBlock { undo.source = RestoreSource(block, attempt: .zero) }
            if case .undone(let done) = try rows.commit([.undo(undo)]).results[0] {
                rest = done.rest
            }
        }
        #expect(rest == nil)
        #expect(try rows.entries() == ["x k1 3", "x k2 4", "x k3 5", "x k4 6"])
    }

    @Test func aBuildIndexesOldVersionsAndIsNotOutrun() throws {
        try rows.commit([put("k1", "x"), put("k2", "x"), put("other", "x")])
        try rows.commit([put("k1", "y"), .delete(Key(utf8: "k2"), returnPrevious: false)])
        try rows.declare()
        rows.limits.visitsPerSectionStep = 1
        for number in 3...6 {
            let before = rows.sections.all[0].builtPermille
            try rows.step()
            #expect(rows.sections.all[0].builtPermille > before)
            try rows.commit([put("k\(number)", "z")])
        }
        #expect(rows.sections.all[0].isComplete)
        let appended = (3...6).map { "z k\($0) \($0)" }
        #expect(try rows.entries() == ["x k1 1", "x k2 1", "y k1 2"] + appended)
    }

    @Test func aSweepTakesForeignEntriesAndARemovalAll() throws {
        try rows.declare()
        try rows.step()
        try rows.commit([put("k1", "y"), put("k2", "x"), put("k3", "z")])
        rows.limits.visitsPerSectionStep = 2
        rows.sections.all[0].shorten(to: Key(utf8: "k2"))
        let section = rows.sections.all[0]
        for _ in 0..<2 { try rows.step() }
        #expect(!rows.sections.all[0].hasWork)
        #expect(try rows.entries() == ["y k1 1"])
        rows.sections.all[0].remove()
        let isTaken = rows.sections.advance(by: try section.step(over: rows.engine.view()))
        #expect(!isTaken)
        try rows.step()
        #expect(rows.sections.isEmpty)
        #expect(try rows.entries(of: section).isEmpty)
    }

    @Test func theRecordsKeepTheirBytes() throws {
        try rows.declare()
        try rows.step()
        let (id, key): (Bytes, Bytes) = (
            [0, 0, 0, 0, 0, 0, 0, 9], [107, 0, 0, 0, 0, 0, 0, 0, 248]
        )
        let record: [Bytes] = [
            Bytes(repeating: 0, count: 10), [1, 1, 107, 1, 1, 108, 23], id,
            [1, 110, 1, 107, 0, 1, 1, 97, 4], Bytes("text".utf8), [0, 0], [0, 0, 0, 0, 0],
        ]
        #expect(rows.sections.encoded == Bytes(record.joined()))
        let entry: [Bytes] = [[105], key, id, [1, 120, 0, 0], key, id, [0, 4, 0]]
        let batch = IndexedRows.value("x").withUnsafeBytes {
            rows.sections.entries(of: Key(utf8: "k"), $0, at: Timestamp(rawValue: ~9))
        }
        #expect(batch.arena == Bytes(entry.joined()))
    }
}
