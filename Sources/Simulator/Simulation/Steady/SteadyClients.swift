/// The clients of a steady world. Each follows one workload, and has one request in progress at
/// most. They send and receive values; `SteadyWorld` carries them.
internal import API
internal import Base

struct SteadyClients {
    private struct Client {
        var workload: any SteadyWorkload
        /// The number of requests in this round; nil if the client waits for the next round.
        var step: Int?
        /// The request that the client is about to send, or has sent.
        var request: SteadyRequest?
        /// Where the request was sent.
        var connection: (exchange: ExchangeID, node: Int)?
    }

    private var clients: [Client]
    private var context: SteadyContext
    private(set) var requestCount = 0

    init(shape: SteadyShape, generator: SeededGenerator) {
        clients = shape.loads.flatMap { $0.workloads(in: shape) }.map { Client(workload: $0) }
        context = SteadyContext(shape: shape, generator: generator)
    }

    var count: Int { clients.count }

    var areIdle: Bool { clients.allSatisfy { $0.step == nil } }

    /// The independent commands of all requests in progress.
    var commandCount: Int {
        clients.reduce(0) { $0 + ($1.connection == nil ? 0 : $1.request?.commandCount ?? 0) }
    }

    func waiting(at node: Int) -> [Int] {
        clients.indices.filter { clients[$0].connection?.node == node }
    }

    func client(awaiting exchange: ExchangeID) -> Int? {
        clients.firstIndex { $0.connection?.exchange == exchange }
    }

    /// Returns the clients that begin, each with the pause before its first request.
    mutating func beginRound(at now: Instant) -> [(client: Int, pause: Duration)] {
        context.round += 1
        return clients.indices.filter { clients[$0].step == nil }.compactMap { client in
            let jitter = context.generator.pick(upTo: context.shape.roundTrip)
            return plan(client, after: nil, at: now).map { (client, $0 + jitter) }
        }
    }

    /// Takes the planned request of a client.
    mutating func send(_ client: Int, to node: SimNode) -> (SteadyRequest, ExchangeID)? {
        guard let request = clients[client].request else { return nil }
        requestCount += 1
        let exchange = ExchangeID(
            slot: UInt32(client), generation: UInt32(node.incarnation), stream: Int32(requestCount))
        clients[client].connection = (exchange, node.id)
        return (request, exchange)
    }

    /// Returns the pause before the client's next request, if it has one in this round, and what
    /// was wrong with the reply.
    mutating func receive(
        _ reply: SteadyReply, by client: Int, at now: Instant
    ) -> (pause: Duration?, violations: [Violation]) {
        if let request = clients[client].request {
            for code in reply.codes where !request.allows(code) {
                context.report(.answers, "\(request.shown) got \(code.rawValue): \(reply.detail)")
            }
            // The version of a raw write is a log index.
            if let version = reply.version, reply.isSuccess, !request.path.hasPrefix("/v1/raw/") {
                context.learn(version, at: now)
            }
        }
        clients[client].connection = nil
        clients[client].request = nil
        let pause = plan(client, after: reply, at: now)
        return (pause, context.takeViolations())
    }

    private mutating func plan(
        _ client: Int, after reply: SteadyReply?, at now: Instant
    ) -> Duration? {
        let step = clients[client].step ?? 0
        context.now = now
        context.isRangeWriteWaiting = clients.contains { $0.request?.isContendedRange == true }
        let request = clients[client].workload.request(step, after: reply, in: &context)
        clients[client].request = request
        clients[client].step = request == nil ? nil : step + 1
        return request?.pause
    }
}
