// The spellings of a column's member, and values that have no members.
import Base
import QueryEngine
import QuerySyntax
import Testing

@Suite struct ColumnPathTests {
    private func path(_ name: String, _ written: String?) throws -> String? {
        try ColumnPath.path(of: Bytes(name.utf8), written.map { Bytes($0.utf8) })
            .map { String(decoding: $0, as: UTF8.self) }
    }

    @Test func allSpellingsLeadToOnePath() throws {
        for written in [nil, "profile.email"] {
            #expect(try path("profile.email", written) == "profile.email")
        }
        #expect(try path("email", "/profile/email") == "profile.email")
        #expect(try path("email", nil) == nil)
        #expect(try path("a.b", "/a.b") == nil)
        #expect(try path("x", "/a~1b/~0") == "a/b.~")
        #expect(try path("x", "/") == "")
    }

    @Test(arguments: ["", "$.email", "$['email']", "tags[0]", "tags[*].name", "/a~2"])
    func aPathInAnotherSpellingIsRefused(written: String) {
        #expect(throws: ColumnPath.Mistake.self) { try path("x", written) }
    }

    @Test(
        arguments: [
            ("a", nil), ("a.b", nil), ("a.b", "a.b"), ("x", "/profile/email"), ("x", "$.email"),
            ("x", "tags[0]"), ("x", ""), ("/a.b", "/a.b"), ("/a.b", nil), ("x", "kg[net]"),
        ] as [(String, String?)])
    func aStoredColumnIsDeclaredAgainAsItWas(name: String, stored: String?) throws {
        let written = ColumnPath.written(
            of: Bytes(name.utf8), stored: stored.map { Bytes($0.utf8) })
        #expect(try path(name, written.map { String(decoding: $0, as: UTF8.self) }) == stored)
    }

    @Test func theColumnValueReadsAValueWithoutMembers() throws {
        let values = ["10", " 20\n", #"{"_value":30}"#, "null"]
        let expected = ["10", "20", "30", "null"].map { #"{"_value":\#($0)}"# }
        #expect(try rows(query("_value:int64"), values) == expected)
        #expect(try rows(query("_value:text"), [#""a\nb""#]) == [#"{"_value":"a\nb"}"#])
        for (columns, value) in [("_value:int64", "ten"), ("_value:int64,a:int64", "10")] {
            #expect(throws: QueryFailure.self) { try rows(query(columns), [value]) }
        }
    }

    @Test func suchAValueStaysOddInAnIndex() throws {
        let index = try IndexColumns([IndexColumn(name: Bytes("_value".utf8), type: "int64")])
        #expect(Bytes("10".utf8).withUnsafeBytes(index.cells(of:)) == nil)
    }
}
