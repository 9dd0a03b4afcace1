// Commands that ask a node many times before they are done.
import Foundation
import ProcessSupport
import Testing

@Suite struct LongCommandTests {
    private func withNode(keys: [String], body: (FaultyNode) throws -> Void) throws {
        try withFolder { folder in
            let node = try FaultyNode(in: folder)
            defer { node.program.kill() }
            try put(keys, node)
            try body(node)
        }
    }

    private func put(_ keys: [String], _ node: FaultyNode) throws {
        try withFolder { folder in
            let file = folder.appending(path: "batch.json")
            let operations = keys.map { #"{"op":"put","key":"\#($0)","value":"v"}"# }
            try Data(#"{"ops":[\#(operations.joined(separator: ","))]}"#.utf8).write(to: file)
            let answer = try node.ask("POST", "/v1/raw/batch", "--json", "@\(file.path)")
            try #require(answer?.status == 200)
        }
    }

    @Test func aScanMayTakeLongerThanOneRequest() throws {
        try withNode(keys: (0..<3_500).map { "k\($0)" }) { node in
            try node.set("http.answer", "sleep(1500)")
            let outcome = try Program("raw", "scan", "--keys", "--url", node.url, "--timeout", "5s")
                .run()
            #expect(outcome.status == 0, "\(outcome.messages)")
            #expect(outcome.text.split(separator: "\n").count == 3_500)
            #expect(outcome.took > .seconds(5))
        }
    }

    /// Seventeen megabytes of keys: the node takes sixteen at once.
    @Test func aPrefixOfAnySizeIsDeleted() throws {
        let long = "p/" + String(repeating: "k", count: 4_000)
        let keys = (10_000..<14_200).map { "\(long)\($0)" }
        try withNode(keys: Array(keys[..<2_100])) { node in
            try put(keys[2_100...] + ["p", "q"], node)
            let delete = Program("raw", "delete", "--prefix", "p/", "--yes", "--url", node.url)
            // The request for the whole range and the first part pass. Later parts are refused.
            try node.set("shard.write", "2*off->return(overloaded)")
            let half = try delete.run()
            #expect(half.status == 75)
            let told = try #require(
                half.messages.firstMatch(of: /([0-9]+) keys were removed, then:/),
                "\(half.messages)")
            let removed = try #require(Int(told.1))
            #expect(
                removed > 0 && half.messages.hasSuffix("repeat the command: it removes the rest\n"))
            try node.clear()
            let rest = try delete.run()
            #expect(rest.text == "\(keys.count - removed) keys removed\n", "\(rest.messages)")
            try #expect(Program("raw", "scan", "--keys", "--url", node.url).run().text == "p\nq\n")
        }
    }
}
