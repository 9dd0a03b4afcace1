// The phases, the cancellation and the limits of requests at a gateway and its shard, on a clock
// that only the test advances.
import API
import Base
import Foundation
import Node
import Placement
import Replication
import Testing
import TokenRules

extension NodeHost {
    fileprivate mutating func wait(_ milliseconds: Int) {
        now.instant = now.instant + .milliseconds(milliseconds)
    }

    fileprivate func timing(_ exchange: ExchangeID) -> String {
        String(decoding: responses[exchange]?.first?[.serverTiming] ?? [], as: UTF8.self)
    }

    fileprivate func code(_ exchange: ExchangeID) -> ProblemCode? {
        responses[exchange]?.first?.problem
    }

    fileprivate func running() -> [RequestSummary] {
        core.units.gateway.runningRequests(Inquiry(.requests), at: now)
    }

    /// Further requests use a token with 1,000 units of work per second.
    fileprivate mutating func limitWork() {
        var terms = TokenTerms(role: .admin)
        terms.workPerSecond = 1_000
        let copy = AccessCopy(.of(.named("shop", terms)), confirmedAt: now.instant)
        let notice = Envelope(
            from: Self.shardAddress, to: Self.gatewayAddress, body: .toGateway(.tokens(copy)))
        handle(.received(notice))
        sender = Sender(.secret(.of("shop")))
    }
}

@Suite struct RequestCostTests {
    private let timed: [HeaderName: String] = [.timing: "true"]

    @Test func aWriteReportsEachWait() {
        var host = NodeHost()
        let put = host.send(.put, "/v1/raw/kv/a", "1", timed)
        host.wait(1)
        host.endTurn()
        host.wait(20)
        for event in host.store.syncLog() { host.handle(.shard(event)) }
        host.endTurn()
        host.wait(300)
        host.settle()
        let timing = host.timing(put)
        let phases = "total;dur=321, queue;dur=1, sync;dur=20, apply;dur=300"
        #expect(timing == phases + ", work;desc=5, store;desc=1, region;desc=1")
    }

    @Test func aReadReportsItsThreadAndItsWork() {
        var host = NodeHost()
        host.readCost = ReadCost(looks: 70, microseconds: 2_500)
        let count = host.send(.get, "/v1/raw/count", nil, timed)
        host.wait(10)
        host.settle()
        let timing = host.timing(count)
        #expect(timing.hasPrefix("total;dur=10, queue;dur=7.5, read;dur=2.5, work;desc=72"))
    }

    @Test func aRequestIsSlowAlthoughItsClientHasLeft() {
        var host = NodeHost()
        host.core.units.setSlowThreshold(nanoseconds: 300_000_000)
        _ = host.run(.put, "/v1/raw/kv/fast", "1")
        let put = host.send(.put, "/v1/raw/kv/a" + String(repeating: "%C3%A9", count: 100), "1")
        host.endTurn()
        host.wait(400)
        host.handle(.gateway(.cancelled(put)))
        let slow = host.news.compactMap { if case .slow(let one) = $0 { one } else { nil } }
        #expect(slow.map(\.status) == [499])
        #expect(slow.first?.cost.phases[.sync] == 400_000 && slow.first?.key?.count == 127)
    }

    @Test func anIdNamesOneRequest() {
        var host = NodeHost()
        let first = host.send(.get, "/v1/raw/count", nil, [.requestID: "same"])
        let second = host.send(.get, "/v1/raw/count", nil, [.requestID: "same"])
        let ids = host.running().map(\.id)
        var ofEarlierStart = ids[0]
        ofEarlierStart.start.milliseconds -= 1
        host.handle(.gateway(.interrupted(ofEarlierStart)))
        host.handle(.gateway(.interrupted(ids[1])))
        // It takes the place of the second one.
        let third = host.send(.get, "/v1/raw/count", nil, [.requestID: "same"])
        host.handle(.gateway(.interrupted(ids[1])))
        host.settle()
        let (codes, stopped) = (
            [host.code(first), host.code(second), host.code(third)], host.stopped
        )
        #expect(codes == [nil, .requestCancelled, nil] && stopped.count == 1)
        #expect(RunningRequestID(ids[1].text) == ids[1])
    }

    @Test(arguments: [(1, 100), (1_000, 4)])
    func countsWaitUntilTheFirstAreCharged(looks: Int, served: Int) {
        var host = NodeHost()
        host.limitWork()
        host.readCost = ReadCost(looks: looks)
        for _ in 0..<100 { _ = host.send(.get, "/v1/raw/count") }
        host.endTurn()
        let begun = host.reads.count
        host.settle()
        let codes = host.responses.values.map { $0[0].problem }
        #expect(begun == 4 && codes.count { $0 == nil } == served)
        #expect(codes.count { $0 == .rateLimited } == 100 - served)
    }

    @Test func aClientThatLeavesStillPays() {
        var host = NodeHost()
        host.limitWork()
        host.readCost = ReadCost(looks: 3_000)
        let count = host.send(.get, "/v1/raw/count")
        host.handle(.gateway(.cancelled(count)))
        host.settle()
        let early = host.run(.get, "/v1/raw/kv/a")?.problem
        host.wait(2_002)
        let later = host.run(.get, "/v1/raw/kv/a")?.problem
        #expect(early == .rateLimited && later == .keyNotFound)
    }

    @Test func theLimitHoldsOverTime() {
        var host = NodeHost()
        host.limitWork()
        host.readCost = ReadCost(looks: 498)
        for _ in 0..<100 {
            for _ in 0..<8 { _ = host.send(.get, "/v1/raw/count") }
            host.settle()
            host.wait(500)
        }
        let work = 500 * host.responses.values.count { $0[0].status == 200 }
        #expect((48_000...53_000).contains(work))
    }
}
