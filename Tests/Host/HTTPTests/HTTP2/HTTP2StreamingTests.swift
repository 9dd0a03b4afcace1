// Streamed responses in HTTP/2, frame by frame.
import API
import Base
import HTTP
import Testing

@Suite struct HTTP2StreamingTests {
    private let client: EmbeddedHTTP2Client
    private var harness: FrontHarness { client.harness }
    private let text = StreamStep.part(Bytes("text".utf8))
    /// More than the initial window and `Limits.streamUnsentBytes` together.
    private let large = StreamStep.part(Bytes(repeating: 0x78, count: 200_000))

    init() throws {
        client = try EmbeddedHTTP2Client()
        try client.send(Frames.get(1, "/hold"))
        client.harness.stream(FrontHarness.beginning)
    }

    private func resets() throws -> [UInt32] {
        try client.take().filter { $0.kind == .reset }.map { $0.number(at: 0) }
    }

    @Test func partsAreDataFrames() throws {
        let head = try client.take()
        #expect(head.map(\.status) == ["200"])
        #expect(head.first?.fields.contains { $0.name == "content-length" } == false)
        harness.stream(text)
        harness.pass(seconds: 600)
        harness.stream(text, .end)
        let frames = try client.take()
        #expect(frames.map(\.kind) == [.data, .data] && frames.map(\.flags) == [0, 1])
        #expect(EmbeddedHTTP2Client.body(frames, 1) == "texttext")
        #expect(harness.holdsNothing && harness.core.cancelled.isEmpty)
    }

    @Test func anAbortResetsTheStreamWhenItsPartsHaveArrived() throws {
        harness.stream(text, .abort)
        let frames = try client.take()
        #expect(frames.map(\.kind) == [.headers, .data, .ping])
        #expect(frames.dropFirst().first?.flags == 0)
        try client.send(Frames.frame(.ping, flags: Frames.ack, frames.last?.payload ?? []))
        #expect(try resets() == [2])
        try client.send(Frames.get(3))
        #expect(try EmbeddedHTTP2Client.statuses(client.take()) == ["200"])
        #expect(harness.holdsNothing && harness.core.cancelled.isEmpty)
    }

    @Test func theWindowStopsTheProducer() throws {
        harness.stream(large)
        #expect(try EmbeddedHTTP2Client.body(client.take(), 1).utf8.count == 65_535)
        #expect(harness.core.resumed.count == 1)
        try client.send(Frames.window(0, 100_000) + Frames.window(1, 100_000))
        #expect(try EmbeddedHTTP2Client.body(client.take(), 1).utf8.count == 100_000)
        #expect(harness.core.resumed.count == 2)
    }

    @Test(arguments: [false, true])
    func aResetOrAStallCancels(isStalled: Bool) throws {
        harness.stream(large)
        if isStalled {
            harness.pass(seconds: Limits.stallTimeout.components.seconds + 2)
        } else {
            try client.send(Frames.reset(1))
        }
        #expect(try resets() == (isStalled ? [8] : []))
        #expect(harness.core.cancelled == harness.core.held)
        #expect(harness.front.counters.requestsInFlight == 1, "until the core has ended it")
        harness.stream(.abort)
        #expect(harness.holdsNothing)
    }

    @Test(arguments: [false, true])
    func aBlockedClientDoesNotDelayADrain(takesFrames: Bool) throws {
        harness.stream(large, .abort)
        client.client.setWritable(takesFrames)
        var isEmpty = false
        harness.front.drain { isEmpty = true }
        harness.pass(seconds: 8)
        #expect(isEmpty && harness.holdsNothing)
    }
}
