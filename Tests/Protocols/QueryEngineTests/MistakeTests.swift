// Input that is valid, but can be read in two ways.
import Base
import JSONPatches
import Testing

@Suite struct MistakeTests {
    @Test func theShapesOfMergePatches() throws {
        let step = #"{"op":"add","path":"/a","value":1}"#
        let shapes: [String: Patch.Shape] = [
            "{}": .ordinary, #"{"path":"/a"}"#: .ordinary, #"{"op":"pay","path":"/a"}"#: .ordinary,
            #"{"op":"remove","path":"/a","by":"Ann"}"#: .ordinary, step: .singleStep,
            #" { "path" : "/a", "op" : "remove" }"#: .singleStep, "[\(step)]": .steps,
            #""{\"a\":1}""#: .quoted, #""[{\"op\":\"remove\",\"path\":\"/a\"}]""#: .quoted,
            "[]": .replacement, "[\(step),1]": .steps, "[1,\(step)]": .replacement,
            "null": .replacement, #"{"op":"add","path":"a","value":1}"#: .flawedStep,
            #""""#: .replacement, #""[1]""#: .replacement, #""{a}""#: .replacement,
        ]
        for (text, shape) in shapes {
            #expect(try Patch(.merge, Bytes(text.utf8)).shape == shape, "\(text)")
        }
        #expect(try Patch(.steps, Bytes("[\(step)]".utf8)).shape == .ordinary)
    }

    @Test(arguments: [
        ("append", "/tags/-", true), ("increment", "/-", true), ("add", "/tags/-", false),
        ("append", "/tags-", false), ("append", "/-/", false), ("append", "", false),
    ])
    func aDashThatIsNoEndOfAnArray(operation: String, path: String, isMember: Bool) throws {
        let text = #"[{"op":"\#(operation)","path":"\#(path)","value":1}]"#
        #expect(try Patch(.steps, Bytes(text.utf8)).namesDashMember == isMember)
    }

    @Test func aSpaceAfterACommaIsAPartOfTheNameOnlyInRowsThatHaveIt() throws {
        let values = [#"{"a":1,"b":2,"c":{"d":3}}"#, #"{"b":4," b":5}"#, #"{"b":6," b":null}"#]
        let expected = [
            #"{"a":1," b":2," c.d":3}"#, #"{"a":null," b":5," c.d":null}"#,
            #"{"a":null," b":null," c.d":null}"#,
        ]
        #expect(try rows(query("a:int64, b:int64, c.d:int64"), values) == expected)
    }

    @Test func aColumnMayEndWithContains() throws {
        let values = [#"{"box":{"contains":"books"}}"#, #"{"box":["books"]}"#]
        let columns = "box:json,box.contains:text"
        for (condition, key) in [("box.contains.eq.books", "k0"), ("box.contains.books", "k1")] {
            let found = try rows(query(columns, select: "_key", where: [condition]), values)
            #expect(found == [#"{"_key":"\#(key)"}"#])
        }
    }
}
