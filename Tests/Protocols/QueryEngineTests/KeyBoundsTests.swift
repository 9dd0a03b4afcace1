// The keys that a query has to read.
import Base
import QueryEngine
import QuerySyntax
import Testing

struct KeyBoundsTests {
    @Test(
        arguments: [
            ("eq.b", "b", "b\0"), ("gt.b", "b\0", nil), ("ge.b", "b", nil), ("lt.b", "", "b"),
            ("le.b", "", "b\0"), ("prefix.b", "b", "c"), ("in.d,b", "b", "d\0"), ("ne.b", "", nil),
            ("in", "", ""), ("is_null", "", nil), ("prefix.", "", nil),
        ] as [(String, String, String?)])
    func aConditionNarrowsTheRange(condition: String, start: String, end: String?) throws {
        let expected = KeyRange(start: Key(utf8: start), end: end.map(Key.init(utf8:)))
        #expect(try query("a:text", where: ["_key." + condition]).keyBounds == expected)
        #expect(try query("a:text", where: ["a." + condition]).keyBounds == .all)
    }

    @Test func alternativesNarrowOnlyIfAllDo() throws {
        var text = try query("a:text,_key:bytes").text
        for each in ["_key.eq./w==", "_key.eq.AQ=="] { try text.add(alternative: Bytes(each.utf8)) }
        #expect(try Query(text).keyBounds == KeyRange(start: Key([1]), end: Key([255, 0])))
        try text.add(alternative: Bytes("a.is_null".utf8))
        #expect(try Query(text).keyBounds == .all)
    }

    @Test(arguments: [
        ("_key", KeyRange(start: Key(utf8: "k0\0"))), ("_key.desc", KeyRange(end: Key(utf8: "k0"))),
        ("a,_key", .all),
    ])
    func aCursorExcludesTheEarlierKeys(order: String, expected: KeyRange) throws {
        for isInvalidNull in [false, true] {
            var sorted = try query("a:text", order: order, isInvalidNull: isInvalidNull)
            sorted.scope.after = step(sorted, over: [[123, 125]], limit: 1).sortedRows.last?.order
            #expect(sorted.keyBounds == (isInvalidNull ? .all : expected))
        }
    }
}
