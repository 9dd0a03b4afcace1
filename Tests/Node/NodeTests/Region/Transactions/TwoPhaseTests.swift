// Two-phase commit on one node, with one key in each part.
import API
import Base
import Node
import Storage
import Testing
import Transactions

@Suite struct TwoPhaseTests {
    private static let json: [HeaderName: String] = [.contentType: "application/json"]
    private static let named = json.merging([.idempotencyKey: "payment"]) { $1 }
    private static let transfer = """
        {"then":[{"op":"increment","key":"c","delta":1},{"op":"increment","key":"a","delta":1},
        {"op":"increment","key":"d","delta":1},{"op":"increment","key":"b","delta":1}]}
        """

    private static func host(_ store: TestStore = TestStore()) -> NodeHost {
        NodeHost(store: store, commitLimits: CommitLimits(keys: 1))
    }

    private static func lockCount(_ host: borrowing NodeHost) throws -> Int {
        try #require(try PartLock.all(in: host.engine.view(), tier: .disk)).count
    }

    private static func values(_ host: inout NodeHost) -> Set<String> {
        let reads = ["a", "b", "c", "d"].map { host.send(.get, "/v1/kv/\($0)") }
        host.pass(Limits.lockTimeToLive)
        let responses = host.responses
        return Set(
            reads.map { responses[$0]?.first.map { $0.status == 404 ? "0" : $0.text } ?? "hangs" })
    }

