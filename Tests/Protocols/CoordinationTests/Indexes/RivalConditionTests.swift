// Several conditions on one index: the cost of a query does not depend on their order.
import Base
import QueryEngine
import Testing
import Transactions

struct RivalConditionTests {
    /// All rows have the tag `all`, half of them `h0` or `h1`, and five each of the rare ones.
    private static func table(_ index: String) throws -> IndexedTable {
        var table = try IndexedTable([index])
        for row in 0..<6_000 {
            let tags = #"["all","h\#(row % 2)","r\#(row % 1_200)"]"#
            table.write(row, #"{"a":\#(row % 2),"n":\#(row * 1_999 % 6_000),"tags":\#(tags)}"#)
        }
        return table
    }

    @Test(arguments: [("tags", ""), ("tags,-n", ""), ("a,tags", "a.eq.1 ")])
    func theRareElementServesWhereverItStands(index: String, fixed: String) throws {
        var table = try Self.table(index)
        let forms: [(terms: String, limit: Int?)] = [
            ("", nil), ("", 3), ("", 1_000), ("order_by=_key.desc", 3), ("aggregates=count", nil),
            ("order_by=n.desc", 3), ("order_by=n", 3), ("aggregates=max.n", nil),
        ]
        for (form, limit) in forms {
            let scan = try table.answer(
                fixed + "tags.contains.r7 " + form, limit: limit, index: "none")
            for tags in [
                ["all", "r7"], ["r7", "all"], ["all", "h1", "r7"], ["h1", "r7", "all"],
            ] {
                let terms = fixed + tags.map { "tags.contains.\($0) " }.joined() + form
                for named in [nil, index] {
                    let answer = try table.answer(terms, limit: limit, index: named)
                    #expect(answer.rows == scan.rows && answer.index == index, "\(terms)")
                    #expect(answer.work < 80, "\(terms) \(limit ?? 0) \(named ?? "")")
                }
            }
        }
    }

    @Test func alternativesServeBesideACommonElement() throws {
        var table = try Self.table("tags")
        let terms = "tags.contains.all where_any=tags.contains.r7 where_any=tags.contains.r8"
        let answer = try table.answer(terms)
        #expect(try answer.rows == table.answer(terms, index: "none").rows)
        #expect(answer.rows.count == 10 && answer.work < 60)
    }

    @Test(arguments: ["tags", "tags,-n"]) func commonElementsCostAtMostTwoScans(index: String)
        throws
    {
        var table = try Self.table(index)
        for form in ["", "aggregates=count", "order_by=n.desc"] {
            let terms = "tags.contains.all tags.contains.h0 tags.contains.h1 " + form
            let limit = form.hasPrefix("aggregates") ? nil : 10
            let scan = try table.answer(terms, limit: limit, index: "none")
            let answer = try table.answer(terms, limit: limit)
            #expect(answer.rows == scan.rows && answer.work <= 2 * scan.work, "\(terms)")
        }
    }

    @Test func aNamedIndexContinuesAmongTheEntriesOfOneElement() throws {
        var table = try Self.table("tags,-n")
        table.limits.versionsPerQueryStep = 700
        let terms = "tags.contains.h1 tags.contains.all aggregates=count,sum.n"
        let scan = try table.answer(terms, index: "none")
        #expect(try table.answer(terms, index: "tags,-n").rows == scan.rows)
    }

    @Test func theShortestListOfKeysServes() throws {
        var table = try Self.table("n")
        let many = "_key.in." + (0..<200).map { "r/\(100_000 + 30 * $0)" }.joined(separator: ",")
        for terms in [many + " _key.in.r/100030,r/100031", "_key.in.r/100030,r/100031 " + many] {
            let answer = try table.answer(terms)
            #expect(answer.rows.count == 1 && answer.scannedCount == 2)
        }
    }
}
