/// The listening ports of a node.
///
/// After a lack of descriptors or memory the listener continues. After other errors of `accept`,
/// such as a firewall's, NIO closes it. Its port is then bound again. If this fails, the node has
/// to stop, because clients cannot reach it.
internal import Failpoints
private import Glibc
internal import HTTP
internal import Injection
internal import Logging
internal import NIOCore
internal import Synchronization

final class Listeners: Sendable {
    private struct State: Sendable {
        var channels: [any Channel] = []
        var isClosing = false
    }

    private let cores: [Core]
    private let group: any EventLoopGroup
    private let failpoints: FailpointRegistry
    private let logger: Logger
    private let failed: @Sendable (SocketAddress) -> Void
    private let state = Mutex(State())

    /// - Parameter failed: called if the system has closed a port that cannot be opened again.
    init(
        _ cores: [Core], _ group: any EventLoopGroup, failpoints: FailpointRegistry,
        logger: Logger, failed: @escaping @Sendable (SocketAddress) -> Void
    ) {
        self.cores = cores
        self.group = group
        self.failpoints = failpoints
        self.logger = logger
        self.failed = failed
    }

    func open(host: String, port: Int) async throws -> SocketAddress {
        if await failpoints.reachedAside(.startListen) != nil {
            throw IOError(errnoCode: EADDRINUSE, reason: "the failpoint start.listen")
        }
        // The resolver would refuse `::` on a machine whose only IPv6 address is `::1`.
        let channel = try await Front.bind(
            to: SocketAddress(ipAddress: host, port: port), fronts: cores.map(\.front), group: group
        ).get()
        guard let address = channel.localAddress else { throw ChannelError.unknownLocalAddress }
        let isWanted = state.withLock { state in
            if !state.isClosing { state.channels.append(channel) }
            return !state.isClosing
        }
        guard isWanted else {
            try await channel.close()
            throw ChannelError.alreadyClosed
        }
        channel.closeFuture.whenComplete { [self] _ in closed(channel, host, address) }
        return address
    }

    private func closed(_ channel: any Channel, _ host: String, _ address: SocketAddress) {
        let isWanted = state.withLock { state in
            state.channels.removeAll { $0 === channel }
            return !state.isClosing
        }
        guard isWanted, let port = address.port else { return }
        channel.eventLoop.makeFutureWithTask { [self] in
            try await open(host: host, port: port)
        }.whenComplete { [self] result in
            switch result {
            case .success:
                logger.warning(
                    "the system closed a port of this node; it was opened again",
                    metadata: ["event": "listener_reopened", "address": "\(address)"])
            case .failure(let error):
                guard !state.withLock({ $0.isClosing }) else { return }
                logger.error(
                    "the system closed a port, and it cannot be reopened; the node stops",
                    metadata: [
                        "event": "listener_closed", "address": "\(address)", "error": "\(error)",
                        "try": "start the node again; it says what holds the address",
                    ])
                failed(address)
            }
        }
    }

    func close() async throws {
        let channels = state.withLock { state in
            state.isClosing = true
            return state.channels
        }
        for channel in channels {
            // The system may have closed it a moment ago, which is not an error.
            channel.close(promise: nil)
            try await channel.closeFuture.get()
        }
    }
}
