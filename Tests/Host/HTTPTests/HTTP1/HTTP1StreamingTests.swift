// Streamed responses in HTTP/1.1 and HTTP/1.0, byte by byte.
import API
import Base
import HTTP
import Testing

extension FrontHarness {
    static let beginning = StreamStep.begin(Response(status: 200, contentType: .ndjson))

    /// Takes steps of the response to the first request that is held, and sends them.
    func stream(_ steps: StreamStep...) {
        for step in steps { front.stream(core.held[0], step) }
        front.flush()
    }

    /// Whether no request and no byte of a response is counted.
    var holdsNothing: Bool {
        front.counters.requestsInFlight == 0 && front.counters.responseBytesHeld == 0
    }
}

@Suite struct HTTP1StreamingTests {
    private let harness = FrontHarness()
    private let text = StreamStep.part(Bytes("0123456789ab".utf8))
    private let large = StreamStep.part(Bytes(repeating: 0x78, count: 200_000))

    private func ask(_ line: String = "GET /hold HTTP/1.1") throws -> EmbeddedClient {
        let client = try harness.connect()
        client.record = nil
        try client.send("\(line)\r\nHost: localhost\r\nAccept-Encoding: gzip\r\n\r\n")
        return client
    }

    private func body(_ client: EmbeddedClient) throws -> String {
        let text = try client.takeText()
        let blankLine = try #require(text.firstRange(of: "\r\n\r\n"))
        return String(text[blankLine.upperBound...])
    }

    @Test func partsAreChunks() throws {
        let client = try ask()
        harness.stream(FrontHarness.beginning)
        #expect(
            try client.takeText().withoutDates == """
                HTTP/1.1 200 OK\r\ncontent-type: application/x-ndjson\r\n\
                transfer-encoding: chunked\r\n\r\nx-content-type-options: nosniff\r\n\
                x-accel-buffering: no\r\nconnection: close\r\n\r\n
                """)
        harness.stream(text)
        harness.stream(.part([]))
        #expect(try client.takeText() == "c\r\n0123456789ab\r\n")
        #expect(harness.core.resumed.count == 3)
        harness.stream(.end)
        #expect(try client.takeText() == "0\r\n\r\n")
        harness.pass(seconds: 4)
        #expect(harness.front.counters.connectionsClosed[.afterAnswer] == 1)
        #expect(harness.holdsNothing && harness.core.cancelled.isEmpty)
    }

    @Test func anAbortedResponseLacksTheLastChunk() throws {
        let client = try ask()
        harness.stream(FrontHarness.beginning, text, .abort)
        #expect(try body(client) == "c\r\n0123456789ab\r\n")
        harness.pass(seconds: 4)
        #expect(harness.front.counters.connectionsClosed[.aborted] == 1 && harness.holdsNothing)
    }

    @Test func version10AndHeadHaveNoChunks() throws {
        let old = try ask("GET /hold HTTP/1.0")
        harness.stream(FrontHarness.beginning, text, text, .end)
        let answer = try old.takeText()
        #expect(answer.hasSuffix("connection: close\r\n\r\n0123456789ab0123456789ab"))
        #expect(!answer.contains("transfer-encoding") && !answer.contains("content-length"))
        harness.core.held = []
        let head = try ask("HEAD /hold HTTP/1.1")
        harness.stream(FrontHarness.beginning, .end)
        #expect(try body(head) == "")
    }

    @Test func aBlockedClientStopsTheProducer() throws {
        let client = try ask()
        harness.stream(FrontHarness.beginning)
        client.setWritable(false)
        harness.stream(large)
        #expect(harness.core.resumed.count == 1)
        #expect(harness.front.counters.responseBytesHeld == 200_000)
        client.setWritable(true)
        #expect(harness.core.resumed.count == 2)
        #expect(try body(client).utf8.count(where: { $0 == 0x78 }) == 200_000)
        harness.pass(seconds: 600)
        #expect(!client.isClosed, "an idle stream has no timeout")
    }

    @Test(arguments: ["before", "half", "whole"])
    func aClientThatClosesCancels(how: String) throws {
        let client = try ask()
        if how == "before" { client.endInput() }
        #expect(harness.core.cancelled.isEmpty, "an ordinary response would still be sent")
        harness.stream(FrontHarness.beginning)
        client.setWritable(false)
        harness.stream(large)
        if how == "half" { client.endInput() }
        if how == "whole" { try client.vanish() }
        #expect(harness.core.cancelled == harness.core.held && harness.holdsNothing)
    }

    @Test func aStreamFollowsEarlierResponsesAndIsTheLast() throws {
        let client = try ask()
        try client.send("GET /hold HTTP/1.1\r\nHost: localhost\r\n\r\n")
        try client.send("PUT /a HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n")
        for step in [FrontHarness.beginning, text, .end] {
            harness.front.stream(harness.core.held[1], step)
        }
        #expect(try client.takeText() == "")
        harness.core.release([0])
        let answers = try client.takeText()
        #expect(answers.statuses == [200, 200] && answers.hasSuffix("ab\r\n0\r\n\r\n"))
        #expect(harness.core.requests.count == 2 && harness.holdsNothing)
    }

    @Test func aBlockedClientDoesNotDelayADrain() throws {
        let client = try ask()
        client.setWritable(false)
        harness.stream(FrontHarness.beginning, large, .abort)
        var isEmpty = false
        harness.front.drain { isEmpty = true }
        harness.pass(seconds: 1)
        #expect(!isEmpty)
        harness.pass(seconds: 3)
        #expect(isEmpty && harness.holdsNothing)
    }
}
