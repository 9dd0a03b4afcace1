// What a step of a sorted query keeps, and how steps are merged. `test_sorted_queries.py` compares
// whole queries with Python.
import Base
import QueryEngine
import QuerySyntax
import Testing

struct SortingTests {
    private static func values(_ texts: [String]) -> [Bytes] { texts.map { Bytes($0.utf8) } }

    @Test(arguments: [RowFormat.elements, .lines, .arrow], [1, 7, 300])
    func mergedStepsEqualAPageOfSortedValues(format: RowFormat, limit: Int) throws {
        let columns = "n:int64,t:text,x:float64,absent:bool"
        let ordered = Self.values((0..<200).map { #"{"n":\#(99 - $0),"t":"\n\#($0)","x":-0.0}"# })
        let page = step(try query(columns), over: ordered, as: format, limit: limit).page
        let sorted = try query(columns, order: "absent,n.desc,n.asc")
        var generator = SeededGenerator(seed: 1)
        for values in [ordered, ordered.reversed(), ordered.shuffled(using: &generator)] {
            var merged = SortedRows(sorted, limit: limit)
            for part in [values[150...], [], values[..<150]] {
                let result = step(sorted, over: Array(part), as: format, limit: limit)
                #expect(result.sortedRows.count == min(limit, part.count) && result.next == nil)
                try merged.merge(result)
            }
            #expect(merged.rows(as: format) == page)
        }
    }

    @Test func theBytesOfARowAreFrozen() throws {
        let sorted = try query("a:text,n:int64,z:bool", select: "a", order: "a.desc,n.desc,z.desc")
        let result = step(sorted, over: Self.values([#"{"a":"b","n":-1}"#]), as: .arrow, limit: 1)
        let zeros = Bytes(repeating: 0, count: 15)
        let order: Bytes = [1, 0x9D, 0xFF, 0xFF, 1, 0x80] + zeros + [2, 0x6B, 0x30]
        #expect(result.sortedRows == [SortedRow(order: order, content: [3, 1] + zeros + [0x62])])
    }

    @Test func onlyTheKeptRowsCountTowardsTheMemory() throws {
        let long = String(repeating: "x", count: Limits.groupBytesPerQuery / 3)
        let values = Self.values((0..<4).map { #"{"n":\#($0),"t":"\#(long)"}"# })
        let wide = try query("n:int64,t:text", order: "n.desc")
        let two = step(wide, over: values, limit: 2)
        #expect(two.failure == nil && two.sortedRows.count == 2)
        #expect(step(wide, over: values, limit: 3).failure == .sortedRowsTooLarge)
        #expect(step(try query("n:int64", order: "n"), over: values, limit: 4).failure == nil)
        var merged = SortedRows(wide, limit: 3)
        try merged.merge(two)
        #expect(throws: QueryFailure.sortedRowsTooLarge) { try merged.merge(two) }
    }

    @Test func aDirectionMayBeAPartOfAName() throws {
        let order = try query("a.desc:text", order: "a.desc,a.desc.desc").text.order
        #expect(order.map(\.isDescending) == [false, true])
    }

    @Test func theValueIsAMemberOnlyIfItIsDeclared() throws {
        let value = "{ \"_value\":\n1.50 }"
        let whole = try query("", select: "_value", isInvalidNull: true)
        #expect(
            try rows(whole, [value, "[]"]) == [#"{"_value":{"_value":1.50}}"#, #"{"_value":[]}"#])
        #expect(try rows(query("_value:json"), [value]) == [#"{"_value":1.50}"#])
        #expect(throws: QueryFailure.self) { try rows(query("", select: "_value"), ["1},{"]) }
    }
}
