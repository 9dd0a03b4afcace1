// Files as people have them: in other layouts, encodings and packings, in parts, from other
// programs.
import Foundation
import ProcessSupport
import Testing

@Suite struct ImportFormatTests {
    private func `import`(_ input: Data, _ url: String, _ more: String...) throws
        -> Program.Outcome
    {
        try Program(arguments: ["raw", "import", "--url", url] + more).reading(input).run()
    }

    private static let entries = [
        #"{"key":"f/1","value":"ü 🐦"}"#, #"{"key":"f/2","value":"two\nlines"}"#,
    ]

    /// Every layout and encoding gives the same two entries.
    @Test func layoutsAndEncodings() throws {
        try withNode { _, url, folder in
            let lines = Self.entries.joined(separator: "\n")
            let page = "{\"entries\":[\(Self.entries.joined(separator: ","))]}"
            let indented = page.replacing(",", with: ",\n    ").replacing("[", with: "[\n    ")
            let utf16 = try #require(lines.data(using: .utf16LittleEndian))
            let texts = [
                lines, Self.entries.joined(), "[\(Self.entries.joined(separator: ","))]\n",
                "[\n  \(Self.entries.joined(separator: ",\n  "))\n]\n", page, indented,
                "\(Self.entries[0])\n\u{FEFF}[\(Self.entries[1])]\r\n",
            ].map { Data($0.utf8) }
            let packed = folder.appending(path: "f")
            try Data(Self.entries[0].utf8).write(to: packed)
            // Two gzip files that were joined.
            try Tool.shell(
                "{ gzip -c f; printf '%s' '\(Self.entries[1])' | gzip; } > two", in: folder)
            let joined = try Data(contentsOf: folder.appending(path: "two"))
            for input in texts + [joined, utf16] {
                let outcome =
                    try input == utf16
                    ? `import`(input, url, "--encoding", "UTF-16LE") : `import`(input, url)
                #expect(outcome.text == "2 entries imported\n", "\(outcome.messages)")
                let found = try Program("raw", "export", "f/", "--url", url).run().text
                #expect(found == lines + "\n")
                try #expect(
                    Program("raw", "delete", "--prefix", "f/", "--yes", "--url", url).run().status
                        == 0)
            }
        }
    }

    @Test func otherPackingsAreRefused() throws {
        let xz = Data([0xFD, 0x37, 0x7A, 0x58, 0x5A, 0])
        let outcome = try `import`(xz, "http://127.0.0.1:1", "--json", "--timeout", "5s")
        #expect(outcome.status == 65 && outcome.text.contains("unpack an archive first"))
        // With every option of the original command.
        let again = "import --json --url http://127.0.0.1:1 --timeout 5s --encoding NAME FILE"
        #expect(outcome.text.contains(again), "\(outcome.text)")
    }

    /// A page that says that there are more entries is not the whole scan.
    @Test func aFirstPageIsIncomplete() throws {
        try withNode { _, url, _ in
            let lines = (1_000..<3_500).map { #"{"key":"k\#($0)","value":"1"}"# + "\n" }.joined()
            try #expect(`import`(Data(lines.utf8), url).status == 0)
            let scan = "\(url)/v1/raw/scan?prefix=k"
            for form in ["application/json", "application/x-ndjson"] {
                let page = try Tool.curl("--header", "Accept: \(form)", scan).output
                try withNode { _, other, _ in
                    let outcome = try `import`(page, other)
                    #expect(outcome.status == 65 && outcome.output.isEmpty)
                    let messages = outcome.messages
                    let start = "error[input_incomplete]: the input is incomplete"
                    #expect(messages.hasPrefix(start), "\(messages)")
                    // The command that is suggested fetches the rest.
                    let command = try #require(
                        messages.firstMatch(of: /cat FILE; martlet (.*export .*); \} \| martlet/))
                    let words = command.1.replacing("SOURCE", with: url).split(separator: " ")
                    let rest = try Program(arguments: words.map(String.init)).run()
                    #expect(rest.status == 0 && rest.output.split(separator: 0x0A).count == 1_500)
                    // Together they are complete, as are the pages of one scan.
                    try #expect(`import`(page + rest.output, other).status == 0)
                    try #expect(Program("raw", "export", "--url", other).run().text == lines)
                    let pages = try Program("raw", "scan", "--json", "--url", url).run().output
                    try #expect(`import`(pages, other).text == "2500 entries imported\n")
                    // The same page again does not continue it.
                    try #expect(`import`(page + page, other).status == 65)
                }
            }
        }
    }

    @Test(arguments: [
        (
            "{\"key\":\"a\",\"value\":\"1\"}\n{\"key\":\"b\",\"va",
            "what begins in line 2 has no end"
        ),
        ("[{\"key\":\"a\",\"value\":\"1\"},\n", "what begins in line 1 has no end"),
    ]) func inputThatIsCutOff(_ input: String, _ fact: String) throws {
        try withNode { _, url, folder in
            let outcome = try `import`(Data(input.utf8), url)
            #expect(outcome.status == 65)
            let start = "error[input_incomplete]: the input is cut off"
            #expect(outcome.messages.hasPrefix(start), "\(outcome.messages)")
            #expect(outcome.messages.contains(fact), "\(outcome.messages)")
            let file = folder.appending(path: "f")
            try Data(repeating: 0x20, count: 100_000).write(to: file)
            try Tool.shell("gzip -c f | head -c 50 > half", in: folder)
            let half = try `import`(Data(contentsOf: folder.appending(path: "half")), url)
            #expect(half.messages.contains("the gzip file ends too early"), "\(half.messages)")
        }
    }

    /// What other programs export is named, with the command that converts it.
    @Test(arguments: [
        (#"[{"key":"a","flags":0,"value":"MQ=="}]"#, "an entry of Consul"),
        (#"[{"Key":"a","Flags":0,"Value":"MQ==","LockIndex":0}]"#, "an entry of Consul"),
        (#"{"header":{},"kvs":[{"key":"YQ==","value":"MQ=="}],"count":1}"#, "an answer of etcd"),
    ]) func filesOfOtherPrograms(_ input: String, _ fact: String) throws {
        let jq = try Tool.system("jq", package: "jq")
        try withNode { _, url, folder in
            let file = folder.appending(path: "f")
            try Data(input.utf8).write(to: file)
            let outcome = try Program("raw", "import", file.path, "--url", url).run()
            #expect(outcome.status == 65 && outcome.messages.contains(fact), "\(outcome.messages)")
            let advice = try #require(outcome.messages.firstMatch(of: /try: jq -c '(.*)' \S+ \|/))
            var conversion = jq
            conversion.arguments = ["-c", String(advice.1), file.path]
            try #expect(`import`(conversion.run().output, url).text == "1 entry imported\n")
            try #expect(Program("raw", "get", "a", "--url", url).run().text == "1")
        }
    }
}
