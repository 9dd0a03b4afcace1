// The commands below `martlet kv` when a response is lost, and `martlet kv txn`.
import Foundation
import ProcessSupport
import Testing

@Suite struct KvOutcomeTests {
    private func run(
        _ node: FaultyNode, _ words: String, reading input: String = ""
    ) throws -> Program.Outcome {
        try Program(arguments: words.split(separator: " ").map(String.init))
            .with("MARTLET_URL", node.url).reading(Data(input.utf8)).run()
    }

    /// The write commits and its response is lost. The first repetition is refused.
    @Test func aWriteWithALostResponseTakesEffectOnce() throws {
        try withFailpointNode { node, _ in
            for (command, output) in [("increment n --by 5", "5\n"), ("put l 1 --if-absent", "")] {
                try node.set("gateway.admit", "1*off->1*return(no_leader)")
                // The response to this request is the first one.
                try node.set("http.answer", "1*off->1*return(closed)")
                let outcome = try run(node, "kv \(command)")
                #expect(
                    outcome.status == 0 && outcome.text.hasPrefix(output), "\(outcome.messages)")
            }
            try #expect(node.hits(of: "http.answer") == 2 && node.hits(of: "gateway.admit") == 2)
            try #expect(run(node, "kv get n").text == "5")
        }
    }

    @Test func refusedRepetitionsLeaveTheOutcomeUnknown() throws {
        try withFailpointNode { node, _ in
            try node.set("shard.write", "1*return(outcome_unknown)->return(overloaded)")
            let outcome = try run(node, "kv put a 1 --timeout 2s")
            #expect(outcome.status == 76, "\(outcome.messages)")
            try node.clear()
            let question = try #require(outcome.messages.firstMatch(of: /try: curl (\S+)/))
            let answer = try node.ask("GET", String(question.1))
            #expect(answer?.member("state") as? String == "not_committed")
        }
    }

    @Test func aTransactionIsSentFromAFile() throws {
        try withFailpointNode { node, _ in
            let once = """
                {"compare":[{"key":"a","exists":false}],"then":[{"op":"put","key":"a","value":"1"}]}
                """
            let first = try run(node, "kv txn", reading: once)
            #expect(first.status == 0 && first.text.contains(#""succeeded":true"#), "\(first)")
            let second = try run(node, "kv txn -", reading: once)
            #expect(second.status == 1 && second.text.contains(#""succeeded":false"#), "\(second)")
            try #expect(run(node, "kv txn", reading: "{").status == 65)
            // This result is too large to be recorded.
            let large = String(repeating: "v", count: 100_000)
            try #expect(run(node, "kv put large", reading: large).status == 0)
            let read = #"{"then":[{"op":"get","key":"large"},{"op":"increment","key":"a"}]}"#
            try #expect(run(node, "kv txn", reading: read).text.contains(large))
            try #expect(run(node, "kv get a").text == "2")
        }
    }
}
