// Comparisons of members, and the values that a response may contain as JSON.
import Base
import JSONBytes
import JSONPatches
import Testing

/// The comparisons that hold, in their order.
func holding(_ stored: String?, _ path: String, _ constant: String) throws -> String {
    try MemberTest.Operation.allCases.filter { operation in
        let value = operation == .isNull || operation == .notNull ? nil : Bytes(constant.utf8)
        let test = try MemberTest(
            path: Bytes(path.utf8), operation: operation.rawValue, value: value)
        var work = PatchWork()
        return try test.holds(for: stored.map { Bytes($0.utf8) }, work: &work) { _ in true }
    }.map(\.rawValue).joined(separator: " ")
}

private let comparisons = #"""
    1.0 | 10e-1 | eq le ge not_null
    -0 | 0e7 | eq le ge not_null
    9007199254740993 | 9007199254740992 | ne gt ge not_null
    -1e400 | -9.9e399 | ne lt le not_null
    1 | "1" | ne not_null
    true | 1 | ne not_null
    false | true | ne not_null
    null | null | eq is_null
    "\u00e9" | "é" | eq le ge contains not_null
    "\ud83d\ude00" | "\uffff" | ne gt ge not_null
    "aabaabaaab" | "aabaaab" | ne gt ge contains not_null
    "\n" | "n" | ne lt le not_null
    [1,2] | [2,1] | ne not_null
    [1] | [1,1] | ne not_null
    [[],{"a":1,"b":2}] | {"b":2.0,"a":1} | ne contains not_null
    {"a":0,"b":[1],"a":1} | { "b": [1.0], "\u0061": 1 } | eq not_null
    {"a":null} | {"b":null} | ne not_null
    """#

struct MemberTestTests {
    @Test(arguments: table(comparisons))
    func compares(row: [String]) throws {
        #expect(try holding(row[0], "", row[1]) == row[2])
        #expect(try holding(#"{"a": [0, \#(row[0])]}"#, "/a/1", row[1]) == row[2])
    }

    @Test(arguments: [nil, "", "{}", "7", #"{"a":1"#])
    func onlyIsNullHoldsWithoutAMember(stored: String?) throws {
        #expect(try holding(stored, "/a", "null") == "is_null")
    }

    @Test(
        arguments: [
            ("a", "eq", "1", "path"), ("", "in", "1", "op"), ("", "eq", nil, "value"),
            ("", "eq", "text", "value"), ("", "is_null", "1", "value"),
        ] as [(String, String, String?, String)])
    func refuses(path: String, operation: String, value: String?, field: String) {
        let mistake = #expect(throws: PatchMistake.self) {
            try MemberTest(
                path: Bytes(path.utf8), operation: operation, value: value.map { Bytes($0.utf8) })
        }
        #expect(mistake?.field == field)
    }

    @Test func aLongConstantCountsForEachElement() throws {
        let digits = Bytes(repeating: UInt8(ascii: "7"), count: 1_000)
        let test = try MemberTest(path: [], operation: "contains", value: digits)
        let array = Bytes(("[" + String(repeating: "1,", count: 100) + "1]").utf8)
        var work = PatchWork(limit: 10_000)
        #expect(throws: PatchFailure(.tooMuchWork)) {
            try test.holds(for: array, work: &work) { _ in true }
        }
    }

    @Test func noEmbeddedValueCanForgeAnEventOrBreakAParser() {
        func embedded(_ value: String) -> String? {
            var text: String?
            let isEmbedded = Bytes(value.utf8).withUnsafeBytes {
                CompactJSON.withEmbeddable($0) { text = String(decoding: $0, as: UTF8.self) }
            }
            #expect(isEmbedded == (text != nil))
            return text
        }
        #expect(embedded("{\r\n\t\"a b\" : [ 1.50, null ]\n}\n") == #"{"a b":[1.50,null]}"#)
        let kept = [
            nested(Limits.embeddedDepth), #""\ud83d\ude00\\ud800""#, #""1e999""#, "false", "0e999",
            "1.7976931348623157e308", "1e-999", String(repeating: "9", count: 308),
        ]
        for value in kept { #expect(embedded(value) == value) }
        let refused = [
            #"1},{"key":"x""#, "", " null ", "1 2", "\"\n\"", nested(Limits.embeddedDepth + 1),
            #"{"\ud800":1}"#, #""\udc00\ud800""#, "[-1.8E308]", String(repeating: "9", count: 309),
        ]
        for value in refused { #expect(embedded(value) == nil) }
    }
}
