// Conditions, groups, the ends of a step, and the mistakes in a query.
import Base
import QueryEngine
import QuerySyntax
import Testing

struct QueryTests {
    static let values = [
        #"{"n":-0.01,"t":"a"}"#, #"{"n":0,"t":"ab"}"#, #"{"n":0.01,"t":"é"}"#, #"{"n":null}"#,
    ]

    @Test(arguments: [
        ("n.lt.0.005", "01"), ("n.ge.-0.005", "12"), ("n.le.-0.005", "0"), ("n.gt.-0.011", "012"),
        ("n.eq.0.005", ""), ("n.ne.0.005", "012"), ("n.ne.0", "02"), ("n.lt.1e60", "012"),
        ("n.gt.-1e60", "012"), ("n.in.0.011,1e-2,0.001,-0.01", "02"), ("n.is_null", "3"),
        ("t.not_null", "012"), ("t.prefix.a", "01"), ("t.prefix.abc", ""), ("t.prefix.", "012"),
        ("t.gt.z", "2"), ("t.in.é,a,b", "02"), ("_key.ge.k2", "23"), ("_version.eq.101", "1"),
    ])
    func conditionsSelectRows(condition: String, expected: String) throws {
        let keys = try query("n:decimal(4,2),t:text", select: "_key", where: [condition])
        #expect(try rows(keys, Self.values) == expected.map { #"{"_key":"k\#($0)"}"# })
    }

    @Test func groupsOfAllStepsAreMergedAndSorted() throws {
        let grouped = try query("t:text,n:int64,s:text", by: "t,n", "count,count.s,min.s,sum.n")
        let first = [#"{"t":"a\u0000","n":1}"#, #"{"t":"a","n":2,"s":"y"}"#, "{}"]
        let second = [#"{"t":"a","n":2,"s":""}"#, #"{"t":"a","n":-3}"#, #"{"t":"a","n":2}"#]
        let expected = [
            #"{"t":"a","n":-3,"count":1,"count_s":0,"min_s":null,"sum_n":-3}"#,
            #"{"t":"a","n":2,"count":3,"count_s":2,"min_s":"","sum_n":6}"#,
            #"{"t":"a\u0000","n":1,"count":1,"count_s":0,"min_s":null,"sum_n":1}"#,
            #"{"t":null,"n":null,"count":1,"count_s":0,"min_s":null,"sum_n":null}"#,
        ]
        #expect(try rows(grouped, first, second) == expected)
        #expect(try rows(grouped, second, [], first) == expected)
    }

    @Test func noRowsHaveACountButNoGroups() throws {
        #expect(try rows(query("n:int64", "count,max.n"), []) == [#"{"count":0,"max_n":null}"#])
        #expect(try rows(query("n:int64", by: "n", "count"), []).isEmpty)
    }

    @Test func onlyTheFinalSumHasToFit() throws {
        let sum = try query("n:decimal(38,0)", "sum.n")
        let (up, down) = (#"{"n":9e37}"#, #"{"n":-9e37}"#)
        #expect(
            try rows(sum, [up, up, up, #"{"n":7}"#], [down], [down, down]) == [#"{"sum_n":7}"#])
        #expect(throws: QueryFailure.overflow(output: 0)) { try rows(sum, [up], [#"{"n":1e37}"#]) }
        // Modulo 2^128 this sum has 38 digits.
        #expect(throws: QueryFailure.overflow(output: 0)) { try rows(sum, [up, up], [up, up]) }
    }

    @Test func groupsAreLimitedInNumberAndSize() throws {
        let distinct = try query("n:int64", by: "n")
        let most = (0..<Limits.groupsPerQuery).map { #"{"n":\#($0)}"# }
        #expect(try rows(distinct, most) == most)
        #expect(throws: QueryFailure.tooManyGroups) { try rows(distinct, most, ["{}"]) }
        let long = String(repeating: "x", count: Limits.groupBytesPerQuery / 2)
        #expect(throws: QueryFailure.tooManyGroups) {
            try rows(query("t:text", "min.t,max.t"), [#"{"t":"\#(long)"}"#])
        }
    }

    @Test(arguments: [RowFormat.elements, .lines, .arrow])
    func aFullStepNamesTheNextKey(format: RowFormat) throws {
        let (all, values) = (try query("t:text"), Self.values.map { Bytes($0.utf8) })
        #expect(step(all, over: values, as: format, limit: 2).next == Key(utf8: "k2"))
        #expect(step(all, over: values, as: format, limit: 4).next == nil)
        let small = step(all, over: values, as: format, outputLimit: 1)
        #expect((small.page.rowCount, small.scannedCount, small.next) == (1, 1, Key(utf8: "k1")))
    }

    @Test(arguments: [
        ("a", "", "", "has no type"), ("a:integer", "", "", "is no type"),
        ("a:decimal(39,0)", "", "", "is no type"), ("a:decimal(2,3)", "", "", "is no type"),
        ("a:text,a:text", "", "", "occurs twice"), ("_key:int64", "", "", "must be text or bytes"),
        ("", "", "", "Required"), ("amount:int64", "amonut.eq.1", "", "Did you mean amount?"),
        ("a:int64", "a", "", "is no condition"), ("a:int64", "a.like.1", "", "is no comparison"),
        ("a:int64", "a.eq", "", "needs one constant"), ("a:int64", "a.eq.", "", "is not"),
        ("a:int64", "a.eq.01", "", "is not"), ("a:int64", "a.is_null.1", "", "takes no constant"),
        ("a:int64", "a.prefix.1", "", "prefix needs"), ("a:decimal", "a.lt.1", "", "has no order"),
        ("a:decimal", "", "sum.a", "has no sum"), ("a:json", "", "min.a", "has no order"),
        ("a:int64", "", "mean.a", "is no aggregate"), ("a:int64", "", "sum", "needs a column"),
        ("a:int64", "", "count,count", "two columns"),
        ("a.b:int64", "a.c.eq.1", "", "no column \"a.c\""), ("a:float64", "a.lt.0x1", "", "is not"),
        ("a.b:int64", "a.b.like.1", "", "\"like\" is no"),
    ])
    func aMistakeSaysWhatIsWrong(
        columns: String, condition: String, aggregates: String, fact: String
    ) {
        let mistake = #expect(throws: QueryMistake.self) {
            try query(columns, where: condition.isEmpty ? [] : [condition], aggregates)
        }
        #expect(mistake?.detail.firstRange(of: fact) != nil)
    }

    @Test func anAverageWeighsRowsAndNotSteps() throws {
        let steps = ([#"{"a":1}"#, #"{"a":2}"#, "{}", #"{"a":2}"#], [#"{"a":9}"#])
        for type in ["int64", "decimal(9,2)", "float64"] {
            let average = try query("a:" + type, "avg.a")
            #expect(try rows(average, steps.0, steps.1) == [#"{"avg_a":3.5}"#])
            #expect(try rows(average, ["{}"]) == [#"{"avg_a":null}"#])
        }
        let large = [#"{"a":9e37}"#, #"{"a":9e37}"#]
        #expect(try rows(query("a:decimal(38,0)", "avg.a"), large, large) == [#"{"avg_a":9e+37}"#])
    }
}
