/// Parses the large transactions of one core on another thread, one at a time.
///
/// `Limits.requestBytes` bounds the queue: the front counts a body until its request is answered or
/// cancelled, and a cancelled request leaves the queue immediately.
internal import API
internal import Base
internal import DequeModule
internal import Failpoints
internal import Injection
internal import NIOCore
internal import NIOPosix
internal import Node

/// `@unchecked Sendable`: the mutable properties are used only on `loop`.
final class TransactionParser: @unchecked Sendable {
    typealias Completion = (LargeTransaction.Parsed) -> Void

    /// Maximum size of a body for the medium parsers. All cores may have one such body parsed at
    /// once, and each needs ten times its size in memory.
    private static let mediumBytesMax = 1 << 20

    private let loop: any EventLoop
    private let threads: (medium: NIOThreadPool, large: NIOThreadPool)
    private let failpoints: FailpointRegistry
    private var waiting: Deque<(exchange: ExchangeID, transaction: LargeTransaction)> = []
    /// Has an entry for each request that waits or is being parsed, unless it was cancelled.
    private var completions: [ExchangeID: Completion] = [:]
    private var isBusy = false

    init(loop: any EventLoop, services: Core.Services) {
        self.loop = loop
        threads = (services.mediumParsers, services.parserThread)
        failpoints = services.failpoints
    }

    /// - Parameter completion: called in a later task of the event loop.
    func parse(
        _ transaction: LargeTransaction, of exchange: ExchangeID, completion: @escaping Completion
    ) {
        loop.assertInEventLoop()
        waiting.append((exchange, transaction))
        completions[exchange] = completion
        parseNext()
    }

    /// Drops a request. Returns false if the parser does not have it.
    func cancel(_ exchange: ExchangeID) -> Bool {
        loop.assertInEventLoop()
        guard completions.removeValue(forKey: exchange) != nil else { return false }
        waiting.removeAll { $0.exchange == exchange }
        return true
    }

    private func parseNext() {
        guard !isBusy, let (exchange, transaction) = waiting.popFirst() else { return }
        isBusy = true
        let thread = transaction.byteCount <= Self.mediumBytesMax ? threads.medium : threads.large
        thread.submit { [self] state in
            // The node is stopping. It closes the connections, which cancels their requests.
            guard state == .active else { return }
            failpoints.reached(.gatewayParse)
            let parsed = transaction.parse()
            loop.execute { [self] in
                isBusy = false
                completions.removeValue(forKey: exchange)?(parsed)
                parseNext()
            }
        }
    }
}
