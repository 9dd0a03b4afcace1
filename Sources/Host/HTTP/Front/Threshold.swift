/// Handles the connections that a listener accepts. It counts and logs failures, and a closing
/// listener first accepts the clients that have already connected.
///
/// These clients may have sent a request. History: (1) a client connected and sent a write, (2) the
/// node stopped and closed its port, (3) the connection was still in the kernel's queue or being
/// set up, and was reset, (4) the client could not know the outcome of its write. A client whose
/// ACK is still in flight after SYN-ACK is reset nevertheless, because a server cannot detect it.
internal import Base
private import Glibc
internal import NIOCore

/// Stands before the bootstrap's handler, which sets up connections on their event loops.
final class Threshold: ChannelDuplexHandler {
    typealias InboundIn = any Channel
    typealias OutboundIn = Never

    private let front: Front
    /// The number of connections that are accepted but not yet set up.
    fileprivate var underWay = 0
    private var closesBy: NIODeadline?

    init(_ front: Front) { self.front = front }

    /// Adds the handler after the bootstrap's own, before the socket listens.
    func channelRegistered(context: ChannelHandlerContext) {
        do {
            try context.pipeline.syncOperations.addHandler(WayIn(self))
        } catch {
            context.fireErrorCaught(error)
        }
        context.fireChannelRegistered()
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        underWay += 1
        context.fireChannelRead(data)
    }

    /// Counts and logs a failure. The listener continues after a lack of descriptors or memory, and
    /// after a client that has already closed. NIO closes the listener after other errors, such as
    /// a firewall's; the caller of `bind` has to watch for that.
    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        front.state.counters.acceptFailures += 1
        front.state.log.writeFailure(toAccept: error)
    }

    func close(context: ChannelHandlerContext, mode: CloseMode, promise: EventLoopPromise<Void>?) {
        let deadline = closesBy ?? .now() + TimeAmount(Limits.lastArrivals)
        closesBy = deadline
        guard context.channel.isActive, underWay > 0 || hasWaitingClients(context),
            NIODeadline.now() < deadline
        else { return context.close(mode: mode, promise: promise) }
        // The delay matters: the event loop accepts connections only after it has run all tasks
        // that are due.
        context.eventLoop.assumeIsolated().scheduleTask(in: .milliseconds(1)) {
            self.close(context: context, mode: mode, promise: promise)
        }
    }

    /// A listening socket is readable while connections wait to be accepted.
    private func hasWaitingClients(_ context: ChannelHandlerContext) -> Bool {
        do {
            return try context.pipeline.syncOperations.withUnsafeTransportIfAvailable(
                of: NIOBSDSocket.Handle.self
            ) { socket in
                var entry = pollfd(fd: socket, events: Int16(POLLIN), revents: 0)
                return poll(&entry, 1, 0) > 0
            } ?? false
        } catch {
            return false  // closed meanwhile
        }
    }
}

/// Stands behind the bootstrap's handler, which passes on each connection after its setup, or the
/// error that closed it.
private final class WayIn: ChannelInboundHandler {
    typealias InboundIn = any Channel

    private let threshold: Threshold

    init(_ threshold: Threshold) { self.threshold = threshold }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        threshold.underWay -= 1
        context.fireChannelRead(data)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        threshold.underWay -= 1
    }
}
