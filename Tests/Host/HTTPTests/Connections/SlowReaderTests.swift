// Clients that do not read, over real sockets: what is held for them is bounded, and a fault does
// not wait for them.
import API
import Base
import Foundation
import HTTP
import ProcessSupport
import Testing

@Suite struct SlowReaderTests {
    private let files: TestFiles
    private let acceptor: TLSAcceptor

    init() throws {
        files = try TestFiles()
        let paths = try files.write("server", TestCertificate())
        acceptor = try TLSAcceptor(
            .init(certificate: paths.certificate, key: paths.key), now: wallTime())
    }

    private static let getBig = "GET /big HTTP/1.1\r\nHost: localhost\r\n\r\n"

    /// The alert waits behind an answer that is not read; the linger time is the most it gets, and
    /// not the stall time-out.
    @Test func aFaultReleasesTheSocketOfAPeerThatDoesNotRead() throws {
        let front = try LiveFront(tls: acceptor)
        let client = try TLSSocket(port: front.port)
        client.send("GET /hold HTTP/1.1\r\nHost: localhost\r\n\r\n")
        try #require(try poll(.seconds(20)) { try front.run { !$0.held.isEmpty } })
        // The front is reading when its output becomes blocked.
        try front.run { core in
            core.front.respond(
                core.held[0], Response(status: 200, contentType: .bytes, body: core.big))
            core.front.flush()
        }
        client.socket.send([0x17, 3, 3, 0, 32] + Bytes(repeating: 7, count: 32))
        #expect(try poll(.seconds(20)) { try front.counters.connectionsOpen == 0 })
        let counters = try front.counters
        #expect(counters.connectionsClosed[.tlsFailed] == 1)
        #expect(counters.timeouts[.write] == 0)
        #expect(counters.responseBytesHeld == 0)
        try front.drain()
    }

    /// Unread input turns the end of a response into a reset, unless the server waits for its
    /// client to close (RFC 9112 §9.6).
    @Test func anAnswerIsWholeThoughMoreCameBehindItsRequest() throws {
        let front = try LiveFront()
        for _ in 0..<8 {
            let client = try RawSocket(port: front.port)
            let request = "GET /big HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"
            client.send(Bytes((request + "\r\nGET /a").utf8))
            var count = 0
            while let bytes = client.receive(), !bytes.isEmpty { count += bytes.count }
            #expect(count > 4 << 20)
        }
        try front.drain()
    }

    /// History: (1) a large answer was on its way, whose head said nothing of an end, (2) the node
    /// was told to end, (3) the client's next write had no answer.
    @Test func anAnswerThatHasBegunIsNotTheLast() throws {
        let front = try LiveFront()
        let client = try RawSocket(port: front.port)
        client.send(Bytes(Self.getBig.utf8))
        var answer = try #require(client.receive())
        #expect(try front.counters.responseBytesHeld > 0)
        try front.run { $0.front.drain {} }
        let text = String(decoding: answer.prefix(4096), as: UTF8.self)
        let head = try #require(text.range(of: "\r\n\r\n"))
        #expect(!text[..<head.lowerBound].contains("connection: close"))
        let whole = text[..<head.upperBound].utf8.count + 4 << 20
        while answer.count < whole, let bytes = client.receive(), !bytes.isEmpty {
            answer += bytes
        }
        #expect(answer.count == whole)
        client.send(Bytes("PUT /a HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n".utf8))
        let last = String(decoding: client.receive() ?? [], as: UTF8.self)
        #expect(last.hasPrefix("HTTP/1.1 200") && last.contains("connection: close"), "\(last)")
        try front.drain()
    }

