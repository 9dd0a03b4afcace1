// A gateway coordinates one large transaction at a time.
import API
import Base
import Node
import Storage
import Testing
import Transactions

@Suite struct LargeCommitTests {
    private static let limits = CommitLimits(keys: 1, bytes: 100)

    private func send(
        _ name: String, valueBytes: Int = 100, to host: inout NodeHost
    ) -> ExchangeID {
        let value = String(repeating: "v", count: valueBytes)
        let puts = (0..<4).map { #"{"op":"put","key":"\#(name)\#($0)","value":"\#(value)"}"# }
        let body = #"{"then":[\#(puts.joined(separator: ","))]}"#
        return host.send(.post, "/v1/txn", body, [.contentType: "application/json"])
    }

    @Test(arguments: [(100, 4), (1, 12)])
    func onlyLargeTransactionsWait(valueBytes: Int, expectedLocks: Int) throws {
        var host = NodeHost(commitLimits: Self.limits)
        let exchanges = ["a", "b", "c"].map { send($0, valueBytes: valueBytes, to: &host) }
        var mostLocks = 0
        for _ in 0..<200 {
            host.turn()
            let locks = try PartLock.all(in: host.engine.view(), tier: .disk)
            mostLocks = max(mostLocks, locks?.count ?? 0)
        }
        #expect(mostLocks == expectedLocks)
        let responses = host.responses
        for exchange in exchanges { #expect(responses[exchange]?.map(\.status) == [200]) }
    }

    @Test(arguments: [0, 1, 2]) func theOthersContinueIfAClientLeaves(leaving: Int) {
        var host = NodeHost(commitLimits: Self.limits)
        let exchanges = ["a", "b", "c"].map { send($0, to: &host) }
        host.handle(.gateway(.cancelled(exchanges[leaving])))
        host.settle()
        let (released, isIdle) = (host.released, host.core.units.gateway.isIdle)
        #expect(released == [exchanges[leaving]] && isIdle)
        let statuses = ["a", "b", "c"].map { host.run(.get, "/v1/kv/\($0)3")?.status }
        #expect(statuses == (0..<3).map { $0 == leaving ? 404 : 200 })
    }
}
