// Queries pass replaced entries once, in every form of a walk, and never skip a current one.
import Base
import QueryEngine
import Testing
import Transactions

struct ReplacedEntriesTests {
    private static let count = 1_500

    /// Each device reports in each turn, in an order that is unrelated to its key. Three fall
    /// silent early. `a` and `tags` change in the last turn, except in the first ten reports.
    private static func devices(_ index: String, turns: Int = 6, sign: Int = 1) throws
        -> IndexedTable
    {
        var table = try IndexedTable([index])
        for turn in 0..<turns {
            for place in 0..<count where turn < 2 || place % 500 != 250 {
                let (n, a) = (
                    sign * (turn * count + place), turn == turns - 1 && place >= 10 ? 1 : 0
                )
                table.write(
                    place * 611 % count, #"{"n":\#(n),"a":\#(a),"t":"x","tags":["t\#(a)"]}"#)
            }
        }
        return table
    }

    /// Repeats a query until it costs under a sixth of a scan, and returns how many have cost more.
    private func slowRuns(
        _ terms: String, limit: Int?, index: String? = nil, in table: inout IndexedTable
    ) throws -> Int {
        let scan = try table.answer(terms, limit: limit, index: "none")
        let whole = try table.answer("aggregates=count", index: "none").work
        for run in 0..<26 {
            let answer = try table.answer(terms, limit: limit, index: index)
            #expect(answer.failure == nil && answer.rows == scan.rows, "\(terms)")
            #expect(index != nil || answer.work <= 2 * scan.work, "\(terms)")
            if answer.work < whole / 6 { return run }
        }
        return .max
    }

    private static let forms: [(index: String, sign: Int, terms: String, limit: Int?)] = [
        ("n", 1, "order_by=n", 5), ("n", 1, "aggregates=min.n", nil),
        ("-n", 1, "order_by=n", 5), ("n", -1, "order_by=n.desc", 5),
        ("n", -1, "aggregates=max.n", nil), ("t,n", 1, "t.eq.x order_by=n", 5),
        ("n", 1, "t.eq.x order_by=n", 5), ("n", 1, "n.lt.7505", nil),
        ("n", 1, "n.lt.7505 aggregates=count", nil), ("n", 1, "n.lt.7505 order_by=t", 5),
        ("n", 1, "where_any=n.lt.7505 where_any=n.gt.9000", nil),
        ("a", 1, "a.eq.0 t.eq.x", nil), ("a", 1, "a.in.0,2 aggregates=count", nil),
        ("tags", 1, "tags.contains.t0", nil),
    ]

    @Test(arguments: forms.indices) func aRepeatedQuerySkipsThem(form: Int) throws {
        let (index, sign, terms, limit) = Self.forms[form]
        var table = try Self.devices(index, sign: sign)
        #expect(try slowRuns(terms, limit: limit, in: &table) <= 8, "\(index) \(terms)")
    }

    @Test(arguments: [("n", "n.lt.7505"), ("-n", "order_by=n"), ("a", "a.in.0,2")])
    func aNamedIndexSkipsThemToo(index: String, terms: String) throws {
        var table = try Self.devices(index)
        #expect(try slowRuns(terms, limit: 5, index: index, in: &table) <= 8)
    }

    /// Short runs beside the ten current entries remain, so it does not become as cheap as others.
    @Test func aPageInDescendingKeysSkipsTheLongRuns() throws {
        var table = try Self.devices("a")
        let terms = "a.eq.0 order_by=_key.desc"
        let scan = try table.answer(terms, limit: 10, index: "none")
        let answers = try (0..<6).map { _ in try table.answer(terms, limit: 10) }
        #expect(answers.allSatisfy { $0.rows == scan.rows && $0.work <= 2 * scan.work })
        #expect(answers[5].work < scan.work / 2)
    }

    /// No step has seen most rows, so each entry takes a point read.
    @Test(arguments: ["order_by=n", "n.lt.7505 aggregates=count"])
    func everyStepOfALargeTableAdvancesTheRun(terms: String) throws {
        var table = try Self.devices("n")
        table.limits.versionsPerQueryStep = 600
        let limit = terms.hasPrefix("order") ? 5 : nil
        #expect(try slowRuns(terms, limit: limit, in: &table) <= 25)
    }

    @Test(arguments: ["n", "-n"]) func aRunHidesNoLaterAndNoEarlierRow(index: String) throws {
        var table = try Self.devices(index, turns: 3)
        let early = table.version / 2
        func expectRowsOfScan() throws {
            for terms in ["order_by=n", "n.lt.3005"] {
                let scan = try table.answer(terms, limit: 20, index: "none")
                for named in [nil, index, nil] {
                    #expect(try table.answer(terms, limit: 20, index: named).rows == scan.rows)
                }
            }
        }
        // The queries first run below the version of these reports, whose clocks are late.
        table.write(7, #"{"n":700}"#)
        for _ in 0..<20 { table.write(8, #"{"n":900}"#) }
        table.version -= 21
        try expectRowsOfScan()
        table.version += 21
        try expectRowsOfScan()
        table.write(9, #"{"n":2000}"#)
        try expectRowsOfScan()
        table.version = early
        try expectRowsOfScan()
    }

    /// Bursts of reports, some late and some repeated, between queries at recent versions.
    @Test(arguments: 0..<4 as Range<UInt64>) func randomHistoriesKeepTheirRows(seed: UInt64) throws
    {
        var random = SeededGenerator(seed: seed)
        var table = try IndexedTable([seed.isMultiple(of: 2) ? "n" : "-n", "a"])
        let all = [
            "order_by=n", "order_by=n.desc", "n.lt.", "a.in.0,2", "a.eq.0 n.ge.0",
            "a.eq.0 order_by=_key.desc",
        ]
        var clock = 0
        for _ in 0..<25 {
            for _ in 0..<150 {
                clock += 1
                let row = random.chance(1, in: 4) ? Int.random(in: 0..<300, using: &random) : clock
                let n = random.chance(1, in: 60) ? Int.random(in: 0...clock, using: &random) : clock
                let value = #"{"n":\#(n),"a":\#(clock < 600 || n < clock ? 0 : 1)}"#
                for _ in 0..<(random.chance(1, in: 80) ? 20 : 1) {
                    table.write(row % 300, random.chance(1, in: 30) ? nil : value)
                }
            }
            let newest = table.version
            for form in all {
                table.version = newest - UInt64.random(in: 0..<100, using: &random)
                let terms = form + (form.hasSuffix(".") ? "\(clock - 280)" : "")
                let scan = try table.answer(terms, limit: 8, pages: 2, index: "none")
                #expect(try table.answer(terms, limit: 8, pages: 2).rows == scan.rows, "\(terms)")
            }
            table.version = newest
        }
    }
}