    /// Some of them leave past the channel, some wait in it. The client reads on the front's own
    /// thread: so the socket has room again and the channel has not heard of it.
    @Test(arguments: [false, true]) func answersStayInOrder(isEncrypted: Bool) throws {
        let front = try LiveFront(tls: acceptor)
        nonisolated(unsafe) let client: any SlowClient =
            isEncrypted ? try TLSSocket(port: front.port) : try RawSocket(port: front.port)
        let bodies = (0..<16).map { number in
            let size = [40, 20_000, 200_000, 900][number % 4]
            return String(String(repeating: "\(number) ", count: size).prefix(size))
        }
        let request = "GET /hold HTTP/1.1\r\nHost: localhost\r\n"
        let others = String(repeating: request + "\r\n", count: bodies.count - 1)
        client.ask(others + request + "Connection: close\r\n\r\n")
        try #require(try poll(.seconds(20)) { try front.run { $0.held.count } == bodies.count })
        var received = try front.run { core in
            var received = ""
            for (body, exchange) in zip(bodies, core.held) {
                core.front.respond(
                    exchange,
                    Response(status: 200, contentType: .text, body: Bytes(body.utf8)))
                core.front.flush()
                while client.socket.hasInput { received += client.hear() ?? "" }
            }
            return received
        }
        while let more = client.hear() { received += more }
        let isInOrder = withoutHeads(received) == bodies.joined()
        #expect(isInOrder)
        try front.drain()
    }

    private func withoutHeads(_ answers: String) -> String {
        answers.components(separatedBy: "HTTP/1.1 200 OK").dropFirst()
            .map { $0.components(separatedBy: "\r\n\r\n").dropFirst().joined() }.joined()
    }

    enum Transport: CaseIterable { case cleartext1, cleartext2, tls1, tls2 }

    /// Each slow reader of 4 MiB holds the kernel's buffer and two batches. A fast reader beside
    /// them gets its whole response.
    @Test(arguments: Transport.allCases)
    func whatIsHeldForThemIsBounded(transport: Transport) throws {
        let front = try LiveFront(tls: acceptor)
        var open: [AnyObject] = []
        let count = 20
        for _ in 0..<count {
            switch transport {
            case .cleartext1, .cleartext2:
                let socket = try RawSocket(port: front.port)
                socket.send(transport == .cleartext1 ? Bytes(Self.getBig.utf8) : Self.getBig2)
                open.append(socket)
            case .tls1, .tls2:
                let socket = try TLSSocket(
                    port: front.port, offer: transport == .tls1 ? [] : ["h2"])
                socket.peer.write(
                    transport == .tls1
                        ? Self.getBig : String(decoding: Self.getBig2, as: UTF8.self))
                socket.socket.send(socket.peer.output())
                open.append(socket)
            }
        }
        #expect(try poll(.seconds(20)) { try front.run { $0.requests.count } == count })
        let reader = try RawSocket(port: front.port, receiveBuffer: 1 << 20)
        reader.send(Bytes(Self.getBig.utf8))
        var read = 0
        while read < 4 << 20, let bytes = reader.receive() { read += bytes.count }
        #expect(read >= 4 << 20)
        let sent = Int(try front.counters.bytesSent) - read
        // Kernel: what TCP_NOTSENT_LOWAT leaves and the client's window; here: the watermark.
        #expect(sent <= count * 550_000, "\(sent / count) bytes each")
        #expect(sent >= count * 16_384, "\(sent / count) bytes each")
        #expect(try front.counters.connectionsOpen >= count)
        open = []
        try front.drain()
    }

    /// With a stream window of 16 MiB, so that it is the socket that is full. The bytes are ASCII,
    /// as they must be to pass for text.
    private static let getBig2 =
        Frames.preface + Frames.frame(.settings, [0, 4] + Frames.number(16 << 20))
        + Frames.window(0, 16 << 20) + Frames.get(1, "/big")
}

/// One that reads only when it is told to.
private protocol SlowClient {
    var socket: RawSocket { get }
    func ask(_ text: String)
    /// What there is next; nil at the end.
    func hear() -> String?
}

extension RawSocket: SlowClient {
    var socket: RawSocket { self }

    func ask(_ text: String) { send(Bytes(text.utf8)) }

    func hear() -> String? { receive().map { String(decoding: $0, as: UTF8.self) } }
}

extension TLSSocket: SlowClient {
    func ask(_ text: String) { send(text) }

    func hear() -> String? {
        guard let bytes = socket.receive() else { return nil }
        peer.feed(bytes)
        return peer.read().text
    }
}
