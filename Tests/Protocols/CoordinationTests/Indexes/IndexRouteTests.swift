// The forms of queries that an index serves, the choice among several, and replaced entries.
import Base
import QueryEngine
import QuerySyntax
import Storage
import Testing
import Transactions

struct IndexRouteTests {
    private static let count = 6_000

    /// `n` is unique and unrelated to the key, and missing in some rows. `t` has a hundred values,
    /// `a` two, and few rows have `x`.
    private static func table(_ indexes: String..., splitAt border: Int? = nil) throws
        -> IndexedTable
    {
        var table = try IndexedTable(indexes)
        if let border { table.prepareSplit(at: IndexedTable.key(border)) }
        for row in 0..<count {
            let n = row % 9 == 0 ? "" : #""n":\#(row * 1_999 % count),"#
            let x = row % 1_000 == 1 ? #""x":1,"# : ""
            table.write(row, #"{\#(n)\#(x)"a":\#(row % 2),"t":"\#(row % 100)"}"#)
        }
        if let border { table.split(at: IndexedTable.key(border)) }
        return table
    }

    /// The first run may have to earn its credit.
    private func work(_ terms: String, limit: Int? = nil, in table: inout IndexedTable) throws
        -> Int
    {
        let scan = try table.answer(terms, limit: limit, index: "none")
        let answers = try (0..<2).map { _ in try table.answer(terms, limit: limit) }
        #expect(answers.allSatisfy { $0.rows == scan.rows && $0.failure == nil }, "\(terms)")
        #expect(answers.allSatisfy { $0.work <= 2 * scan.work }, "\(terms)")
        return answers[1].work
    }

    @Test func anIndexServesMoreThanItsOwnForm() throws {
        var table = try Self.table("n", "a,n", "t,-n", "x")
        let cases: [(terms: String, limit: Int?)] = [
            ("order_by=n.desc", 20), ("order_by=n,t", 20), ("order_by=n.desc,t.desc", 20),
            ("order_by=t.desc,n", 5),
            ("t.eq.7 order_by=n", 20), ("t.in.7,8,9 order_by=n.desc", 5),
            ("t.in.7,8,9 n.lt.500", nil), ("aggregates=max.n", nil), ("aggregates=min.n", nil),
            ("a.eq.1 aggregates=max.n", nil), ("t.in.1,2 aggregates=min.n", nil),
            ("a.eq.1 aggregates=max.a", nil), ("n.is_null aggregates=max.n", nil),
            ("x.not_null aggregates=count", nil), ("where_any=n.eq.7 where_any=x.eq.1", nil),
            ("where_any=t.eq.7 where_any=t.eq.8 order_by=n.desc", 5),
        ]
        for (terms, limit) in cases {
            #expect(try work(terms, limit: limit, in: &table) < 50, "\(terms)")
        }
    }

    @Test func aBackwardWalkEndsWithNullAndKeepsTiesAscending() throws {
        var table = try IndexedTable(["n"])
        for (row, n) in ["null", "2", "1", "2", "null", "1"].enumerated() {
            table.write(row, #"{"n":\#(n)}"#)
        }
        let answer = try table.answer("order_by=n.desc", limit: 1, pages: 6, index: "n")
        #expect(answer.rows.map { $0.dropFirst(16).prefix(1) } == ["1", "3", "2", "5", "0", "4"])
    }

    @Test func aWalkSeeksWithinTheFewValuesOfAColumnWithoutCondition() throws {
        var table = try Self.table("a,n")
        #expect(try work("n.eq.7 aggregates=count", in: &table) < 20)
        table = try Self.table("n,a")
        let scan = try table.answer("a.eq.1 aggregates=count", index: "none").work
        #expect(try work("a.eq.1 aggregates=count", in: &table) < scan + 150)
    }

    @Test func theEntriesDecideBetweenIndexes() throws {
        var table = try Self.table("a", "n", "t")
        #expect(try table.answer("a.eq.1 n.eq.1999").index == "n")
        #expect(try work("a.eq.1 n.eq.1999", in: &table) < 20)
        #expect(try work("a.eq.1 n.lt.40 aggregates=count", in: &table) < 70)
        #expect(try work("t.eq.7 order_by=n", limit: 5, in: &table) < 150)
        #expect(try work("a.eq.1 order_by=n", limit: 5, in: &table) < 100)
    }

    @Test func theOnlyStepWritesThePageUnlessItHasToMergeRows() throws {
        var table = try Self.table("n")
        var query = try IndexedTable.query("order_by=n invalid=null", index: "n")
        (query.scope.origin, query.scope.isOnlyStep) = (IndexedTable.keys, true)
        func writtenRows() throws -> Int? {
            let indexed = try table.answer("order_by=n invalid=null", limit: 5, pages: 3)
            let scanned = try table.answer(
                "order_by=n invalid=null", limit: 15, index: QueryText.noIndex)
            #expect(indexed.rows == scanned.rows && scanned.rows.count == 15)
            return try table.step(query, limit: 5)?.page.rowCount
        }
        #expect(try writtenRows() == 5)
        table.limits.bytesPerPage = 100
        #expect(try writtenRows() == 0)
        table.limits = RuleLimits()
        table.write(5, #"{"n":"odd"}"#)
        #expect(try writtenRows() == 0)
    }

    @Test func eachRegionReadsOnlyItsShareOfAPage() throws {
        var table = try Self.table("n", splitAt: Self.count / 2)
        var query = try IndexedTable.query("order_by=n")
        (query.scope.origin, query.scope.rowsAtFirst) = (IndexedTable.keys, 3)
        table.sections.all.removeLast()
        let lower = KeyRange(start: IndexedTable.keys.start, end: IndexedTable.key(Self.count / 2))
        // Without known rows, the credit would not cover a second step.
        let first = try table.step(query, limit: 50, over: lower)
        #expect(first?.sortedRows.count == 50 && first?.looksUntilCut == nil)
        let second = try table.step(query, limit: 50, over: lower)
        #expect(second?.sortedRows[...] == first?.sortedRows.prefix(3))
        #expect(second?.looksUntilCut != nil)
    }

    @Test(arguments: [("a,n", "a.eq.0 order_by=n"), ("a", "a.eq.0")])
    func aRepeatedPollSkipsTheFinishedJobs(index: String, terms: String) throws {
        var table = try IndexedTable([index])
        for job in 0..<3_000 { table.write(job, #"{"a":0,"n":\#(job)}"#) }
        let early = table.version
        for job in 0..<2_990 { table.write(job, #"{"a":1}"#) }
        for _ in 0..<20 { _ = try table.answer(terms, limit: 2) }
        #expect(try work(terms, limit: 2, in: &table) < 30)
        // A late job lands within the run, and an earlier version has all jobs.
        table.write(1_500, #"{"a":0,"n":1500}"#)
        #expect(try work(terms, limit: 2, in: &table) < 100)
        table.version = early
        #expect(try table.answer(terms, limit: 2).rows.first?.contains("r/100000") == true)
    }

    @Test(arguments: [("a,n", "a.eq.0 order_by=n"), ("a", "a.eq.0")])
    func anEntryAboveTheVersionEndsARun(index: String, terms: String) throws {
        var table = try IndexedTable([index])
        for job in 0..<200 { table.write(job, #"{"a":0,"n":\#(job)}"#) }
        for job in 0..<200 { table.write(job, #"{"a":1}"#) }
        table.write(100, #"{"a":0,"n":100}"#)
        table.version -= 1
        for _ in 0..<3 { #expect(try table.answer(terms, limit: 2, index: index).rows.isEmpty) }
        table.version += 1
        #expect(try table.answer(terms, limit: 2, index: index).rows.count == 1)
    }

    @Test func aNewOddRowEndsTheMarkOfItsSection() throws {
        var table = try Self.table("n")
        #expect(try work("n.eq.1999", in: &table) == 6)
        table.write(5, "[]")
        #expect(try table.answer("n.eq.1999").failure != nil)
    }

    @Test func onlyTheSectionsOfTheViewCount() throws {
        var table = try Self.table("n")
        table.known = KnownSections(table.sections)
        table.sections.all[0].remove()
        table.write(5, #"{"n":-1}"#)
        #expect(try table.answer("n.eq.-1").rows.count == 1)
    }
}
