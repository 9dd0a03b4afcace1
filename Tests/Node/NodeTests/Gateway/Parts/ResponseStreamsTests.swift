// The streamed responses of a gateway: their steps, and the order in which they continue.
import API
import Base
import DequeModule
import Node
import Testing

@Suite struct ResponseStreamsTests {
    private var streams = ResponseStreams()
    private let clients = [7, 3, 5].map { ExchangeID(slot: $0, generation: 0, stream: 1) }

    init() {
        for client in clients {
            streams.open(
                ExchangeContext(
                    exchange: client, method: .get, route: .scan, requestID: [],
                    startedAt: Fixture.start))
        }
    }

    @Test mutating func theSummaryHasTheBeginningAndTheBytes() {
        var effects: Effects = []
        let head = Response(status: 200, contentType: .ndjson)
        streams.begin(clients[0], with: head, at: Fixture.start, into: &effects)
        streams.send([1, 2], on: clients[0], into: &effects)
        streams.send([3], on: clients[0], into: &effects)
        let steps = effects.compactMap { effect -> StreamStep? in
            if case .stream(_, let step, _) = effect { step } else { nil }
        }
        #expect(steps == [.begin(head), .part([1, 2]), .part([3])])
        let (summary, again) = (streams.close(clients[0]), streams.close(clients[0]))
        #expect(summary?.byteCount == 3 && summary?.begunAt == Fixture.start && again == nil)
        #expect(streams[clients[1]]?.begunAt == nil)
        #expect(streams.exchanges == [clients[1], clients[2]])
    }

    @Test mutating func readyStreamsTakeTurns() {
        #expect(streams.nextDeadline == .distantFuture)
        for index in [2, 0, 2, 1] { streams.markReady(clients[index], at: Fixture.start) }
        #expect(streams.nextDeadline == Fixture.start)
        _ = streams.close(clients[0])
        streams.markReady(clients[0], at: Fixture.start)
        let first = streams.nextReady()
        streams.markReady(clients[2], at: Fixture.start)
        let order = [first, streams.nextReady(), streams.nextReady(), streams.nextReady()]
        #expect(order == [clients[2], clients[1], clients[2], nil])
        #expect(streams.nextDeadline == .distantFuture)
    }
}
