// Request bodies that the core takes in pieces, in both versions of HTTP.
import API
import Base
import HTTP
import Testing

extension FrontHarness {
    fileprivate func readBody() {
        front.readBody(core.held[0])
        front.flush()
    }

    /// The size of each piece, or how the body has ended.
    fileprivate var story: [String] {
        core.pieces.map {
            switch $0 {
            case .bytes(let bytes): "\(bytes.count)"
            case .end: "end"
            case .failed(let problem): problem.code.rawValue
            }
        }
    }
}

@Suite struct RequestStreamTests {
    private static func upload(
        _ harness: FrontHarness, _ fields: String = "content-length: 99999999"
    ) throws -> EmbeddedClient {
        let client = try harness.connect()
        client.record = nil
        try client.send("PUT /v1/restore HTTP/1.1\r\nhost: localhost\r\n\(fields)\r\n\r\n")
        return client
    }

    @Test func eachQuestionGetsOnePieceAndTheFirstOneSendsContinue() throws {
        let harness = FrontHarness()
        let client = try Self.upload(harness, "transfer-encoding: chunked\r\nexpect: 100-continue")
        #expect(harness.core.requests.map(\.isBodyStreamed) == [true])
        #expect(try client.takeText() == "")
        harness.readBody()
        #expect(try client.takeText().statuses == [100])
        try client.send("1\r\na\r\n2\r\nbc\r\n3\r\ndef\r\n0\r\n\r\n")
        #expect(harness.story == ["1"])
        harness.readBody()
        harness.readBody()
        #expect(harness.story == ["1", "5", "end"])
        harness.core.release([0])
        #expect(try client.takeText().contains("connection: close"))
        #expect(harness.holdsNothing && harness.front.counters.requestBytesHeld == 0)
    }

    @Test func onlyTheTimeInWhichTheCoreWaitsIsAStall() throws {
        let harness = FrontHarness()
        let client = try Self.upload(harness)
        harness.pass(seconds: 600)
        try client.send("abc")
        harness.readBody()
        harness.readBody()
        harness.pass(seconds: 40)
        #expect(harness.story == ["3", "request_timeout"])
    }

    @Test func aBodyThatEndsEarlyHasFailed() throws {
        let harness = FrontHarness()
        let client = try Self.upload(harness)
        client.endInput()
        harness.readBody()
        #expect(harness.story == ["malformed_request"])
    }

    @Test func aClientThatLeavesCancelsAndHoldsNothing() throws {
        let harness = FrontHarness()
        let client = try Self.upload(harness)
        try client.send("abc")
        #expect(harness.front.counters.requestBytesHeld == 3)
        try client.vanish()
        #expect(harness.core.cancelled.count == 1 && harness.front.counters.requestBytesHeld == 0)
    }

    @Test func theWindowOfHTTP2OpensForWhatTheCoreHasTaken() throws {
        let client = try EmbeddedHTTP2Client()
        let harness = client.harness
        // A stream's window has 64 KiB until the client has acknowledged the settings.
        try client.send(Frames.frame(.settings, flags: Frames.ack))
        try client.send(Frames.headers(1, Frames.fields("PUT", "/v1/restore"), end: false))
        let frame = Frames.data(1, Bytes(repeating: 0x78, count: 16 << 10), end: false)
        for _ in 0..<12 { try client.send(frame) }
        func isOpened() throws -> Bool {
            try client.take().contains { $0.kind == .window && $0.stream == 1 }
        }
        #expect(try !isOpened())
        harness.readBody()
        #expect(try isOpened() && harness.story == ["\(12 << 14)"])
        harness.core.release([0])
        try client.send(frame)
        #expect(try EmbeddedHTTP2Client.statuses(client.take()) == ["200"])
        #expect(harness.holdsNothing && harness.front.counters.requestBytesHeld == 0)
    }
}
