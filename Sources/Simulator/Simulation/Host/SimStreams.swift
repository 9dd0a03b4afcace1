/// The connections that carry streamed responses, and the pace at which their clients read.
///
/// A connection has no buffer: it reports `writable` when its client has read the head or the part
/// before. So a slow client holds the gateway back at every step, as a real one does only after
/// 64 KiB. The part also checks that the gateway keeps the order of `StreamStep`.
package import API
package import Base
internal import DequeModule

package struct SimStreams {
    /// How a client reads.
    package struct Pace: Hashable, Sendable {
        /// The longest that a step usually takes.
        var nanoseconds: UInt64 = 100_000
        /// One step in this many takes up to `pauseNanoseconds`; 0: none.
        var pausesEvery: UInt64 = 0
        var pauseNanoseconds: UInt64 = 0

        package static let prompt = Pace()
        static let slow = Pace(nanoseconds: 100_000_000)
    }

    private struct Connection {
        var pace: Pace
        var unread: Deque<StreamStep> = []
        var hasBegun = false
        var hasEnded = false
        /// The steps that were not answered with `writable` yet.
        var unanswered = 0
        var isReading = false
        var isStalled = false
        /// What the client has read of a stream that is one JSON document.
        var document: Response?
    }

    private var generator: SeededGenerator
    private var connections: [ExchangeID: Connection] = [:]

    package init(generator: SeededGenerator) { self.generator = generator }

    /// A client sends a request whose response may be a stream.
    package mutating func open(_ exchange: ExchangeID, pace: Pace) {
        connections[exchange] = Connection(pace: pace)
    }

    /// The client has its response or has left. Later steps are dropped.
    package mutating func close(_ exchange: ExchangeID) { connections[exchange] = nil }

    /// Takes a step of the gateway, and returns how it breaks the order of a stream.
    package mutating func send(_ step: StreamStep, on exchange: ExchangeID) -> Violation? {
        guard var connection = connections.removeValue(forKey: exchange) else { return nil }
        defer { connections[exchange] = connection }
        let (hadBegun, hadEnded) = (connection.hasBegun, connection.hasEnded)
        connection.unread.append(step)
        var isInOrder = hadBegun && !hadEnded
        switch step {
        case .begin:
            isInOrder = !hadBegun
            connection.hasBegun = true
            connection.unanswered += 1
        case .part: connection.unanswered += 1
        case .end, .abort: connection.hasEnded = true
        }
        guard !isInOrder else { return nil }
        return Violation(.answers, "the steps of the stream \(exchange.shown) are out of order")
    }

    /// After a turn of the gateway. Only a stream that has ended may be ahead of `writable`.
    package func checkWaits(_ exchange: ExchangeID) -> Violation? {
        guard let connection = connections[exchange], !connection.hasEnded,
            connection.unanswered > 1
        else { return nil }
        return Violation(.bounds, "the stream \(exchange.shown) does not wait for its client")
    }

    /// The nanoseconds after which the client reads its next step; nil if it has none, has stalled,
    /// or is about to read already.
    /// - Parameter hurries: true once all faults have ended.
    package mutating func beginRead(of exchange: ExchangeID, hurries: Bool) -> UInt64? {
        guard let connection = connections[exchange], !connection.unread.isEmpty,
            !connection.isReading, !connection.isStalled
        else { return nil }
        connections[exchange]?.isReading = true
        let pace = hurries ? .prompt : connection.pace
        let pauses = pace.pausesEvery > 0 && generator.chance(1, in: pace.pausesEvery)
        return 1_000 + generator.next() % (pauses ? pace.pauseNanoseconds : pace.nanoseconds)
    }

    /// The step that the client reads now. `writable` has to follow a head and a part.
    package mutating func finishRead(of exchange: ExchangeID) -> StreamStep? {
        connections[exchange]?.isReading = false
        guard connections[exchange]?.isStalled == false,
            let step = connections[exchange]?.unread.popFirst()
        else { return nil }
        connections[exchange]?.unanswered -= 1
        switch step {
        case .begin(let head) where head.contentType == .json:
            connections[exchange]?.document = head
        case .part(let part): connections[exchange]?.document?.body += part
        case .begin, .end, .abort: break
        }
        return step
    }

    /// The response so far; nil if the client reads its stream line by line.
    func document(of exchange: ExchangeID) -> Response? { connections[exchange]?.document }

    /// Stops the client's reading, or lets it continue.
    package mutating func setStalled(_ isStalled: Bool, _ exchange: ExchangeID) {
        connections[exchange]?.isStalled = isStalled
    }
}
