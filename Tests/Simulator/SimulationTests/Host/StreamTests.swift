// The simulated connection of a stream delivers its steps in order, and notices a wrong one.
import API
import Base
import Simulation
import Testing

@Suite struct StreamTests {
    static let exchange = ExchangeID(slot: 1, generation: 1, stream: 1)
    static let begin = StreamStep.begin(Response(status: 200, contentType: nil))
    static let part = StreamStep.part([1])

    func opened() -> SimStreams {
        var streams = SimStreams(generator: SeededGenerator(seed: 1))
        streams.open(Self.exchange, pace: .prompt)
        return streams
    }

    func checkers(_ steps: StreamStep...) -> [CheckerName] {
        var streams = opened()
        let found = steps.compactMap { streams.send($0, on: Self.exchange) }
        return (found.first ?? streams.checkWaits(Self.exchange)).map { [$0.checker] } ?? []
    }

    @Test func stepsOutOfOrderAreFound() {
        #expect(checkers(Self.begin, Self.part, .end) == [])
        #expect(checkers(Self.part) == [.answers])
        #expect(checkers(Self.begin, Self.begin) == [.answers])
        #expect(checkers(Self.begin, .abort, Self.part) == [.answers])
    }

    @Test func aGatewayThatDoesNotWaitIsFound() {
        #expect(checkers(Self.begin) == [])
        #expect(checkers(Self.begin, Self.part) == [.bounds])
    }

    @Test func aStalledClientReadsNothingAndLosesNothing() {
        var streams = opened()
        _ = [Self.begin, Self.part].map { streams.send($0, on: Self.exchange) }
        streams.setStalled(true, Self.exchange)
        let stalled = streams.beginRead(of: Self.exchange, hurries: true)
        #expect(stalled == nil)
        streams.setStalled(false, Self.exchange)
        let steps = (0..<3).map { _ in
            streams.beginRead(of: Self.exchange, hurries: true).flatMap { _ in
                streams.finishRead(of: Self.exchange)
            }
        }
        #expect(steps == [Self.begin, Self.part, nil])
    }
}
