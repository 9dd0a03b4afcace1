// A front on which each piece of work uses up the time of its kind.
import API
import Base
import HTTP
import NIOEmbedded
import Testing

@Suite struct BacklogTests {
    private let harness: FrontHarness
    private static let text = Response(
        status: 200, contentType: .json, body: Bytes(repeating: 0x31, count: 100_000))

    init() {
        var now = Instant.origin
        harness = FrontHarness(
            slice: TimeSlice {
                now.nanoseconds += TimeSlice.nanosecondsMax
                return now
            })
    }

    private func poll(times: Int = 1) {
        for _ in 0..<times {
            harness.front.slice.renew()
            harness.front.continueBacklog()
            harness.loop.run()
        }
    }

    private func ask(_ target: String, _ fields: String = "") throws -> EmbeddedClient {
        let client = try harness.connect()
        client.record = nil
        try client.send("GET \(target) HTTP/1.1\r\nHost: localhost\r\n\(fields)\r\n")
        return client
    }

    @Test func requestsContinueOnlyAfterAPollAndInTheirOrder() throws {
        var clients = try ["/1", "/2", "/3"].map { try ask($0) }
        #expect(harness.core.requests.count == 1 && harness.front.hasBacklog)
        harness.front.slice.renew()
        clients.append(try ask("/4"))
        for count in 2...4 {
            poll()
            #expect(harness.core.requests.count == count)
        }
        #expect(harness.core.requests.map { $0.target[1] } == Bytes("1234".utf8))
        poll(times: 10)
        for client in clients { #expect(try client.takeText().statuses == [200]) }
        #expect(!harness.front.hasBacklog)
    }

    @Test func largeResponsesTakeTurnsAndASmallOnePassesThem() throws {
        let large = [try ask("/big"), try ask("/big")]
        poll(times: 6)
        let small = try ask("/small")
        poll(times: 2)
        #expect(try small.takeText().statuses == [200])
        for client in large {
            try client.collect()
            #expect((1...6 * Limits.outputBatchBytes).contains(client.received.count))
        }
        poll(times: 200)
        for client in large { #expect(try client.takeBytes().count > harness.core.big.count) }
        #expect(harness.front.counters.responseBytesHeld == 0 && !harness.front.hasBacklog)
    }

    @Test func theEndOfTheInputDoesNotOvertakeARequest() throws {
        let clients = [try ask("/1"), try ask("/2")]
        clients[1].endInput()
        poll(times: 10)
        #expect(try clients[1].takeText().statuses == [200])
    }

    @Test func responsesThatWaitForCompressionCountAsMemory() throws {
        let clients = try (0..<3).map { _ in try ask("/hold", "Accept-Encoding: gzip\r\n") }
        poll(times: 10)
        for (number, exchange) in harness.core.held.enumerated() {
            var response = Self.text
            response.body[0] += UInt8(number)
            harness.front.respond(exchange, response)
        }
        #expect(harness.front.counters.responseBytesHeld >= 2 * Self.text.body.count)
        try clients[2].vanish()
        poll(times: 10)
        for client in clients[..<2] {
            #expect(try client.takeText().contains("content-encoding: gzip"))
        }
        #expect(harness.front.counters.responseBytesHeld == 0)
    }
}
