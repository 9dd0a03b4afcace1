// The writes of one turn travel together, and share nothing but their log entry.
import API
import Node
import Testing

@Suite struct RunTests {
    @Test(arguments: ["/v1/kv/", "/v1/raw/kv/"])
    func aTurnTakesOneEnvelopeEachWay(_ path: String) {
        var host = NodeHost()
        #expect(host.run(.put, path + "first", "v")?.status == 200)
        host.runLengths = []
        let sent = (0..<20).map { host.send(.put, path + "\($0)", "v") }
        host.settle()
        #expect(host.runLengths.filter { $0 > 1 } == [20, 20])
        #expect(sent.map { host.responses[$0]?.map(\.status) } == sent.map { _ in [200] })
    }

    @Test func aLoneWriteLeavesInItsOwnTurn() {
        var host = NodeHost()
        let sent = host.send(.put, "/v1/raw/kv/k", "v")
        host.turn()
        #expect(host.responses[sent]?.first?.status == 200)
    }

    @Test func aMemberThatWaitsFailsOrIsCancelledLeavesTheOthersAlone() {
        var host = NodeHost()
        let lock = #"{"ops":[{"op":"get","key":"held","lock":true}]}"#
        let begun = host.run(.post, "/v1/txns", lock, [.contentType: "application/json"])
        #expect(begun?.status == 201)
        let sent = [
            host.send(.put, "/v1/kv/held", "v"), host.send(.put, "/v1/kv/a", "v", [.ifMatch: "*"]),
            host.send(.put, "/v1/kv/b", "v"), host.send(.put, "/v1/kv/c", "v"),
        ]
        host.handle(.gateway(.cancelled(sent[2])))
        host.settle()
        #expect(sent.map { host.responses[$0]?.first?.status } == [nil, 412, nil, 200])
    }
}
