// Where the records of a request with an `Idempotency-Key` are, and what a question learns of them.
import API
import Base
import Commands
import Node
import Testing
import Transactions

@Suite struct NamedRequestTests {
    private static let day = Limits.outcomeKeptSeconds * 1_000

    private static func increments(_ keys: [String]) -> String {
        let operations = keys.map { #"{"op":"increment","key":"\#($0)"}"# }
        return #"{"then":[\#(operations.joined(separator: ","))]}"#
    }

    /// The id of a request for a key below `m`, whose leader receives it or not.
    private func lose(
        _ body: String, isReceived: Bool, at gateway: ClusterGateway
    ) throws -> String {
        gateway.holds = { if case .transaction = $0 { !isReceived } else { false } }
        gateway.replaces = {
            if case .transaction = $0 { .refused(.outcomeUnknown("")) } else { $0 }
        }
        let lost = try gateway.run(.post, "/v1/txn?timeout_ms=500", body, name: "p").text
        gateway.dropHeld()
        (gateway.holds, gateway.replaces) = ({ _ in false }, { $0 })
        let words = lost.split(separator: "\"")
        return String(words[try #require(words.firstIndex(of: "txn_id"), "\(lost)") + 2])
    }

    /// The border of the regions is at `m`.
    @Test(arguments: [["a", "b"], ["b", "a"], ["a", "z"], ["z", "a"], ["z", "a", "y"]])
    func anotherOrderOfTheOperationsIsRefused(_ keys: [String]) throws {
        let gateway = try ClusterGateway.divided()
        let first = try gateway.run(.post, "/v1/txn", Self.increments(keys), name: "p")
        #expect(first.status == 200)
        let other = try gateway.run(.post, "/v1/txn", Self.increments(keys.reversed()), name: "p")
        #expect(other.problem == .idempotencyKeyReused && other[.replayed] == nil)
        let again = try gateway.run(.post, "/v1/txn", Self.increments(keys), name: "p")
        #expect(again.body == first.body && again[.replayed] != nil)
        for key in keys { #expect(try gateway.value(key) == "1") }
    }

    /// History: (1) the primary commits, (2) the coordinator dies before it finishes the other
    /// parts, (3) the client repeats the request in another order.
    @Test func aResolverMarksTheNameAsTaken() throws {
        let gateway = try ClusterGateway.divided()
        gateway.holds = {
            if case .commitStep(.finish(let id, _, _)) = $0 { id.part > 0 } else { false }
        }
        #expect(
            try gateway.run(.post, "/v1/txn", Self.increments(["z", "a"]), name: "p").status == 200)
        gateway.restart()
        gateway.dropHeld()
        gateway.holds = { _ in false }
        let other = try gateway.run(.post, "/v1/txn", Self.increments(["a", "z"]), name: "p")
        #expect(other.problem == .idempotencyKeyReused)
        #expect(try gateway.value("a") == "1")
    }

    /// The id is that of an earlier program, for the key `balance` and the name `payment-1`.
    @Test func theOutcomeIsAtTheFirstKey() throws {
        let gateway = try ClusterGateway.divided()
        try gateway.run(.post, "/v1/txn", Self.increments(["balance", "a"]), name: "payment-1")
        let asked = try gateway.run(.get, "/v1/txns/B2JhbGFuY2UJcGF5bWVudC0xJAshSZa2cSU")
        #expect(asked.text.contains(#""state":"committed""#), "\(asked.text)")
    }

    @Test(arguments: [("/v1/delete-range", ""), ("/v1/undo", #","time":"2023-11-14T22:13:21Z""#)])
    func anEmptyRangeIsRecordedInItsRegion(path: String, state: String) throws {
        let gateway = try ClusterGateway.divided()
        let body = #"{"start":"x","end":"x"\#(state)}"#
        let first = try gateway.run(.post, path, body, name: "p")
        #expect(first.status == 200, "\(first.text)")
        #expect(try gateway.run(.post, path, body, name: "p")[.replayed] != nil)
    }

    @Test func theRecordOfAnEmptyRangeByAnEarlierProgramIsFound() {
        var host = ShardHost()
        let key = Key(utf8: "x")
        let replays = [Key.least, key].map { anchor in
            let transaction = Transaction(
                then: [.deleteRange(KeyRange(start: key, end: key), dryRun: false)],
                identity: .init(anchor: anchor, name: [1], fingerprint: Fingerprint(of: [])))
            guard case .transaction(let outcome)? = host.run(.transaction(transaction)) else {
                return false
            }
            return outcome.isReplayed
        }
        #expect(replays == [false, true])
    }

    @Test(arguments: [true, false]) func aQuestionLearnsTheOutcome(isReceived: Bool) throws {
        let gateway = try ClusterGateway.divided()
        let id = try lose(Self.increments(["a"]), isReceived: isReceived, at: gateway)
        let asked = try gateway.run(.post, "/v1/txns/\(id)").text
        let state = isReceived ? "committed" : "not_committed"
        #expect(asked.contains(#""txn_id":"\#(id)","state":"\#(state)""#), "\(asked)")
        #expect(!asked.contains("hint"))
        let again = try gateway.run(.post, "/v1/txn", Self.increments(["a"]), name: "p")
        #expect(again.problem == (isReceived ? nil : .transactionAborted))
    }

    @Test func aQuestionDoesNotLearnTheOutcomeOfAnotherRequest() throws {
        let gateway = try ClusterGateway.divided()
        try gateway.run(.post, "/v1/txn", Self.increments(["a"]), name: "p")
        let id = try lose(Self.increments(["a", "b"]), isReceived: false, at: gateway)
        #expect(try gateway.run(.post, "/v1/txns/\(id)").problem == .idempotencyKeyReused)
    }

    /// The clock is set back while the gateway dates the request; the time of a region never is.
    @Test(arguments: [true, false]) func aLateQuestionDeniesNothing(isRecorded: Bool) throws {
        let gateway = try ClusterGateway.divided()
        gateway.cluster.wallOrigin -= Self.day
        let id = try lose(Self.increments(["a"]), isReceived: isRecorded, at: gateway)
        gateway.cluster.wallOrigin += Self.day
        let asked = try gateway.run(.get, "/v1/txns/\(id)")
        #expect(asked.problem == (isRecorded ? nil : .outcomeExpired), "\(asked.text)")
        // The question has written no cancellation, which would claim that nothing was written.
        #expect(try gateway.run(.post, "/v1/txn", Self.increments(["a"]), name: "p").status == 200)
    }

    @Test func aClockThatIsAheadDoesNotProlongAnID() throws {
        let ids = try [1, 2].map { (days: UInt64) in
            let gateway = try ClusterGateway.divided()
            gateway.cluster.wallOrigin += days * Self.day
            return try lose(Self.increments(["a"]), isReceived: true, at: gateway)
        }
        #expect(ids[0] == ids[1])
    }

    @Test func aFailedIncrementIsNamedAcrossRegions() throws {
        let gateway = try ClusterGateway.divided()
        try gateway.run(.put, "/v1/kv/z", "text")
        for keys in [["a", "z"], ["y", "z"]] {
            let failed = try gateway.run(.post, "/v1/txn", Self.increments(keys)).text
            #expect(failed.contains(#""key":"z""#) && failed.contains("/then/1"), "\(failed)")
        }
    }

    @Test func numbersAreComparedAcrossRegions() throws {
        let gateway = try ClusterGateway.divided()
        try gateway.run(.put, "/v1/kv/a", "50")
        let compare = #""compare":[{"key":"z","not_equal":"x"},{"key":"a","at_least":30}]"#
        let then =
            #""then":[{"op":"increment","key":"a","delta":-30},{"op":"increment","key":"z"}]"#
        let bodies = [
            "{\(compare)}", "{\(compare),\(then)}", "{\(compare),\(then)}", "{\(compare)}",
        ]
        let answers = try bodies.map { try gateway.run(.post, "/v1/txn", $0).text }
        #expect(answers.map { $0.contains(#""succeeded":true"#) } == [true, true, false, false])
        #expect(answers[3].contains(#""failed_compare":1"#))
        #expect(try gateway.value("a") == "20")
    }
}
