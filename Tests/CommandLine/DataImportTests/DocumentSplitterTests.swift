// JSON input is split into the same documents, however it is laid out and wherever a read ends.
import DataImport
import Testing

@Suite struct DocumentSplitterTests {
    /// The documents as text with their lines, and what is left open at the end.
    private func split(
        _ input: String, by size: Int, bytesMax: Int = 1000
    ) -> (documents: [String], unfinished: Int?) {
        var splitter = DocumentSplitter(bytesMax: bytesMax)
        var documents: [String] = []
        var rest = Array(input.utf8)[...]
        func add(_ document: DocumentSplitter.Document) {
            documents.append("\(document.line) \(String(decoding: document.text, as: UTF8.self))")
        }
        while !rest.isEmpty {
            splitter.append(Array(rest.prefix(size)))
            rest = rest.dropFirst(size)
            while let document = splitter.next() { add(document) }
        }
        if let document = splitter.last() { add(document) }
        return (documents, splitter.unfinished)
    }

    @Test(arguments: [
        ("", []), (" \r\n\t\n", []), ("{}", ["1 {}"]), ("{}{}\n{}", ["1 {}", "1 {}", "2 {}"]),
        ("[{\"a\":[1,{}]},\n{}]", ["1 {\"a\":[1,{}]}", "2 {}"]), ("[[{}],[]]{}", ["1 {}", "1 {}"]),
        ("{\"}\\\"{\": \"\\\\\"}{}", ["1 {\"}\\\"{\": \"\\\\\"}", "1 {}"]),
        ("{\n  \"a\": 1\n}\n{}", ["1 {\n  \"a\": 1\n}", "4 {}"]),
        ("{}\n\u{FEFF}{}", ["1 {}", "2 {}"]),
        // A page: its entries first, then what stands around them.
        (
            "{\"x\":1,\"entries\" : [ {\"a\":1},\n{\"b\":2}\n],\"next\":\"c\"}{}",
            ["1 {\"a\":1}", "2 {\"b\":2}", "1 {\"x\":1,\"entries\" : [],\"next\":\"c\"}", "3 {}"]
        ),
        ("{\"entries\":[]}", ["1 {\"entries\":[]}"]),
        ("{\"entries\":5,\"a\":[{}]}", ["1 {\"entries\":5,\"a\":[{}]}"]),
        ("{\"a\":\"entries\",\"b\":[{}]}", ["1 {\"a\":\"entries\",\"b\":[{}]}"]),
        ("{\"my\\\"entries\":[{}]}", ["1 {\"my\\\"entries\":[{}]}"]),
        ("{\"a\":{\"entries\":[{}]}}", ["1 {\"a\":{\"entries\":[{}]}}"]),
        // Mistakes end where they are.
        ("a,b\n{}", ["1 a,b\n", "2 {}"]), ("a b", ["1 a b"]),
        ("{\"a\":\"b}\n{}", ["1 {\"a\":\"b}", "2 {}"]), ("{\"a\":1\n{}", ["1 {\"a\":1\n{", "2 }"]),
        ("}{}", ["1 }", "1 {}"]), ("]{}", ["1 ]", "1 {}"]),
    ]) func documents(_ input: String, _ expected: [String]) {
        for size in 1...max(1, input.utf8.count) {
            let found = split(input, by: size)
            #expect(found.documents == expected, "read \(size) bytes at a time")
            #expect(found.unfinished == nil)
        }
    }

    @Test(arguments: [
        ("{}\n{\"a\":", 2), ("\n{\"a\":\"b", 2), ("[{}\n", 1), ("{\n\"entries\":[{}", 1),
        ("{}{\n\"entries\":[{}],", 1),
    ]) func inputThatIsCutOff(_ input: String, _ line: Int) {
        for size in 1...input.utf8.count {
            #expect(split(input, by: size).unfinished == line, "read \(size) bytes at a time")
        }
    }

    @Test func aDocumentWithoutEndIsReturnedAtTheLimit() {
        let found = split("{\"a\":\"" + String(repeating: "b", count: 100), by: 10, bytesMax: 50)
        #expect(found.documents.first?.count == 62)
    }
}
