// A session whose token file gets another secret.
import SQLSession
import Testing

@Suite struct TokenTests {
    private let refusal = Step.problem(401, "unauthenticated")

    private func secrets(_ nodes: ScriptedTransport) -> [String] {
        nodes.requests.compactMap { $0.header("Authorization")?.split(separator: " ").last }
            .map { String($0) }
    }

    @Test(arguments: [
        (#"{"id":"1"}"#, #"{"id":"1"}"#, "new"), (#"{"id":"1"}"#, #"{"id":"2"}"#, "old"),
        (#"{"id":"1","subject":"a"}"#, #"{"id":"1","subject":"b"}"#, "old"), ("{}", "{}", "old"),
    ])
    func anUncertainWriteKeepsItsOwner(old: String, new: String, repeatedWith: String) {
        let nodes = ScriptedTransport([.lost, refusal, .succeeded()])
        nodes.tokens = ["old\n", "", "new\n"]
        nodes.owners = ["Bearer old": old, "Bearer new": new]
        #expect(CommitTests().commit(on: nodes) == nil)
        #expect(secrets(nodes) == ["old", "old", repeatedWith])
    }

    @Test func aRefusedWriteWaitsForAnyNewSecret() {
        let nodes = ScriptedTransport([refusal, .succeeded()])
        nodes.tokens = ["old", "old", "", "new"]
        #expect(CommitTests().commit(on: nodes) == nil)
        #expect(secrets(nodes) == ["old", "new"])
    }

    @Test(arguments: [("old", "42501"), ("", "F0000")])
    func theWaitEnds(content: String, expected: String) throws {
        let nodes = ScriptedTransport([refusal])
        nodes.tokens = ["old", content]
        let transaction = try nodes.begin()
        try transaction.write(nil, over: Users.row(1))
        #expect(state { try transaction.commit() } == expected)
    }

    @Test func aTokenFileHoldsExactlyOneToken() {
        let long = String(repeating: "a", count: 9_000)
        for content in ["\n", "one\r\ntwo", long, "a.\(long).\(long)"] {
            let nodes = ScriptedTransport([])
            nodes.tokens = [content]
            #expect(state { try nodes.begin() } == "F0000")
        }
        let nodes = ScriptedTransport([.succeeded()])
        nodes.tokens = ["a.\(long).b"]
        #expect(CommitTests().commit(on: nodes) == nil)
        #expect(secrets(nodes) == nodes.tokens)
    }
}
