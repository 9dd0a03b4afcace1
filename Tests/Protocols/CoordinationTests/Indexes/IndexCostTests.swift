// Which index a step chooses, and what that costs compared with a scan.
import Base
import QueryEngine
import QuerySyntax
import Storage
import Testing
import Transactions

struct IndexCostTests {
    /// `n` is unique and unrelated to the key, `t` has a hundred values, and `a` two.
    private static func table(_ indexes: String..., count: Int = 4_000) throws -> IndexedTable {
        var table = try IndexedTable(indexes)
        for row in 0..<count {
            table.write(row, #"{"a":\#(row % 2),"n":\#(row * 1_999 % count),"t":"\#(row % 100)"}"#)
        }
        return table
    }

    private func expectBound(_ terms: String, limit: Int? = nil, in table: inout IndexedTable)
        throws
    {
        // The first scan finds the runs of deleted keys, which make later ones cheap.
        _ = try table.answer(terms, limit: limit, index: "none")
        let scan = try table.answer(terms, limit: limit, index: "none")
        // The second query has the credit of the first.
        for _ in 0..<2 {
            let chosen = try table.answer(terms, limit: limit)
            #expect(chosen.failure == nil && chosen.rows == scan.rows, "\(terms)")
            #expect(chosen.work <= 2 * scan.work, "\(terms) \(limit ?? 0)")
        }
    }

    @Test func aFittingIndexReadsOnlyTheRowsOfTheResult() throws {
        var table = try Self.table("n", "t", "t,-n")
        let cases: [(terms: String, limit: Int?, index: String?, rows: Int)] = [
            ("n.eq.7", nil, "n", 1), ("n.gt.0.5 n.le.9.5", nil, "n", 9),
            ("n.in.1,3000", nil, "n", 2), ("t.eq.7 aggregates=count", nil, "t", 40),
            ("t.eq.7 order_by=n.desc", 20, "t,-n", 20), ("t.eq.7 n.lt.0", nil, "t,-n", 0),
            ("t.eq.7 order_by=_key.desc", 5, "t", 5), ("order_by=n", 50, "n", 50),
            ("order_by=_key", 50, nil, 50), ("order_by=_key.desc", 50, nil, 50),
            ("_key.in.r/100001,r/103000", nil, nil, 2),
        ]
        for (terms, limit, index, rows) in cases {
            let answer = try table.answer(terms, limit: limit)
            #expect(answer.index == index && answer.scannedCount == rows, "\(terms)")
            #expect(answer.work <= 2 * rows + 30, "\(terms)")
        }
        #expect(try table.answer("t.eq.7 order_by=n.desc", limit: 10, pages: 3).scannedCount == 30)
    }

    @Test(arguments: ["a", "a,n"], [nil, #"{"a":1}"#])
    func aQueueCostsAtMostTwoScans(index: String, finished: String?) throws {
        var table = try IndexedTable([index])
        for job in 0..<6_100 {
            table.write(job, #"{"a":0,"n":\#(job)}"#)
            if job < 6_000 { table.write(job, finished) }
        }
        try expectBound("a.eq.0 aggregates=count", in: &table)
        for order in ["", "order_by=n", "order_by=_key", "order_by=_key.desc"] {
            try expectBound("a.eq.0 " + order, limit: 10, in: &table)
        }
    }

    @Test(arguments: [1, 50]) func countersCostAtMostTwoScans(count: Int) throws {
        var table = try Self.table("-n", "t", count: 500)
        for turn in 0..<6_000 {
            table.write(turn % count, #"{"n":\#(turn),"t":"\#(turn % count)"}"#)
        }
        try expectBound("order_by=n.desc", limit: 60, in: &table)
        try expectBound("n.gt.600 aggregates=count", in: &table)
        // The versions of a row whose cells stay the same take one seek.
        let lookup = try table.answer("t.eq.0", index: "t")
        #expect(lookup.index == "t" && lookup.scannedCount == 5 && lookup.work <= 20)
    }

    @Test func aLookupAndALaterSortedPagePassNoOtherRows() throws {
        var table = try Self.table("n")
        #expect(try table.answer("n.eq.7").work == 7)
        #expect(try table.answer("n.eq.8").work == 6)
        #expect((table.stepCount, table.inlineCount) == (2, 2))
        _ = try table.answer("order_by=n", limit: 100)
        #expect(try table.answer("order_by=n", limit: 50).work == 58)
        _ = try table.answer("n.lt.40")
        #expect(try table.answer("n.lt.40").work <= 60)
        #expect(table.pauseCount == 0)
    }

    @Test(arguments: [3, 20, 100, 300]) func aSmallTableUsesItsIndex(count: Int) throws {
        var table = try Self.table("a", "n", count: count)
        for limit in [1, 10, 100] {
            for (terms, index) in [("order_by=n", "n"), ("a.eq.1", "a"), ("n.lt.9", "n")] {
                let answer = try table.answer(terms, limit: limit)
                #expect(answer.index == index, "\(terms) \(limit)")
                #expect(answer.scannedCount == answer.rows.count, "\(terms) \(limit)")
                try expectBound(terms, limit: limit, in: &table)
            }
        }
    }

    @Test(arguments: [false, true]) func creditLeavesWithTheRows(isRemoved: Bool) throws {
        var table = try Self.table("n", count: 2_000)
        try expectBound("order_by=n", limit: 100, in: &table)
        var cleanup = WriteBatch()
        for row in 0..<1_950 {
            let version = Timestamp(rawValue: UInt64(row + 1))
            cleanup.delete(.raw, VersionedSpace.key(IndexedTable.key(row), at: version))
            if !isRemoved { table.write(row, nil) }
        }
        if isRemoved { try table.engine.write(cleanup, sync: false) }
        try expectBound("order_by=n", limit: 100, in: &table)
    }

    @Test(arguments: [0, 15, 70, 300, 1_100, 2_500])
    func aBadIndexCostsAtMostTwoScans(count: Int) throws {
        var table = try Self.table("a", "n", count: count)
        for limit in [1, 5, 200, 1_000] {
            for terms in ["n.ge.0", "a.eq.1", "t.eq.7 order_by=n", "order_by=n"] {
                try expectBound(terms, limit: limit, in: &table)
            }
        }
        for terms in ["a.eq.1", "n.lt.250", "n.lt.500", "n.lt.1500", "n.ge.0"] {
            try expectBound(terms + " aggregates=count", in: &table)
        }
    }

    @Test func aRankingHandsItsGroupsOverInSteps() throws {
        var table = try Self.table(count: Limits.groupsPerQuery + 2)
        var text = try IndexedTable.query("aggregates=count order_by=count").text
        text.groupColumns = [Bytes("_key".utf8)]
        let step = try table.step(try Query(text), limit: 10)
        #expect(step?.groups.count == Limits.groupsPerQuery + 1)
        #expect(step?.next == IndexedTable.key(Limits.groupsPerQuery + 1))
    }

    @Test func anOddRowFailsTheQueryUntilItIsReplaced() throws {
        var table = try Self.table("n", count: 50)
        table.write(30, #"{"n":"x"}"#)
        let mismatch = QueryFailure.mismatch(IndexedTable.key(30), column: 1, shown: [34, 120, 34])
        #expect(try table.answer("n.eq.7").failure == mismatch)
        #expect(try table.answer("order_by=n", limit: 1).failure == mismatch)
        table.write(30, "{}")
        #expect(try table.answer("n.is_null").rows.count == 1)
    }

    @Test func aPartOfThePrefixNeedsAllColumnsFixed() throws {
        var table = try Self.table("t", count: 1_000)
        let part = KeyRange(start: IndexedTable.key(200), end: IndexedTable.key(400))
        #expect(try table.answer("t.eq.7", over: part).scannedCount == 2)
        for (terms, keys) in [("t.gt.98", part), ("t.eq.7", .all), ("t.ne.7", IndexedTable.keys)] {
            #expect(try table.answer(terms, over: keys).index == nil)
            #expect(try table.answer(terms, index: "t", over: keys).failure != nil)
        }
    }

    @Test func anIncompleteSectionIsScannedAndLosesAPosition() throws {
        var table = try Self.table("n", count: 100)
        table.limits.versionsPerQueryStep = 70
        var query = try IndexedTable.query("n.ge.0 aggregates=count", index: "n")
        query.scope.origin = IndexedTable.keys
        query.scope.position = try table.step(query)?.position
        #expect(try table.step(query)?.scannedCount == 30)
        table.sections.all[0].backlog = .least
        #expect(try table.step(query)?.isPositionLost == true)
        #expect(try table.answer("n.eq.7", index: "n").scannedCount == 100)
    }

    @Test func aLongStepContinuesWhereTheShortReadHasPaused() throws {
        var table = try Self.table("a", "n", count: 5_000)
        let listed = (0..<500).map { "r/\(100_000 + 10 * $0)" }.joined(separator: ",")
        let all = ["a.eq.1 order_by=t", "t.eq.7 order_by=n", "n.ge.0 t.eq.7", "_key.in." + listed]
        for (terms, index) in zip(all, ["a", "n", "n", nil]) {
            let limit = index == nil ? nil : 50
            let (scan, before) = (
                try table.answer(terms, limit: limit, index: "none"), table.pauseCount
            )
            #expect(try table.answer(terms, limit: limit, index: index).rows == scan.rows)
            #expect(table.pauseCount == before + 1, "\(terms.prefix(20))")
            try expectBound(terms, limit: limit, in: &table)
        }
    }

    @Test func onlyAToZAreLowered() throws {
        var table = try IndexedTable(["l"])
        table.write(0, #"{"l":"@\u0041Z[É"}"#)
        for terms in ["l.eq.@aZ[É", "l.prefix.@A", "l.contains.Z["] {
            #expect(try table.answer(terms).rows.first?.hasSuffix(#""l":"@az[É"}"#) == true)
        }
        #expect(try table.answer("l.eq.@az[é").rows.isEmpty)
    }
}
