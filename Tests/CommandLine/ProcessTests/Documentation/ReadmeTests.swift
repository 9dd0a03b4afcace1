// The README's curl lines, run by a shell against a real node and compared with what it says they
// answer. `…` there stands for anything. What the README and the pages under docs/ promise is
// thereby kept true.
import Foundation
import ProcessSupport
import Testing

@Suite struct ReadmeTests {
    struct Step: Equatable {
        var command: String
        var answer: String

        /// Whether the command has begun a JSON document of several lines, and not ended it.
        var isUnfinished: Bool { (command + "\n").contains("'{\n") && !command.hasSuffix("\n}'") }
    }

    static func text(_ path: String) throws -> String {
        try String(contentsOf: Tool.root.appending(path: path), encoding: .utf8)
    }

    @Test(arguments: [("README.md", 3), ("docs/getting-started.md", 15)])
    func whatAPageShowsIsWhatHappens(page: String, leastCount: Int) throws {
        let steps = Self.steps(in: try Self.text(page))
        #expect(steps.count >= leastCount, "\(page) is not read as it is written")
        try RecordedNode.run { node in try Self.follow(steps, node) }
    }

    @Test func theCommitLoopLosesNoUpdate() throws {
        let page = try Self.text("docs/applications/transactions.md")
        let blocks = page.matches(
            of: /(?ms)^```sh\n(.*?)^```$/)
        let loop = try #require(blocks.first { $0.1.contains("for attempt") }).1
        try RecordedNode.run { node in
            let script = """
                curl -s -o /dev/null -X PUT -d 1 \(node.url)/v1/kv/number
                double() { \(loop.replacing("http://127.0.0.1:7171", with: node.url)) }
                for client in 1 2 3 4; do double > /dev/null & done; wait
                curl -s \(node.url)/v1/kv/number
                """
            let number = try Self.shell(script, in: node.folder)
            #expect(number == "16")
        }
    }

    /// Runs the commands of a page, and compares their output with the page.
    static func follow(_ steps: [Step], _ node: RecordedNode) throws {
        var variables = "export MARTLET_URL=\(node.url)\n"
        for step in steps {
            let command = step.command.replacing("http://127.0.0.1:7171", with: node.url)
            if command.contains(/^\w+=\S*$/) {
                variables += command + "\n"
                continue
            }
            let said = try shell(variables + command, in: node.folder)
            #expect(
                matches(said, step.answer),
                "\n$ \(step.command)\n\(said)\nbut the page says\n\(step.answer)")
        }
    }

    /// Each swap of one key sees the one before it, also in the same entry.
    @Test func swapsOfOneKeyShareTheirSyncs() throws {
        try RecordedNode.run { node in
            func syncs() throws -> Int {
                let text = try Tool.curl("\(node.url)/metrics").text
                let row = /martlet_wal_fsync_duration_seconds_count (\d+)/
                let count = try #require(text.firstMatch(of: row)?.1)
                return try #require(Int(count))
            }
            let before = try syncs()
            let swaps = (0..<50).map { number in
                let previous = number == 0 ? #""previous_absent":true"# : #""previous_value":"v""#
                return #"{"op":"cas","key":"k",\#(previous),"value":"v"}"#
            }
            let answer = try Tool.curl(
                "--json", #"{"ops":[\#(swaps.joined(separator: ","))]}"#,
                "\(node.url)/v1/raw/batch")
            #expect(answer.text.components(separatedBy: #""swapped":true"#).count == 51)
            let after = try syncs()
            #expect((1..<25).contains(after - before))
        }
    }

    /// Examples whose outcome needs no accident; each status is in the table.
    @Test func theExitStatusesAreThoseOfTheTable() throws {
        let text = try Self.text("docs/clients/command-line.md")
        let rows = text.matches(of: /(?m)^\| (\d+) \| [^|]+ \| (.*) \|$/)
        #expect(
            rows.map { String($0.1) } == [
                "0", "1", "64", "65", "69", "70", "74", "75", "76", "77", "78",
            ])
        let examples = rows.filter { $0.2.hasPrefix("`") && $0.2.hasSuffix("`") }
        #expect(examples.count == 7)
        try RecordedNode.run { (node) throws in
            for row in examples {
                let line = row.2.dropFirst().dropLast().replacing("\\|", with: "|")
                let command = String(line.replacing("martlet", with: "\"$MARTLET\""))
                var program = Program("-c", command).in(node.folder)
                    .with("MARTLET", Program.binary.path).with("MARTLET_URL", node.url)
                program.executable = URL(filePath: "/bin/bash")
                let outcome = try program.run()
                #expect(outcome.status == Int32(row.1), "\(line)")
            }
        }
    }

    @Test func linesOfAConsoleAreTakenApart() {
        let text = """
            ```console
            $ A=1
            $ one
            x
            y
            ```
            ```
            $ not this
            ```
            ```console
            $ two
            ```
            """
        #expect(
            Self.steps(in: text) == [
                Step(command: "A=1", answer: ""), Step(command: "one", answer: "x\ny"),
                Step(command: "two", answer: ""),
            ])
    }

    @Test func anEllipsisStandsForAnythingAndTheRestForItself() {
        #expect(Self.matches("{\"etag\":\"12\"}\n", "{\"etag\":\"…\"}"))
        #expect(Self.matches("abc", "…"))
        #expect(Self.matches("", ""))
        #expect(Self.matches("etag: 1\r\n\r\nx", "etag: …\n\nx"))
        #expect(!Self.matches("{\"etag\":\"12\"}", "{\"tag\":\"…\"}"))
        #expect(!Self.matches("axb.", "a…b"))
        #expect(!Self.matches("xab", "a…b"))
        #expect(!Self.matches("ab", ""))
    }

    private static func shell(_ command: String, in folder: URL) throws -> String {
        var program = Program("-c", command).in(folder)
        program.executable = URL(filePath: "/bin/bash")
        return try program.run().text
    }

    static func steps(in markdown: String) -> [Step] {
        var steps: [Step] = []
        var isConsole = false
        for line in markdown.split(separator: "\n", omittingEmptySubsequences: false) {
            if line.hasPrefix("```") {
                isConsole = line == "```console"
            } else if isConsole, line.hasPrefix("$ ") {
                steps.append(Step(command: String(line.dropFirst(2)), answer: ""))
            } else if isConsole, let last = steps.indices.last {
                if steps[last].isUnfinished {
                    steps[last].command += "\n" + line
                } else {
                    steps[last].answer += (steps[last].answer.isEmpty ? "" : "\n") + line
                }
            }
        }
        return steps
    }

    private static func matches(_ said: String, _ pattern: String) -> Bool {
        let parts = pattern.split(separator: "…", omittingEmptySubsequences: false)
        // curl prints header fields with their CR LF.
        var rest = said.replacing("\r\n", with: "\n")[...]
        while rest.last == "\n" { rest.removeLast() }
        guard parts.count > 1, let first = parts.first, let last = parts.last else {
            return rest == pattern
        }
        guard rest.hasPrefix(first) else { return false }
        rest = rest.dropFirst(first.count)
        for part in parts.dropFirst().dropLast() where !part.isEmpty {
            guard let found = rest.firstRange(of: part) else { return false }
            rest = rest[found.upperBound...]
        }
        return rest.hasSuffix(last)
    }
}
