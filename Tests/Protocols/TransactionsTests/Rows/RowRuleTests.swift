// Comparisons of ranges and writes by a condition, with and without an index. W1 to W9 are the
// histories of docs/dev/conditions.md.
import Base
import JSONPatches
import QueryEngine
import QuerySyntax
import Storage
import Testing
import Transactions

@Suite struct RowRuleTests {
    private let region = IndexedRows()

    private func key(_ number: Int) -> Key { Key(utf8: "k\(1_000 + number)") }

    private func fill(_ texts: [String], indexed: Bool = false, for seconds: UInt64? = nil) throws {
        if indexed {
            try region.declare()
            try region.step()
        }
        try region.commit(
            texts.enumerated().map {
                .put(key($0), IndexedRows.value($1), timeToLive: seconds, returnPrevious: false)
            })
    }

    private func rows(_ condition: String) throws -> MatchingRows {
        var text = QueryText()
        try text.add(columns: Bytes("a:text".utf8))
        try text.add(condition: Bytes(condition.utf8))
        text.selection = []
        return MatchingRows(in: KeyRange(prefix: Key(utf8: "k")), matching: try Query(text))
    }

    private func merge(_ condition: String, to text: String, limit: Int? = nil) throws
        -> RowsWrite
    {
        RowsWrite(
            try rows(condition), patch: try Patch(.merge, IndexedRows.value(text)), limit: limit)
    }

    private func commit(_ write: RowsWrite) throws -> ChangedRows {
        guard case .rowsChanged(let changed) = try region.commit([.changeRows(write)]).results[0]
        else { throw StorageError.failed("the result of another operation") }
        return changed
    }

    /// Follows `rest` to the end, and returns the count of each request.
    private func counts(of write: RowsWrite) throws -> [Int] {
        var (write, counts) = (write, [Int]())
        for _ in 0..<1_000 {
            let changed = try commit(write)
            counts.append(changed.count)
            guard let rest = changed.page.rest else { break }
            write.rows = MatchingRows(in: rest, matching: write.rows.query)
        }
        return counts
    }

    private func ruling(comparing condition: String) throws -> TransactionRuling {
        try Transaction(comparisons: [.init(absenceOf: rows(condition))], then: [])
            .decide(with: region.reader())
    }

    private func holds(_ condition: String) throws -> Bool? {
        guard case .decided(let decision) = try ruling(comparing: condition) else { return nil }
        return decision.mismatch == nil
    }

    /// The units of work that a read or a decision takes.
    private func looks(of work: Transaction, at version: Timestamp = .newest) throws -> Int {
        var count = 0
        let reader = VersionReader(
            region.engine.view(), at: version, wall: WallTime(milliseconds: 0), tier: .disk,
            records: region.records
        ) {
            count += 1
            return true
        }
        _ = try work.decide(with: reader)
        return count
    }

    @Test func w1TwoBookingsOfOneRoomConflict() throws {
        let accesses = try [1, 2].map { number in
            let booking = Transaction(
                comparisons: [.init(absenceOf: try rows("a.eq.x"))],
                then: [.put(key(number), [], timeToLive: nil, returnPrevious: false)])
            #expect(booking.needsUpgrade && !booking.suitsGroup)
            return KeyAccess(KeySet(booking.footprint), of: booking)
        }
        #expect(accesses[0].conflicts(with: accesses[1]))
    }

    @Test(arguments: [false, true]) func w2AComparisonReadsToTheEnd(indexed: Bool) throws {
        try fill(Array(repeating: "old", count: 99) + ["new"], indexed: indexed)
        region.limits.versionsPerQueryStep = 8
        #expect(try holds("a.eq.new") == false)
        #expect(try holds("a.eq.none") == true)
    }

    @Test func w2TooManyRowsAreNoAnswer() throws {
        try fill(Array(repeating: "old", count: 100))
        region.limits.rowsPerConditions = 100
        #expect(try holds("a.eq.new") == true)
        region.limits.rowsPerConditions = 99
        #expect(try ruling(comparing: "a.eq.new") == .failed(.tooManyRows))
        #expect(try counts(of: merge("a.eq.old", to: "new", limit: 1_000)) == [100])
    }

    @Test(arguments: [false, true]) func w4ARowThatMovesForwardsIsChangedOnce(indexed: Bool) throws
    {
        try fill((0..<30).map { "b\($0 % 7)" }, indexed: indexed)
        #expect(try counts(of: merge("a.ge.b", to: "c")) == [30])
        #expect(try counts(of: merge("a.ge.b", to: "d", limit: 12)) == [12, 12, 6])
    }

    @Test func w5AWriteWithALimitEndsWithItsRegion() throws {
        try fill(Array(repeating: "new", count: 6))
        var write = try merge("a.eq.new", to: "taken", limit: 5)
        #expect(Transaction(then: [.changeRows(write)]).rangeBeyondRegion == write.rows.range)
        write.rows.range.end = key(2)
        let changed = try commit(write)
        #expect(changed.count == 2)
        #expect(changed.page.rest == KeyRange(start: key(2), end: Key(utf8: "l")))
    }

