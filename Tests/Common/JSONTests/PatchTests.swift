// Merge patches and JSON Patches: the examples of their RFCs, the further steps, and the limits.
import Base
import JSONBytes
import JSONPatches
import Testing

/// The patched value, or the reason of the failure, or the field of the mistake.
func patched(
    _ value: String, _ patch: String, as kind: Patch.Kind = .steps,
    valueLimit: Int = Limits.valueBytes, workLimit: Int = Limits.patchWorkBytes
) -> String {
    let checked: Patch
    do {
        checked = try Patch(kind, Bytes(patch.utf8))
    } catch {
        return error.isTooLarge ? "tooLarge" : "invalid \(error.field ?? "patch")"
    }
    do {
        var work = PatchWork(limit: workLimit)
        let result = try checked.applied(to: Bytes(value.utf8), valueLimit: valueLimit, work: &work)
        { _ in true }
        return String(decoding: result, as: UTF8.self)
    } catch {
        return "\(error.reason)" + (error.step.map { $0 > 0 ? " at \($0)" : "" } ?? "")
    }
}

/// The cells of each line, which bars separate.
func table(_ text: String) -> [[String]] {
    text.split(separator: "\n").map { $0.split(separator: " | ").map(String.init) }
}

func nested(_ depth: Int, _ open: String = "[", _ close: String = "]") -> String {
    String(repeating: open, count: depth) + "1" + String(repeating: close, count: depth)
}

