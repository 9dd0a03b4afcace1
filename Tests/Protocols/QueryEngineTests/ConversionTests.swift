// Each type accepts exactly its values, and writes them in a form that it accepts again.
import Base
import QueryEngine
import QuerySyntax
import Testing

struct ConversionTests {
    static let nines = String(repeating: "9", count: 38)

    static let accepted: [(String, String, String)] = [
        ("int64", "1.0", "1"), ("int64", "-0", "0"), ("int64", "12e2", "1200"),
        ("int64", "1200E-2", "12"), ("int64", "0e99999999999999999999", "0"),
        ("int64", "-9223372036854775808", "-9223372036854775808"),
        ("int64", "9223372036854775807.000", "9223372036854775807"),
        ("decimal(20,2)", "123456789012345678.91", "123456789012345678.91"),
        ("decimal(3,2)", "-0.5", "-0.50"), ("decimal(3,3)", "1e-3", "0.001"),
        ("decimal(38,0)", "-" + nines, "-" + nines), ("decimal(38,38)", "0." + nines, "0." + nines),
        ("decimal", "1.50e400", "1.50e400"), ("decimal", #""NaN""#, #""NaN""#),
        ("float64", "0.1", "0.1"), ("float64", "1e-999", "0.0"),
        ("float64", #""-Infinity""#, #""-Infinity""#), ("bool", "false", "false"),
        ("text", #""\u00e9\ud83d\ude00\/\n\u0000""#, #""é😀/\n\u0000""#), ("text", #""""#, #""""#),
        ("date", #""0001-01-01""#, #""0001-01-01""#), ("date", #""2000-02-29""#, #""2000-02-29""#),
        ("timestamp", #""1970-01-01t00:30:00.5000000+01:00""#, #""1969-12-31T23:30:00.500000Z""#),
        ("timestamp", #""9999-12-31T23:59:59z""#, #""9999-12-31T23:59:59Z""#),
        (
            "timestamp_ns", #""1970-01-01T00:59:59.9999999010+01:00""#,
            #""1969-12-31T23:59:59.999999901Z""#
        ),
        ("timestamp_ns", #""0001-01-01T00:00:00Z""#, #""0001-01-01T00:00:00.000000000Z""#),
        ("timestamp_ns", #""9999-12-31T23:59:59.1234567z""#, #""9999-12-31T23:59:59.123456700Z""#),
        ("timestamp_ns", #""2026-01-02T03:04:05.12-11:11""#, #""2026-01-02T14:15:05.120000000Z""#),
        ("bytes", #""\/w==""#, #""/w==""#), ("json", "1.10", "1.10"), ("text", "null", "null"),
        ("json", #"{ "a" : [1, " \u0041\" "] }"#, #"{"a":[1," A\" "]}"#),
    ]

    @Test(arguments: accepted)
    func convertsExactly(type: String, stored: String, written: String) throws {
        let row = #"{"a":\#(written)}"#
        #expect(try rows(query("a:\(type)"), [#"{"a":\#(stored)}"#, row]) == [row, row])
    }

    static let refused: [(String, String)] = [
        ("int64", "1.5"), ("int64", #""12""#), ("int64", "true"), ("int64", "9223372036854775808"),
        ("int64", "1e99999999999999999999"), ("int64", "1e-99999999999999999999"),
        ("int64", "18446744073709551617"), ("decimal(3,2)", "10"), ("decimal(3,2)", "0.001"),
        ("decimal(38,0)", "1e38"), ("decimal(38,0)", nines + "0"), ("decimal(5,2)", #""NaN""#),
        ("decimal", #""1""#), ("float64", "1e999"), ("float64", #""nan""#), ("bool", "1"),
        ("text", "1"), ("text", "[]"), ("text", #""\ud83d""#), ("text", #""\ude00\ud83d""#),
        ("json", #"["\ud83d\u0041"]"#), ("date", #""1900-02-29""#), ("date", #""0000-01-01""#),
        ("date", #""2026-1-02""#), ("timestamp", #""2026-01-02T03:04:05""#),
        ("timestamp", #""2026-01-02T03:04:60Z""#), ("timestamp", #""2026-01-02T03:04:05.Z""#),
        ("timestamp", #""2026-01-02T03:04:05.1234567Z""#),
        ("timestamp_ns", #""2026-01-02T03:04:05.1234567891Z""#), ("timestamp_ns", "1"),
        ("timestamp", #""0001-01-01T00:00:00+00:01""#), ("bytes", #""_w==""#), ("bytes", #""/w""#),
        ("bytes", #""/x==""#),
    ]

    @Test(arguments: refused)
    func namesTheKeyOfAMismatch(type: String, stored: String) throws {
        let values = ["{}", #"{"a":\#(stored)}"#]
        #expect(
            throws: QueryFailure.mismatch(Key(utf8: "k1"), column: 0, shown: Bytes(stored.utf8))
        ) {
            try rows(query("a:\(type)"), values)
        }
        let nulls = try rows(query("a:\(type)", isInvalidNull: true), values)
        #expect(nulls == [#"{"a":null}"#, #"{"a":null}"#])
    }

    @Test func everyMonthOfALeapCycleEndsOnItsLastDay() throws {
        let dates = try query("a:date", isInvalidNull: true)
        var dayCount = 0
        for year in 1601...2000 {
            let values = (1...12).flatMap { month in
                (28...32).map { #"{"a":"\#(year)-\#(month < 10 ? "0" : "")\#(month)-\#($0)"}"# }
            }
            let valid = zip(values, try rows(dates, values)).filter { $1 != #"{"a":null}"# }
            #expect(valid.allSatisfy { $0 == $1 })
            dayCount += 12 * 27 + valid.count
        }
        #expect(dayCount == 146_097)
    }

    @Test func theWholeValueKeepsHalfAnEmoji() throws {
        var text = QueryText()
        text.selection = [Bytes("_value".utf8)]
        let values = [#"{ "a": "\u0041", "b": "\ud83d" }"#, #"{"a":[1,"b c"]}"#, #"{"a":[1, 2]}"#]
        let compact = [#"{"a":"A","b":"\ud83d"}"#, values[1], #"{"a":[1,2]}"#]
        #expect(try rows(Query(text), values) == compact.map { #"{"_value":\#($0)}"# })
    }

    @Test func theLastOfEqualMembersCountsHoweverItIsSpelt() throws {
        let value = #"{"a":"x","n":{"a":3},"\u0061":2,"\ud800":1}"#
        #expect(try rows(query("a:int64"), [value, "{}"]) == [#"{"a":2}"#, #"{"a":null}"#])
    }

    @Test func aBrokenValueLeavesNoMembersBehind() throws {
        let lenient = try query("a:int64", select: "_key,_version,a", isInvalidNull: true)
        #expect(try rows(lenient, [#"{"a":1,"#]) == [#"{"_key":"k0","_version":"100","a":null}"#])
    }

    @Test func valuesAreOnlyCheckedIfAMemberIsUsed() throws {
        #expect(try rows(query("a:int64", "count"), ["no JSON", ""]) == [#"{"count":2}"#])
    }

    @Test func findsEachOfManySimilarNames() throws {
        let names = (0..<Limits.columnsPerQuery).map {
            String(repeating: "c", count: $0 % 20) + "\($0)"
        }
        let row = "{" + names.enumerated().map { #""\#($1)":\#($0)"# }.joined(separator: ",") + "}"
        #expect(try rows(query(names.map { "\($0):int64" }.joined(separator: ",")), [row]) == [row])
    }
}