    @Test func w6ADecisionEndsWithTheFirstExpiryOfItsRows() throws {
        try fill(["new"], for: 5)
        let expiry = WallTime(milliseconds: 5_000)
        guard case .decided(let compared) = try ruling(comparing: "a.eq.new") else {
            throw StorageError.failed("the comparison has no result")
        }
        let merged = try region.commit([.changeRows(merge("a.eq.new", to: "taken")), .get(key(0))])
        #expect(compared.validUntil == expiry && merged.validUntil == expiry)
        let kept = VersionedValue(
            value: IndexedRows.value("taken"), version: .newest, expiresAt: expiry)
        #expect(merged.results[1] == .found(kept))
    }

    @Test func w6ARevisionTakesNoFurtherRow() throws {
        try fill(["new", "new"])
        try region.commit([.touch(key(0), timeToLive: 5)])
        let id = LockID(start: Timestamp(rawValue: 9), part: 0, anchor: Key(utf8: "k"))
        let work = Transaction(then: [.changeRows(try merge("a.eq.new", to: "taken", limit: 1))])
        var prewrite = Prewrite(id: id, primary: id, work: work, canWait: true)
        var counts: [Int] = []
        for version in [Timestamp.newest, Timestamp(WallTime(milliseconds: 6_000))] {
            prewrite.revisedAt = version == .newest ? nil : version
            let wall = prewrite.revisedAt?.wall ?? WallTime(milliseconds: 0)
            let reader = VersionReader(region.engine.view(), at: version, wall: wall, tier: .disk)
            guard case .stepped(let step) = try prewrite.decide(with: reader),
                case .prepared(let part) = step.outcome,
                case .rowsChanged(let changed)? = part.outcome.results.first
            else { throw StorageError.failed("the part is not prepared") }
            try region.apply(step.batch)
            counts.append(changed.count)
            #expect(changed.page.rest?.contains(key(1)) == true)
        }
        #expect(counts == [1, 0])
    }

    @Test func aWriteWithALimitEndsBeforeEachOtherLimit() throws {
        try fill(Array(repeating: "a", count: 40), indexed: true)
        var write = try merge("a.eq.a", to: "b", limit: 100)
        write.entryBytes = 500
        let returned = try counts(of: write)
        region.limits.indexEntryBytesPerPart = 1_000
        let indexed = try counts(of: merge("a.eq.b", to: "c", limit: 100))
        region.limits.bytesPerPage = 200
        let stored = try counts(of: merge("a.eq.c", to: "d", limit: 100))
        for counts in [returned, indexed, stored] {
            #expect(counts.count > 1 && counts.reduce(0, +) == 40)
        }
    }

    /// Other stores have counted deletions towards a limit, and so found no row or failed.
    @Test func deletedRowsCountTowardsNoLimit() throws {
        try fill(Array(repeating: "new", count: 100))
        try region.commit([.deleteRange(KeyRange(start: key(0), end: key(94)), dryRun: false)])
        region.limits.rowsPerConditions = 6
        #expect(try holds("a.eq.none") == true)
        #expect(try counts(of: merge("a.eq.new", to: "taken", limit: 3)) == [3, 3])
    }

    @Test func expiriesAndIndexEntriesCountAsRecords() throws {
        try fill(Array(repeating: "a", count: 10), indexed: true, for: 5)
        region.limits.recordsPerRowsWrite = 29
        let whole = Transaction(then: [.changeRows(try merge("a.eq.a", to: "b"))])
        #expect(try whole.decide(with: region.reader()) == .failed(.tooManyRows))
        #expect(try counts(of: merge("a.eq.a", to: "b", limit: 10)) == [5, 5])
    }

    @Test func writesOfRangesShareOneLimit() throws {
        try fill(Array(repeating: "a", count: 10))
        region.limits.keysPerRangeDelete = 9
        let whole = Transaction(then: [.changeRows(RowsWrite(try rows("a.eq.a")))])
        #expect(try whole.decide(with: region.reader()) == .failed(.tooManyRows))
    }

    @Test func takenJobsCostNeitherWorkersNorQueries() throws {
        try fill(Array(repeating: "new", count: 2_000), indexed: true)
        let take = try merge("a.eq.new", to: "taken", limit: 1)
        for _ in 0..<1_000 { #expect(try commit(take).count == 1) }
        let own = try looks(of: Transaction(then: [.changeRows(take)]))
        #expect(own < 10)
        let query = try #require(take.rows.query)
        let step = QueryStep(.evaluate(query, .elements, limit: 1), over: take.rows.range)
        let (read, version) = (Transaction(then: [.query(step)]), Timestamp(rawValue: 2_000))
        let costs = try (0..<4).map { _ in try looks(of: read, at: version) }
        #expect(costs[3] < 10, "\(costs)")
    }
}
