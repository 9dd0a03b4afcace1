// A receiver closes its connection from a callback: nghttp2 is not called reentrantly, and each
// exchange still ends once.
import Base
import HTTP
import NIOCore
import NIOPosix
import Testing

/// Sends one request with a body, and closes as soon as it is answered.
private final class HastyReceiver: ClientReceiver {
    let wantsHeaders = false
    private var connection: ClientConnection?
    private var story: [String] = []
    private let isOver: EventLoopPromise<[String]>

    init(_ isOver: EventLoopPromise<[String]>) { self.isOver = isOver }

    func connected(_ connection: ClientConnection) {
        self.connection = connection
        // More than the windows let through at once: its end leaves after the answer has come.
        let body = Bytes(repeating: 0x61, count: 300_000)
        connection.submit(ClientRequest("PUT", "/", body: body), 0)
    }

    func received(status: Int, _ exchange: Int) { story.append("\(status)") }
    func received(
        header name: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer, _ exchange: Int
    ) {}
    func received(body: UnsafeRawBufferPointer, _ exchange: Int) {}

    func completed(_ exchange: Int) {
        story.append("completed")
        connection?.close()
        connection?.flush()
        story.append(connection?.isOpen == true ? "open" : "shut")
    }

    func failed(_ exchange: Int, _ error: ClientError) { story.append("\(error)") }

    func disconnected(_ connection: ClientConnection, _ error: ClientError?) {
        self.connection = nil
        story.append("disconnected")
        isOver.succeed(story)
    }
}

struct ClientCloseTests {
    // History: a store closes the connection when its stream is refused, which it hears of from
    // within nghttp2: while it reads, or, where the answer came first, while it writes.
    @Test(arguments: [false, true])
    func aReceiverMayCloseWhenItIsAnswered(_ answersEarly: Bool) async throws {
        let server = try await HTTP2EchoServer(tls: nil, answersEarly: answersEarly)
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let isOver = loop.makePromise(of: [String].self)
        try await loop.flatSubmit {
            ClientConnection.connect(
                to: server.origin, options: ClientOptions(version: .http2), tls: nil, on: loop,
                receiver: HastyReceiver(isOver))
        }.get()
        let story = try await isOver.futureResult.get()
        #expect(story == ["200", "completed", "shut", "disconnected"])
        try await server.stop()
    }
}
