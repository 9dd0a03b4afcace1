// A gateway whose leader runs an earlier program, which is sent nothing that it does not know.
import API
import Base
import Commands
import Node
import Raw
import Replication
import Testing
import Transactions

@Suite struct GatewayLevelTests {
    private let other = StoreID(2)

    private func levels(_ level: ProgramLevel) -> ClusterLevel {
        var levels = ClusterLevel()
        levels[other] = level
        return levels
    }

    /// Hands the gateway what it has sent to itself, as a host does.
    private func deliver(_ host: inout LoneGateway) {
        guard let envelope = host.sent.last, envelope.to.store == nil, case .reply = envelope.body
        else { return }
        host.step(.received(envelope))
    }

    private func text(_ host: borrowing LoneGateway) -> String {
        String(decoding: host.responses.last?.body ?? [], as: UTF8.self)
    }

    @Test func anUnknownCommandIsRefusedWithTheNameOfTheStore() {
        var host = LoneGateway()
        host.leads(.store(other))
        host.step(.levels(levels(.release1)))
        host.ask(.post, "/v1/raw/increment", #"{"key":"n"}"#)
        deliver(&host)
        #expect(host.targets.isEmpty)
        #expect(host.statuses == [503])
        let refusal = text(host)
        #expect(refusal.contains("\"code\":\"store_outdated\""), "\(refusal)")
        #expect(refusal.contains("Store 2 "), "\(refusal)")
        host.step(.levels(levels(.current)))
        host.ask(.post, "/v1/raw/increment", #"{"key":"n"}"#)
        #expect(host.targets == [other])
        host.answer(.raw(.incremented(1, expiresAt: nil)), from: other)
        #expect(host.statuses == [503, 200])
        let isIdle = host.isIdle
        #expect(isIdle)
    }

    @Test func theRestOfABatchIsCarriedOut() {
        var host = LoneGateway()
        host.leads(.store(other))
        host.step(.levels(levels(.release1)))
        host.ask(
            .post, "/v1/raw/batch",
            #"{"ops":[{"op":"touch","key":"a","ttl_seconds":9},{"op":"put","key":"b","value":"2"},"#
                + #"{"op":"get","key":"b"},{"op":"increment","key":"n"}]}"#)
        guard case .request(let request)? = host.sent.last?.body else {
            Issue.record("nothing was sent")
            return
        }
        #expect(request.commands == [.raw(.put(RawPut(key: Key(utf8: "b"), value: [0x32])))])
        // That store did not lead, so the batch is sent again, without the touch.
        host.answer(.refused(.noLeader), from: other)
        host.leads(.store(other))
        host.answer(.raw(.written(previous: nil)), from: other)
        host.answer(.raw(.found(RawValue(value: [0x32]))), from: other)
        deliver(&host)
        #expect(host.targets == [other, other, other])
        #expect(host.statuses == [200])
        let answer = text(host)
        #expect(answer.contains("\"failed\":2"), "\(answer)")
        #expect(answer.contains("\"value\":\"2\""), "\(answer)")
        #expect(answer.split(separator: "store_outdated\",\"detail").count == 3, "\(answer)")
        let isIdle = host.isIdle
        #expect(isIdle)
    }

    @Test(arguments: [#""not_equal":"x""#, #""at_least":30"#])
    func aNewComparisonIsNotSentToAnEarlierProgram(_ condition: String) {
        var host = LoneGateway()
        host.leads(.store(other))
        host.step(.levels(levels(.release2)))
        host.ask(.post, "/v1/txn", #"{"compare":[{"key":"n",\#(condition)}]}"#)
        deliver(&host)
        #expect(host.targets.isEmpty)
        #expect(host.statuses == [503])
    }

    @Test func aPrewriteHasTheLevelOfItsComparisons() {
        let key = Key(utf8: "n")
        let id = LockID(start: .zero, part: 0, anchor: key)
        let levels = [.present, .number(.less, 1)].map {
            (expectation: Transaction.Comparison.Expectation) in
            let work = Transaction(comparisons: [.init(key, expectation)], then: [])
            let prewrite = Prewrite(id: id, primary: id, work: work, canWait: true)
            return Command.commitStep(.prewrite(prewrite)).level
        }
        #expect(levels == [.release2, .release3])
    }

    /// The client may ask any node, and an earlier program refuses an id with a time.
    @Test func anIDHasTheEarlierFormWhileAnEarlierProgramIsConnected() {
        var host = LoneGateway()
        host.leads(.store(other))
        for level in [ProgramLevel.release2, .current] {
            host.step(.levels(levels(level)))
            host.ask(.put, "/v1/kv/late", "1", name: "late")
            host.answer(.refused(.outcomeUnknown("a test")), from: other)
            let answer = text(host)
            #expect(answer.contains(#""txn_id":"BGxhdGUEbGF0Z"#), "\(answer)")
            #expect(answer.contains(#""BGxhdGUEbGF0ZaoYKxw6L_M8""#) == (level == .release2))
        }
    }

    /// The host refuses it if the connection that it finds is of an earlier level.
    @Test func withoutAConnectionNothingIsKnown() {
        var host = LoneGateway()
        host.leads(.store(other))
        host.ask(.post, "/v1/raw/increment", #"{"key":"n"}"#)
        #expect(host.targets == [other])
    }
}
