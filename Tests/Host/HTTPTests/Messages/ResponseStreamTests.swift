// The unsent parts of a streamed response, without a session.
import API
import Base
import HTTP
import Logging
import Testing

@Suite struct ResponseStreamTests {
    private let state = FrontState(
        settings: FrontSettings(connections: 1), names: .seeded(1),
        logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })

    private func pass(_ duration: Duration) {
        for _ in 0..<duration.components.seconds { state.advanceTick() }
    }

    @Test func partsLeaveInOrderAndCountUntilThen() {
        let stream = ResponseStream(state: state)
        for part: Bytes in [[1, 2, 3], [], [4]] { stream.add(.part(part)) }
        #expect(state.counters.responseBytesHeld == 4)
        var sent = Bytes()
        let counts = (0..<4).map { _ in stream.take(upTo: 2) { sent += $0 } }
        #expect(counts == [2, 1, 1, 0] && sent == [1, 2, 3, 4])
        #expect(state.counters.responseBytesHeld == 0)
        stream.add(.part([5]))
        stream.discard()
        stream.add(.part([6]))
        #expect(state.counters.responseBytesHeld == 0 && stream.ending == .aborted)
    }

    @Test func theProducerIsToldOncePerPartWhenLittleIsUnsent() {
        let stream = ResponseStream(state: state)
        #expect([stream.takeWritable(), stream.takeWritable()] == [true, false])
        stream.add(.part(Bytes(repeating: 0, count: Limits.streamUnsentBytes)))
        #expect(!stream.takeWritable())
        _ = stream.take(upTo: 1) { _ in }
        #expect([stream.takeWritable(), stream.takeWritable()] == [true, false])
    }

    @Test func theStallTimeoutRunsOnlyWhileBytesAreUnsent() {
        let stream = ResponseStream(state: state)
        pass(Limits.stallTimeout * 3)
        #expect(!stream.isStalled)
        stream.add(.part(Bytes(repeating: 0, count: 3 * Limits.stallBytes)))
        pass(Limits.stallTimeout)
        #expect(!stream.isStalled)
        _ = stream.take(upTo: Limits.stallBytes) { _ in }
        pass(Limits.stallTimeout)
        #expect(!stream.isStalled)
        _ = stream.take(upTo: 1) { _ in }
        pass(.seconds(1))
        #expect(stream.isStalled)
    }
}
