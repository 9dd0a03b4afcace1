/// The streamed responses of a gateway, whatever feeds them, and the order in which they continue.
///
///     open → begin → (markReady → nextReady → send)… → close
///
/// A stream is open from its request on, but begins only when its status is certain. Until then it
/// can be refused like any request. It is ready when its connection has room
/// (`GatewayEvent.writable`) and its producer has something to do. Ready streams wait in one queue
/// and get one part each, so a fast client delays neither the other streams nor other requests.
package import API
package import Base
internal import DequeModule
internal import Messages

package struct ResponseStreams: Sendable {
    /// What the logs and metrics record of a stream.
    package struct Summary: Sendable {
        package let context: ExchangeContext
        /// nil if the stream has not begun.
        package fileprivate(set) var begunAt: Instant?
        package fileprivate(set) var byteCount = 0
    }

    private struct Stream: Sendable {
        /// Ascends in the order of opening.
        let number: Int
        var summary: Summary
        /// Whether the connection has not asked for more since the last part.
        var hasUnsent = false
        var isQueued = false
        /// When its connection had room last.
        var readyAt = Instant.distantFuture

        // Hot path: the methods below change a stream in place, with one lookup and without a copy.

        /// Returns whether the stream has begun.
        mutating func noteSent(_ byteCount: Int) -> Bool {
            summary.byteCount += byteCount
            hasUnsent = true
            return summary.begunAt != nil
        }

        /// Returns false if the stream already waits.
        mutating func enqueue(at now: Instant) -> Bool {
            guard !isQueued else { return false }
            (isQueued, readyAt, hasUnsent) = (true, now, false)
            return true
        }
    }

    private var streams: [ExchangeID: Stream] = [:]
    private var openedCount = 0
    private var ready: Deque<ExchangeID> = []
    private var readySince = Instant.origin
    /// How many streams have left `ready` so far.
    private(set) var servedCount = 0

    package init() {}

    package var count: Int { streams.count }

    /// How many streams have entered `ready` so far.
    var queuedCount: Int { servedCount + ready.count }

    package var isEmpty: Bool { streams.isEmpty }

    /// The open streams, oldest first.
    package var exchanges: [ExchangeID] {
        streams.map { ($0.value.number, $0.key) }.sorted { $0.0 < $1.0 }.map(\.1)
    }

    /// nil if the stream is not open.
    package subscript(_ exchange: ExchangeID) -> Summary? { streams[exchange]?.summary }

    // MARK: The steps of a stream

    package mutating func open(_ context: ExchangeContext) {
        openedCount += 1
        streams[context.exchange] = Stream(number: openedCount, summary: Summary(context: context))
    }

    package mutating func begin(
        _ exchange: ExchangeID, with head: Response, at now: Instant, into effects: inout Effects
    ) {
        invariant(streams[exchange]?.summary.begunAt == nil, "a stream begins once")
        streams[exchange]?.summary.begunAt = now
        effects.append(.stream(exchange, .begin(head), nil))
    }

    package mutating func send(
        _ part: Bytes, on exchange: ExchangeID, into effects: inout Effects
    ) {
        let hasBegun = streams[exchange]?.noteSent(part.count)
        invariant(hasBegun == true, "parts follow the head")
        effects.append(.stream(exchange, .part(part), nil))
    }

    /// Forgets a stream. The caller ends its response.
    package mutating func close(_ exchange: ExchangeID) -> Summary? {
        guard let stream = streams.removeValue(forKey: exchange) else { return nil }
        if stream.isQueued {
            ready.removeFirst(of: exchange)
            servedCount += 1
        }
        return stream.summary
    }

    // MARK: Taking turns

    /// Queues a stream, unless it is closed or already waits.
    package mutating func markReady(_ exchange: ExchangeID, at now: Instant) {
        guard streams[exchange]?.enqueue(at: now) == true else { return }
        ready.append(exchange)
        readySince = now
    }

    /// The stream that has waited longest.
    package mutating func nextReady() -> ExchangeID? {
        guard let exchange = ready.popFirst() else { return nil }
        streams[exchange]?.isQueued = false
        servedCount += 1
        return exchange
    }

    /// The one of these streams whose client has paused longest, beyond `Limits.streamIdleMax`.
    package func idlest(of exchanges: some Sequence<ExchangeID>, at now: Instant) -> ExchangeID? {
        let idle = exchanges.compactMap { streams[$0] }.filter {
            $0.hasUnsent && $0.readyAt < now && now.since($0.readyAt) >= Limits.streamIdleMax
        }
        return idle.min { ($0.readyAt, $0.number) < ($1.readyAt, $1.number) }?
            .summary.context.exchange
    }

    /// Has passed while streams wait, so that the host begins another turn at once.
    package var nextDeadline: Instant { ready.isEmpty ? .distantFuture : readySince }
}

extension Deque<ExchangeID> {
    /// It takes constant time if many exchanges end in the order in which they wait.
    mutating func removeFirst(of exchange: ExchangeID) {
        if let place = firstIndex(of: exchange) { remove(at: place) }
    }
}
