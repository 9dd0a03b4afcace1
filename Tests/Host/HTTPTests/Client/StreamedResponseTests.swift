// Responses that the client reads while they arrive: their parts, their ends and back-pressure.
import Base
import HTTP
import Testing

struct StreamedResponseTests {
    private static let begun =
        "HTTP/1.1 200 OK\r\nx-name: a\r\ntransfer-encoding: chunked\r\n\r\n2\r\nhi\r\n"

    @Test func aPartArrivesBeforeTheEnd() async throws {
        let server = try await ScriptedServer { _ in .bytes(Self.begun) }
        let response = try await HTTPClient(server.origin).stream(ClientRequest("GET", "/"))
        #expect(response.head.status == 200 && response.head["x-name"] == "a")
        #expect(try await response.next() == Bytes("hi".utf8))
        try await server.stop()
    }

    /// On a busy machine the time may run out before the head, with the same error.
    @Test func silenceIsATimeout() async throws {
        let server = try await ScriptedServer { _ in .bytes(Self.begun) }
        let (limit, address) = (Duration.seconds(1), server.origin.authority)
        let request = ClientRequest("GET", "/", timeout: limit)
        await #expect(throws: ClientError.responseTimedOut(address: address, after: limit)) {
            try await HTTPClient(server.origin).stream(request).collect(limit: 100)
        }
        try await server.stop()
    }

    @Test func anAbortedBodyIsAnErrorAfterItsBytes() async throws {
        let server = try await ScriptedServer { _ in .bytesThenClose(Self.begun) }
        let response = try await HTTPClient(server.origin).stream(ClientRequest("GET", "/"))
        #expect(try await response.next() == Bytes("hi".utf8))
        await #expect(throws: ClientError.malformedResponse(reason: "it ends in the middle")) {
            try await response.next()
        }
        try await server.stop()
    }

    @Test func cancellingTheReaderEndsItsWait() async throws {
        // Only the end of the connection would end this body.
        let server = try await ScriptedServer { _ in .bytes("HTTP/1.0 200 OK\r\n\r\nhi") }
        let response = try await HTTPClient(server.origin).stream(ClientRequest("GET", "/"))
        let reader = Task { try await response.collect(limit: 100) }
        reader.cancel()
        await #expect(throws: ClientError.closed(address: server.origin.authority)) {
            try await reader.value
        }
        try await server.stop()
    }

    @Test func aLongBodyArrivesInBoundedPieces() async throws {
        let size = 16 << 20
        let answer = "HTTP/1.1 200 OK\r\ncontent-length: \(size)\r\n\r\n"
        let server = try await ScriptedServer { request in
            request.hasPrefix("GET /long")
                ? .bytes(answer + String(repeating: "x", count: size))
                : .bytes("HTTP/1.1 204 No Content\r\n\r\n")
        }
        let client = HTTPClient(server.origin)
        let response = try await client.stream(ClientRequest("GET", "/long"))
        // The event loop has many turns in which it could read the whole body.
        for _ in 0..<30 { #expect(try await client.send(ClientRequest("GET", "/")).status == 204) }
        var sizes: [Int] = []
        while let bytes = try await response.next() { sizes.append(bytes.count) }
        #expect(sizes.reduce(0, +) == size)
        #expect(sizes.allSatisfy { $0 <= 2 << 20 })
        try await server.stop()
    }

    @Test func http2HasStreamsToo() async throws {
        let server = try await HTTP2EchoServer(tls: nil)
        let client = HTTPClient(server.origin, options: ClientOptions(version: .http2))
        let request = ClientRequest("PUT", "/", body: Bytes(repeating: 7, count: 100_000))
        let streamed = try await client.stream(request).collect(limit: 1 << 20)
        #expect(streamed.body == (try await client.send(request).body) && !streamed.body.isEmpty)
        try await server.stop()
    }
}
