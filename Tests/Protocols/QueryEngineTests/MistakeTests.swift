// Input that is valid, but can be read in two ways.
import Base
import JSONPatches
import Testing

@Suite struct MistakeTests {
    private func isAccepted(_ kind: Patch.Kind, _ text: String) throws -> Bool {
        let patch = try Patch(kind, Bytes(text.utf8))
        return (try? patch.checkIntent()) != nil
    }

    @Test func aMergeIsAnObjectThatIsNoStep() throws {
        let step = #"{"op":"add","path":"/a","value":1}"#
        let data = [
            "{}", #"{"path":"/a"}"#, #"{"op":"pay","path":"/a"}"#,
            #"{"op":"remove","path":"/a","by":"Ann"}"#,
        ]
        let mistakes = [
            step, #" { "path" : "/a", "op" : "remove" }"#, #"{"op":"add","path":"a","value":1}"#,
            "[\(step)]", #""{\"a\":1}""#, "[]", "null", "7",
        ]
        for text in data { #expect(try isAccepted(.merge, text), "\(text)") }
        for text in mistakes { #expect(try !isAccepted(.merge, text), "\(text)") }
    }

    @Test(arguments: [
        ("append", "/tags/-", false), ("increment", "/-", true), ("add", "/tags/-", true),
        ("append", "/tags-", true), ("append", "/-/", true), ("append", "", true),
    ])
    func appendTakesThePathOfTheArray(operation: String, path: String, isRight: Bool) throws {
        let text = #"[{"op":"\#(operation)","path":"\#(path)","value":1}]"#
        #expect(try isAccepted(.steps, text) == isRight)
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
