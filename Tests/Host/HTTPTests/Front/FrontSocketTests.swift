// The front on real sockets, spoken to by curl: the protocols as a user meets them.
import Base
import Foundation
import HTTP
import NIOCore
import ProcessSupport
import Testing

@Suite struct FrontSocketTests {
    private func curl(_ arguments: [String], input: Data = Data()) throws -> Program.Outcome {
        try Tool.system("curl", package: "curl").reading(input)
            .with(["-s"] + arguments).run(within: .seconds(70))
    }

    @Test(arguments: [
        ("--http1.0", "1.0"), ("--http1.1", "1.1"), ("--http2-prior-knowledge", "2"),
        ("--http2", "2"),
    ])
    func curlIsServed(option: String, version: String) throws {
        let front = try LiveFront()
        let root = "http://127.0.0.1:\(front.port)"
        let shown = ["-w", " %{http_version} %{http_code}"]
        let get = try curl([option, "\(root)/a"] + shown)
        // curl names the version of the server's status line, and that is never 1.0.
        let expected = version == "1.0" ? "1.1" : version
        #expect(String(decoding: get.output, as: UTF8.self) == "GET /a \(expected) 200")
        let big = try curl([option, "\(root)/big"])
        #expect(big.status == 0, "\(big.output.count) bytes came")
        #expect(big.output == Data(repeating: 0x42, count: 4 << 20))
        let body = Data((0..<3_000_000).map { UInt8(truncatingIfNeeded: $0 &* 31) })
        let put = try curl(
            [option, "-X", "PUT", "--data-binary", "@-", "\(root)/up"], input: body)
        #expect(put.output == Data("PUT /up".utf8) + body)
        let head = try curl([option, "-I", "\(root)/a"])
        #expect(head.status == 0)
        let foreign = try curl([option, "-H", "Host: evil.example", "\(root)/a"] + shown)
        #expect(String(decoding: foreign.output, as: UTF8.self).hasSuffix(" 421"))
        try front.drain()
    }

    @Test func aWantOfDescriptorsIsCountedAndPasses() throws {
        let front = try LiveFront()
        try front.failToAccept()
        #expect(try front.counters.acceptFailures == 1)
        let get = try curl(["http://127.0.0.1:\(front.port)/a"])
        #expect(String(decoding: get.output, as: UTF8.self) == "GET /a")
        try front.drain()
    }

    /// A connected client may have sent a write. It gets a response even if the port closes before
    /// its connection is accepted or set up.
    @Test(arguments: [1, 2])
    func whoHasConnectedIsAnsweredThoughThePortCloses(loops: Int) throws {
        let front = try LiveFront(loops: loops)
        let accepting = front.channel.eventLoop
        let (mayAccept, mayServe) = (DispatchSemaphore(value: 0), DispatchSemaphore(value: 0))
        accepting.execute { mayAccept.wait() }
        for loop in front.otherLoops { loop.execute { mayServe.wait() } }
        let clients = try (0..<20).map { _ in try RawSocket(port: front.port) }
        let put = "PUT /up HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n"
        for client in clients { client.send(Bytes(put.utf8)) }
        let closed = front.channel.close()
        mayAccept.signal()
        // A few turns, in which it accepts what the other loop does not set up yet.
        for _ in 0..<10 { try accepting.submit {}.wait() }
        for _ in front.otherLoops { mayServe.signal() }
        try closed.wait()
        for client in clients {
            let answer = try #require(client.receive(), "it was cut off")
            #expect(answer.starts(with: "HTTP/1.1 ".utf8))
        }
        #expect(throws: RawSocket.Failure.self) { try RawSocket(port: front.port) }
        for client in clients { client.endOutput() }
        try front.drain()
    }

    /// The connection lingers instead of resetting, which would throw the refusal away.
    @Test(arguments: [false, true])
    func aRefusalReachesAClientThatGoesOnSending(overTLS: Bool) throws {
        let files = try TestFiles()
        let paths = try files.write("server", TestCertificate())
        let tls = try TLSAcceptor(
            .init(certificate: paths.certificate, key: paths.key), now: wallTime())
        let front = try LiveFront(tls: overTLS ? tls : nil)
        let body = Data(repeating: 1, count: Limits.bodyBytes + 5_000_000)
        let put = try curl(
            [
                "-k", "--http1.1", "-H", "Expect:", "--data-binary", "@-", "-X", "PUT",
                "-w", " %{http_code}", "\(overTLS ? "https" : "http")://127.0.0.1:\(front.port)/up",
            ], input: body)
        #expect(String(decoding: put.output, as: UTF8.self).hasSuffix(" 413"))
        try front.drain()
    }

    /// A client sends window updates after its GOAWAY. A closed socket would answer with a reset,
    /// which discards the unread part of the response.
    @Test func aClientThatSaidGoodbyeReadsItsAnswerInPeace() throws {
        let front = try LiveFront()
        let client = try RawSocket(port: front.port)
        let window = Frames.number(8 << 20)
        let goodbye = Frames.frame(.goAway, Frames.number(0) + Frames.number(0))
        #expect(
            client.send(
                Frames.hello + Frames.frame(.settings, [0, 4] + window) + Frames.window(0, 8 << 20)
                    + Frames.get(1, "/big") + goodbye))
        let reader = FrameReader()
        var count = 0
        while count < 4 << 20, let bytes = client.receive(), !bytes.isEmpty {
            for frame in reader.read(bytes) where frame.kind == .data {
                count += frame.payload.count
                _ = client.send(Frames.window(0, UInt32(frame.payload.count)))
            }
        }
        #expect(count == 4 << 20)
        try front.drain()
    }
}
