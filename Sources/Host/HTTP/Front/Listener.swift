/// Accepts connections on one address and distributes them to the fronts of several event loops.
internal import Base
package import NIOCore
internal import NIOPosix

extension Front {
    /// Number of connections that are accepted in one turn of the event loop, in about two
    /// milliseconds. With NIO's four, a client behind a crowd would wait for 256 busy turns.
    private static let acceptsPerTurn: UInt = 128

    /// Binds and listens. Each front belongs to a loop of `group`, and each loop has one front.
    package static func bind(
        to address: SocketAddress, fronts: [Front], group: any EventLoopGroup
    ) -> EventLoopFuture<any Channel> {
        let table = FrontTable(fronts: fronts)
        return ServerBootstrap(group: group)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .serverChannelOption(.backlog, value: 1024)
            .serverChannelOption(.maxMessagesPerRead, value: acceptsPerTurn)
            .serverChannelInitializer { channel in
                // Without free file descriptors, the listener waits and then continues.
                channel.eventLoop.makeCompletedFuture {
                    try channel.closeOnExec()
                    try channel.pipeline.syncOperations.addHandler(
                        AcceptBackoffHandler(shouldForwardIOErrorCaught: true))
                    guard let front = table.front(of: channel.eventLoop) else { return }
                    try channel.pipeline.syncOperations.addHandler(Threshold(front))
                }
            }
            .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
            .childChannelOption(.kernelUnsentBytes, value: .init(Limits.kernelUnsentBytes))
            .childChannelOption(.allowRemoteHalfClosure, value: true)
            .childChannelOption(
                .writeBufferWaterMark,
                value: .init(
                    low: Limits.outputWatermarks.lowerBound,
                    high: Limits.outputWatermarks.upperBound)
            )
            .childChannelOption(
                .recvAllocator,
                value: AdaptiveRecvByteBufferAllocator(
                    minimum: 4096, initial: 4096, maximum: 65_536)
            )
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.closeOnExec()
                    guard let front = table.front(of: channel.eventLoop), front.accept(channel)
                    else { throw TooManyConnections() }
                }
            }
            .bind(to: address)
    }
}

/// Makes the bootstrap close a channel that no front accepts.
private struct TooManyConnections: Error {}

/// Finds the front of the current event loop.
///
/// `@unchecked Sendable`: the array never changes, and only closures on a front's own loop use that
/// front.
private struct FrontTable: @unchecked Sendable {
    let fronts: [Front]

    func front(of loop: any EventLoop) -> Front? {
        fronts.first { $0.loop === loop }
    }
}
