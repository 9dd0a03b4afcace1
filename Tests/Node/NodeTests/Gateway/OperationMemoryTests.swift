// Batches of small writes wait unparsed while the disk stalls and their memory is used up.
import API
import Base
import Node
import Testing
import Transactions

@Suite struct OperationMemoryTests {
    private static let least = MemoryScale(availableBytes: 0, of: 1)
    private static let operations = Limits.operationsPerBatch
    private static let batch = BatchTurnTests.batch(
        #"{"op":"delete","key":"k"}"#, count: operations)
    /// A batch begins while any memory is free.
    private static let admitted =
        Limits.heldBytesPerCoreMin / Limits.bytesPerOperation / operations + 1

    private func send(to host: inout NodeHost, timeout: Int = 60) -> ExchangeID {
        let exchange = host.send(
            .post, "/v1/raw/batch", Self.batch,
            [.contentType: "application/json", .requestTimeout: "\(timeout)"])
        host.endTurn()
        return exchange
    }

    private func fill(_ host: inout NodeHost) -> [ExchangeID] {
        host.heldTasks = []
        return (0..<Self.admitted).map { _ in send(to: &host) }
    }

    @Test func aBatchIsParsedAgainWhenAnotherHasEnded() {
        var host = NodeHost(memory: Self.least)
        let (running, waiting) = (fill(&host), send(to: &host))
        let put = host.send(.put, "/v1/raw/kv/small", "v")
        #expect(host.heldTasks?.isEmpty == true)
        for _ in 0..<10 { host.turn() }
        #expect((running + [put]).allSatisfy { host.responses[$0]?.first?.status == 200 })
        #expect(host.responses[waiting] == nil)
        for task in host.heldTasks ?? [] { host.handle(.gateway(.computed(task.run()))) }
        host.settle()
        #expect(host.responses[waiting]?.map(\.status) == [200])
        let isIdle = host.core.units.gateway.isIdle && host.core.units.shard.heldResource == nil
        #expect(isIdle)
    }

    @Test func aWaitingBatchEndsAtItsTimeoutOrWithItsClient() {
        var host = NodeHost(memory: Self.least)
        _ = fill(&host)
        let (impatient, leaving) = (send(to: &host, timeout: 1), send(to: &host))
        host.handle(.gateway(.cancelled(leaving)))
        host.now.instant = host.now.instant + .seconds(2)
        host.endTurn()
        #expect(host.responses[impatient]?.map(\.status) == [429])
        host.settle()
        #expect(host.released == [leaving] && host.heldTasks?.isEmpty == true)
        let isIdle = host.core.units.gateway.isIdle
        #expect(isIdle)
    }
}