/// A JSON Patch from `OP PATH VALUE; move PATH FROM`. A dot is the empty path.
private func steps(_ short: String) -> String {
    let objects = short.split(separator: "; ").map { step in
        let words = step.split(separator: " ").map { $0 == "." ? "" : $0 }
        let hasSource = words[0] == "move" || words[0] == "copy"
        let rest = words.dropFirst(2).map { hasSource ? #","from":"\#($0)""# : #","value":\#($0)"# }
        return #"{"op":"\#(words[0])","path":"\#(words[1])"\#(rest.joined())}"#
    }
    return "[" + objects.joined(separator: ",") + "]"
}

private let mergesOfRFC7396 = #"""
    {"a":"b"} | {"a":"c"} | {"a":"c"}
    {"a":"b"} | {"b":"c"} | {"a":"b","b":"c"}
    {"a":"b"} | {"a":null} | {}
    {"a":"b","b":"c"} | {"a":null} | {"b":"c"}
    {"a":["b"]} | {"a":"c"} | {"a":"c"}
    {"a":"c"} | {"a":["b"]} | {"a":["b"]}
    {"a":{"b":"c"}} | {"a":{"b":"d","c":null}} | {"a":{"b":"d"}}
    {"a":[{"b":"c"}]} | {"a":[1]} | {"a":[1]}
    ["a","b"] | ["c","d"] | ["c","d"]
    {"a":"b"} | ["c"] | ["c"]
    {"a":"foo"} | null | null
    {"a":"foo"} | "bar" | "bar"
    {"e":null} | {"a":1} | {"e":null,"a":1}
    [1,2] | {"a":"b","c":null} | {"a":"b"}
    {} | {"a":{"bb":{"ccc":null}}} | {"a":{"bb":{}}}
    """#

private let furtherMerges = #"""
    { "\u0061": 1, "n": 1.10E+400 } | { "a": "\/ " } | {"\u0061":"\/ ","n":1.10E+400}
    {"m":0} | {"z":1,"a":[null,{"b":null}]} | {"m":0,"z":1,"a":[null,{"b":null}]}
    {"a":{"x":1},"b":1,"a":{"y":2},"b":2} | {"a":{"z":3}} | {"b":1,"a":{"y":2,"z":3},"b":2}
    {"a":1,"a":2} | {"a":3,"a":null} | {}
    {"\ud800":1,"\ud801":2} | {"\uD800":null} | {"\ud801":2}
    {"a":1}x | {} | notJSON
    {} | {"a":1,} | invalid patch
    """#

private let stepsOfRFC6902 = #"""
    {"foo":"bar"} | add /baz "qux" | {"foo":"bar","baz":"qux"}
    {"foo":["bar","baz"]} | add /foo/1 "qux" | {"foo":["bar","qux","baz"]}
    {"baz":"qux","foo":"bar"} | remove /baz | {"foo":"bar"}
    {"foo":["bar","qux","baz"]} | remove /foo/1 | {"foo":["bar","baz"]}
    {"baz":"qux","foo":"bar"} | replace /baz "boo" | {"baz":"boo","foo":"bar"}
    {"f":{"b":1,"w":2},"q":{"c":3}} | move /q/t /f/w | {"f":{"b":1},"q":{"c":3,"t":2}}
    ["all","grass","cows","eat"] | move /3 /1 | ["all","cows","eat","grass"]
    {"baz":"qux","foo":["a",2]} | test /baz "qux"; test /foo/1 2 | {"baz":"qux","foo":["a",2]}
    {"baz":"qux"} | test /baz "bar" | testFailed
    {"foo":"bar"} | add /child {"grandchild":{}} | {"foo":"bar","child":{"grandchild":{}}}
    {"foo":"bar"} | add /baz/bat "qux" | pathMissing
    {"/":9,"~1":10} | test /~01 10 | {"/":9,"~1":10}
    {"/":9,"~1":10} | test /~01 "10" | testFailed
    {"foo":["bar"]} | add /foo/- ["abc","def"] | {"foo":["bar",["abc","def"]]}
    """#

private let furtherSteps = #"""
    [1,2] | copy /0 /1; move /- /0; add /3 null | [1,2,2,null]
    [1,2] | add /2 0; add /4 0 | pathMissing at 1
    [1,2] | remove /01 | pathMissing
    [1,2] | replace /- 0 | pathMissing
    [1,2] | add /-1 0 | pathMissing
    [1,2] | add /18446744073709551616 0 | pathMissing
    {} | test /a null | pathMissing
    {} | move /a /a | pathMissing
    {"a":1,"b":2} | move /a /a; move /bb /b | {"a":1,"bb":2}
    {"a":[1]} | move . /a; copy /- . | [1,[1]]
    {"a":null} | add /a/b 1 | wrongType
    {} | add / 1; add /- 2; add /\"\n~1 3 | {"":1,"-":2,"\"\n/":3}
    {"a":1,"\u0061":2} | test /a 2; remove /a | {}
    {"b":0,"a":1,"a":2} | remove /a | {"b":0}
    {"a":{"b":1,"b":2},"c":0,"a":{"b":3,"b":4}} | increment /a/b 1 | {"c":0,"a":{"b":5}}
    {"a":{"b":1},"a":{}} | remove /a/b | pathMissing
    [100.10,1e2,0.5] | increment /0 0.2; increment /1 -1; increment /2 -5e-1 | [100.30,99,0.0]
    99999999999999999999999999999999999998 | increment . 1; increment . 1 | numberOverflow at 1
    9e37 | increment . 9e37 | numberOverflow
    1e99 | increment . -1e98 | numberOverflow
    1 | increment . 1e-999999999999999999999 | numberOverflow
    {"a":null} | increment /a 1.0; max /b/c/0 2 | {"a":1.0,"b":{"c":{"0":2}}}
    {"a":null} | append /a/b null; append /a/b [] | {"a":{"b":[null,[]]}}
    [1.0,5,1e400] | max /0 1; min /1 -0.5; min /2 9e399 | [1.0,-0.5,9e399]
    {"a":"1"} | increment /a 1 | wrongType
    {"a":1} | min /a/b 1 | wrongType
    {"a":{}} | append /a 1 | wrongType
    {"a":["x","y"]} | remove /a "y" | testFailed
    {"a":{"x":1}} | remove /a "x" | testFailed
    {"a":["x","y"]} | remove /a/0 "y" | testFailed
    {"a":["x","y"],"b":[1]} | remove /a/1 "y"; remove /b [1.0] | {"a":["x"]}
    {"a":[1],"b":2} | remove /a null; remove /b "" | {}
    {"a":[1,"1",1.0,[1],1]} | remove_elements /a 1 | {"a":["1",[1]]}
    [{"x":1,"y":2},null] | remove_elements . {"y":2,"x":1}; remove_elements . null | []
    {"a":null} | remove_elements /a 1; remove_elements /b/c 1 | {"a":null}
    {"a":[1],"a":[1,2]} | remove_elements /a 1 | {"a":[2]}
    {"a":{"x":1}} | remove_elements /a "x" | wrongType
    {"a":1} | remove_elements /a/b 1 | wrongType
    {"a":[1]} | remove_elements /a/- 1 | pathMissing
    {"a":[1]} | remove_elements /a | invalid value
    [] | increment /0 1 | pathMissing
    {} | increment /a "1" | invalid value
    {} | add /a | invalid value
    {} | copy /a | invalid from
    {} | move /a/b /a | invalid from
    {} | remove . | invalid path
    {} | remove a | invalid path
    {} | remove /~2 | invalid path
    {} | remove /a~ | invalid path
    {} | add /\ud800 1 | invalid path
    {} | Add /a 1 | invalid op
    """#

struct PatchTests {
    @Test(arguments: table(mergesOfRFC7396) + table(furtherMerges))
    func merges(row: [String]) { #expect(patched(row[0], row[1], as: .merge) == row[2]) }

    @Test(arguments: table(stepsOfRFC6902) + table(furtherSteps))
    func appliesSteps(row: [String]) { #expect(patched(row[0], steps(row[1])) == row[2]) }

    @Test func checksOnlyTheMembersThatAStepUses() {
        #expect(patched("1", #"[{"op":"add","path":"","value":2,"xyz":1,"from":7}]"#) == "2")
        #expect(patched("1", #"[{"op":"add","path":"","value":2,"op":"test"}]"#) == "invalid op")
        #expect(patched("1", #"[{"op":"remove","path":null}]"#) == "invalid path")
        for text in ["", "{}", "[1]", "[[]]"] { #expect(patched("1", text) == "invalid patch") }
        #expect(patched(" [ 1 ] ", "[]") == "[1]" && patched("", "[]") == "notJSON")
        let mistake = #expect(throws: PatchMistake.self) {
            try Patch(.steps, Bytes(steps("remove /a; remove b").utf8))
        }
        #expect(mistake?.step == 1)
    }

    @Test func aCopyBombEndsAtTheSizeOfAValue() {
        let bomb = steps(String(repeating: "copy /- .; ", count: 40))
        let value = "[\"" + String(repeating: "x", count: 1 << 16) + "\"]"
        #expect(patched(value, bomb) == "valueTooLarge at 5")
        for (limit, result) in [(7, #"{"a":1}"#), (6, "valueTooLarge")] {
            #expect(patched("{}", steps("add /a 1"), valueLimit: limit) == result)
            #expect(patched("{}", #"{"a":1}"#, as: .merge, valueLimit: limit) == result)
        }
    }

    @Test func noPatchMakesAValueThatTheNextOneCannotRead() {
        let deepest = nested(Limits.rowDepth, #"{"a":"#, "}")
        let path = String(repeating: "/a", count: Limits.rowDepth)
        #expect(patched("{}", steps("increment \(path) 1")) == deepest)
        #expect(patched(deepest, deepest, as: .merge) == deepest)
        #expect(patched("{}", steps("append \(path) 1")) == "tooDeep")
        #expect(patched(deepest, steps("replace \(path) []")) == "tooDeep")
        #expect(patched(deepest, steps("copy /b /a; copy /c .")) == "tooDeep at 1")
        #expect(patched("{}", steps("increment \(path)/a 1")) == "tooLarge")
        #expect(patched("{}", nested(100_000), as: .merge) == "tooLarge")
        #expect(patched(nested(100_000), "[]") == "tooDeep")
    }

    @Test func stepsAndWorkAreLimited() {
        let most = String(repeating: "increment . 1; ", count: Limits.patchSteps)
        #expect(patched("0", steps(most)) == "1000")
        #expect(patched("0", steps(most + "test . 1")) == "tooLarge")
        let value = "[0,\"" + String(repeating: "x", count: 10_000) + "\"]"
        let tests = steps(String(repeating: "test /0 0; ", count: 5))
        #expect(patched(value, tests, workLimit: 45_000) == "tooMuchWork at 3")
    }

    @Test func theCallerHearsOfManySmallPatchesAndCanEndThem() throws {
        let patch = try Patch(.merge, Bytes(#"{"a":1}"#.utf8))
        var (work, heard) = (PatchWork(), 0)
        #expect(throws: PatchFailure(.unwanted)) {
            for _ in 0..<1_000 {
                _ = try patch.applied(to: Bytes("{}".utf8), work: &work) {
                    heard += $0
                    return heard < 3 * PatchWork.unitBytes
                }
            }
        }
    }
}