    private static func drawTransaction(_ generator: inout SeededGenerator) -> String {
        func draw(_ count: Int) -> Int { Int.random(in: 0..<count, using: &generator) }
        func key() -> String { #""key":"k\#(draw(4))\#(draw(2))""# }
        func operation() -> String {
            switch draw(9) {
            case 0: #"{"op":"get",\#(key())}"#
            case 1: #"{"op":"delete",\#(key()),"return_previous":true}"#
            case 2: #"{"op":"scan","prefix":"k\#(draw(4))"}"#
            case 3: #"{"op":"delete_range","prefix":"k\#(draw(4))"}"#
            case 4: #"{"op":"touch",\#(key()),"ttl_seconds":60}"#
            case 5, 6: #"{"op":"increment",\#(key()),"delta":1}"#
            default: #"{"op":"put",\#(key()),"value":"\#(["1", "1", "2", "x"][draw(4)])"}"#
            }
        }
        func list(_ count: Int, _ element: () -> String) -> String {
            (0..<count).map { _ in element() }.joined(separator: ",")
        }
        let compare = list(1 + draw(2)) { #"{\#(key()),"exists":\#(draw(2) == 0)}"# }
        let (then, otherwise) = (list(1 + draw(6), operation), list(draw(5), operation))
        return #"{"compare":[\#(compare)],"then":[\#(then)],"otherwise":[\#(otherwise)]}"#
    }

    @Test func responsesAreThoseOfOnePhase() throws {
        var one = NodeHost()
        var two = Self.host()
        var generator = SeededGenerator(seed: 7)
        var successes = 0
        for _ in 0..<200 {
            let body = Self.drawTransaction(&generator)
            let texts = [
                one.run(.post, "/v1/txn", body, Self.json),
                two.run(.post, "/v1/txn", body, Self.json),
                one.run(.get, "/v1/scan"), two.run(.get, "/v1/scan"),
            ].map { $0?.text.replacing(/"[0-9]{18}"/, with: "V") }
            try #require(texts[0] == texts[1] && texts[2] == texts[3], "\(body)")
            if texts[0]?.contains(#""succeeded":true"#) == true { successes += 1 }
        }
        #expect(successes > 30)
        #expect(two.core.units.shard.heldResource == nil)
        let metrics = two.run(.get, "/metrics")?.text ?? ""
        #expect(metrics.contains(/martlet_txn_restarts_total [1-9]/))
    }

    /// The node restarts after each number of turns, and so between any two steps.
    @Test func aStoppedCoordinatorLeavesAllOrNothing() throws {
        var resolved: Set<String> = []
        for turns in 0..<24 {
            var before = Self.host()
            let exchange = before.send(.post, "/v1/txn", Self.transfer, Self.named)
            for _ in 0..<turns { before.turn() }
            var host = Self.host(before.store.restarted)
            let wasLocked = try Self.lockCount(host) > 0
            let values = Self.values(&host)
            #expect(values == ["1"] || values == ["0"] && before.responses[exchange] == nil)
            #expect(try Self.lockCount(host) == 0)
            if wasLocked { resolved.formUnion(values) }
            #expect(host.run(.post, "/v1/txn", Self.transfer, Self.named)?.status == 200)
            #expect(Self.values(&host) == ["1"])
        }
        #expect(resolved == ["0", "1"])
    }

    @Test func competingTransactionsAllCommit() {
        var host = Self.host()
        let exchanges = (0..<12).map { client in
            let keys = ["0\(client)", "a", "b", "c", "d"]
            let list = keys.map { #"{"op":"increment","key":"\#($0)","delta":1}"# }
            let body = #"{"then":[\#(list.joined(separator: ","))]}"#
            return host.send(.post, "/v1/txn", body, Self.json)
        }
        host.settle()
        for exchange in exchanges { #expect(host.responses[exchange]?.map(\.status) == [200]) }
        #expect(Self.values(&host) == ["12"])
    }

    /// The range delete waits for a lock, and the put after it would not.
    @Test func aBatchKeepsItsOrderBehindALock() throws {
        var host = Self.host()
        _ = host.send(.post, "/v1/txn", Self.transfer, Self.json)
        for _ in 0..<20 where try Self.lockCount(host) == 0 { host.turn() }
        let body = """
            {"ops":[{"op":"delete_range","start":"a","end":"z"},{"op":"put","key":"y","value":"1"}]}
            """
        #expect(host.run(.post, "/v1/batch", body, Self.json)?.status == 200)
        #expect(host.run(.get, "/v1/kv/y")?.text == "1")
    }

    @Test func aClientThatLeavesKeepsNoLock() throws {
        for turns in 0..<16 {
            var host = Self.host()
            let exchange = host.send(.post, "/v1/txn", Self.transfer, Self.json)
            for _ in 0..<turns { host.turn() }
            host.handle(.gateway(.cancelled(exchange)))
            host.settle()
            #expect(try Self.lockCount(host) == 0)
            #expect(host.core.units.shard.heldResource == nil)
            #expect([["0"], ["1"]].contains(Self.values(&host)))
        }
    }

    @Test func aFullDiskRefusesOnlyPrewrites() throws {
        var statuses: Set<Int> = []
        for turns in 0..<16 {
            var host = Self.host()
            let exchange = host.send(.post, "/v1/txn", Self.transfer, Self.json)
            for _ in 0..<turns { host.turn() }
            host.handle(.shard(.diskSpace(.seen(free: 0))))
            host.settle()
            let status = host.responses[exchange]?.first?.status ?? 0
            statuses.insert(status)
            #expect(try Self.lockCount(host) == 0)
            #expect(Self.values(&host) == [status == 200 ? "1" : "0"])
        }
        #expect(statuses == [200, 507])
    }

    @Test func aValueThatExpiresUnderALockIsComparedAgain() throws {
        var host = Self.host()
        _ = host.run(.put, "/v1/kv/a?ttl_seconds=1", "mine")
        let body = """
            {"compare":[{"key":"a","value":"mine"}],"then":[{"op":"put","key":"b","value":"1"}]}
            """
        let exchange = host.send(.post, "/v1/txn", body, Self.json)
        for _ in 0..<20 where try Self.lockCount(host) == 0 { host.turn() }
        try #require(try Self.lockCount(host) == 1)
        host.pass(.milliseconds(1_500))
        #expect(host.responses[exchange]?.first?.text.contains(#""succeeded":false"#) == true)
        #expect(host.run(.get, "/v1/kv/b")?.status == 404)
    }

    @Test func aConflictIsRecordedForItsName() throws {
        var host = Self.host()
        let version = host.run(.get, "/v1/version")?.text.filter(\.isNumber) ?? ""
        _ = host.run(.put, "/v1/kv/plan/x", "1")
        let body = """
            {"read_version":"\(version)","read_ranges":[{"prefix":"plan/"}],
            "ops":[{"op":"put","key":"a","value":"1"}]}
            """
        for _ in 0..<2 {
            let response = host.run(.post, "/v1/commit", body, Self.named)
            #expect(response?.status == 409 && response?.text.contains("plan/x") == true)
        }
        #expect(host.run(.get, "/metrics")?.text.contains("martlet_txn_replays_total 1") == true)
        #expect(Self.values(&host) == ["0"])
    }
}
