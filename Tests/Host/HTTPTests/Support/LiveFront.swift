// Fronts on threads of their own and a free port of loopback, for tests with real sockets.
import Base
import Glibc
import HTTP
import Logging
import NIOCore
import NIOPosix
import Testing

final class LiveFront {
    private let group: MultiThreadedEventLoopGroup
    let channel: any Channel
    let port: Int

    /// Touched on its loop only.
    private struct Part: @unchecked Sendable {
        var core: EchoCore
    }

    private let parts: [Part]

    /// - Parameter loops: each with a front of its own; connections are spread over them.
    init(tls: TLSAcceptor? = nil, loops: Int = 1) throws {
        let group = MultiThreadedEventLoopGroup(numberOfThreads: loops)
        var settings = FrontSettings(connections: 100)
        if let tls { settings.makeTLSHandler = { _ in tls.makeHandler() } }
        let parts = (0..<loops).map { _ in
            let front = Front(
                loop: group.next(), settings: settings, names: .seeded(1),
                logger: Logger(label: "test"))
            let core = EchoCore(front)
            front.serving = core
            return Part(core: core)
        }
        channel = try Front.bind(
            to: SocketAddress(ipAddress: "127.0.0.1", port: 0), fronts: parts.map(\.core.front),
            group: group
        ).wait()
        port = try #require(channel.localAddress?.port)
        self.group = group
        self.parts = parts
    }

    /// The loops that do not accept.
    var otherLoops: [any EventLoop] {
        parts.map(\.core.front.loop).filter { $0 !== channel.eventLoop }
    }

    /// Runs `body` on the first front's own loop.
    func run<Result: Sendable>(
        _ body: @escaping @Sendable (EchoCore) throws -> Result
    ) throws -> Result {
        let part = parts[0]
        return try part.core.front.loop.submit { try body(part.core) }.wait()
    }

    var counters: FrontCounters {
        get throws { try run { $0.front.counters } }
    }

    /// As when the system has no descriptor left for a connection.
    func failToAccept() throws {
        let channel = channel
        try channel.eventLoop.submit {
            channel.pipeline.fireErrorCaught(IOError(errnoCode: EMFILE, reason: "accept"))
        }.wait()
    }

    /// Ends when every connection has.
    func drain() throws {
        channel.close(promise: nil)
        try channel.closeFuture.wait()
        for part in parts {
            let loop = part.core.front.loop
            try loop.flatSubmit {
                let drained = loop.makePromise(of: Void.self)
                part.core.front.drain { drained.succeed() }
                return drained.futureResult
            }.wait()
        }
    }
}
