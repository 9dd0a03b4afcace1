/// Opens the sockets of client connections.
internal import Base
internal import NIOCore
private import NIOPosix

extension Origin {
    /// Looks the host up, and connects to its addresses until one accepts.
    /// - Parameter prepare: is called for each socket, and so only after the lookup.
    func openSocket(
        on loop: any EventLoop, within timeout: Duration,
        prepare: @escaping @Sendable (any Channel) throws -> Void
    ) -> EventLoopFuture<any Channel> {
        let bootstrap = ClientBootstrap(group: loop)
            .connectTimeout(TimeAmount(timeout))
            .channelOption(.tcpOption(.tcp_nodelay), value: 1)
            .channelOption(.kernelUnsentBytes, value: .init(Limits.kernelUnsentBytesOfClient))
            .channelOption(
                .writeBufferWaterMark,
                value: .init(
                    low: Limits.clientWatermarks.lowerBound,
                    high: Limits.clientWatermarks.upperBound)
            )
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.closeOnExec()
                    try prepare(channel)
                }
            }
        // An IP address needs no resolver, whose thread could answer after the event loop has
        // ended. The only error is that the host is a name.
        let address = try? SocketAddress(ipAddress: host, port: port)
        return address.map { bootstrap.connect(to: $0) }
            ?? bootstrap.connect(host: host, port: port)
    }
}
