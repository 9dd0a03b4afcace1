// The frozen cells of values, and the columns that an index may have.
import Base
import QueryEngine
import QuerySyntax
import Testing

@Suite struct IndexColumnsTests {
    /// Each column is a name and a type, and then a minus if it is descending.
    private func columns(_ text: String) throws -> IndexColumns {
        try IndexColumns(
            text.split(separator: " ").map { column in
                let parts = column.split(separator: ":")
                let name = Bytes(parts[0].utf8)
                return IndexColumn(
                    name: name, type: String(parts[1]), path: parts[0].contains(".") ? name : nil,
                    isDescending: parts.count > 2)
            })
    }

    private func cells(_ value: String, _ declared: String) throws -> [Bytes]? {
        try Bytes(value.utf8).withUnsafeBytes { try columns(declared).cells(of: $0)?.keys }
    }

    @Test func cellsKeepTheirBytes() throws {
        let zeros = Bytes(repeating: 0, count: 14)
        let seven: Bytes = [1, 0x80] + zeros + [7]
        #expect(try cells(#"{"a":1,"a":7.0}"#, "a:int64") == [seven])
        #expect(try cells(#"{"a":{"b":0.7}}"#, "a.b:decimal(3,1)") == [seven])
        #expect(try cells(#"{"a":"1970-01-08"}"#, "a:date") == [seven])
        #expect(try cells(#"{"a":"1970-01-01T01:00:00.000007+01:00"}"#, "a:timestamp") == [seven])
        #expect(try cells(#"{"a":"1970-01-01T00:00:00.000000007Z"}"#, "a:timestamp_ns") == [seven])
        #expect(try cells(#"{"a":"A\u0000"}"#, "a:text") == [[1, 65, 0, 255, 0, 0]])
        #expect(try cells(#"{"a":"A"}"#, "a:text_lower:-") == [[1, 158, 255, 255]])
        #expect(try cells(#"{"b":["A"]}"#, "a:bool b:json c:text") == [[2, 3, 1, 65, 0, 0, 2]])
    }

    @Test(arguments: ["{}", #"{"a":null}"#, #"{"a":[]}"#, #"{"a":[true,[1]]}"#, #"{"a":"x"}"#])
    func aRowWithoutElementsHasNull(_ value: String) throws {
        #expect(try cells(value, "a:json") == [[2]])
    }

    @Test func equalElementsCollapse() throws {
        let once = try #require(try cells(#"{"a":[7,0,"x",1e999]}"#, "a:json"))
        let often = #"{"a":["\u0078","7",7.0,70e-1,-0,"x",0,"10e998"]}"#
        #expect(once.count == 4)
        #expect(try cells(often, "a:json") == once)
    }

    @Test(arguments: ["", "7", "[1]", #"{"a":1"#, #"{"a":1.5}"#, #"{"a":"1"}"#])
    func aValueThatFailsAQueryIsOdd(_ value: String) throws {
        #expect(try cells(value, "a:int64") == nil)
    }

    @Test(arguments: [0, 1]) func aValueBeyondALimitIsOdd(excess: Int) throws {
        let text = String(repeating: "x", count: Limits.indexCellBytes - 3 + excess)
        let list = Array(0..<Limits.indexedElements + excess)
        let found = try [
            cells(#"{"a":"\#(text)"}"#, "a:text"), cells(#"{"a":\#(list)}"#, "a:json"),
        ]
        #expect(found.map { $0?.count } == (excess == 0 ? [1, 256] : [nil, nil]))
    }

    @Test(arguments: [
        "", "a:word", "a:decimal", "a:text a:int64", "_key:text", "_version:int64", "a:json b:json",
        "a:json:-", (0...8).map { "c\($0):text" }.joined(separator: " "),
    ])
    func unsuitableColumnsAreRefused(_ declared: String) {
        #expect(throws: QueryMistake.self) { try columns(declared) }
    }
}
