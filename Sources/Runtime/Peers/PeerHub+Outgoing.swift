/// Sends envelopes to other stores. All envelopes of a turn for one store are written together.
internal import API
internal import Base
internal import Commands
internal import Failpoints
internal import Injection
internal import Node
internal import Peers
internal import Replication

extension PeerHub {
    /// The state of one call of `take`.
    private struct Turn {
        let now = Clocks.monotonic()
        /// Each client is looked up once.
        var callees: [StoreID: PeerClient] = [:]
        /// The bytes that wait for all connections. They are counted only if a queue is long.
        var queuedBytes: Int?
    }

    /// Sends envelopes to other stores in order. Can be called from any event loop of the node.
    func send(_ envelopes: [Envelope]) { onLoop { $0.take(envelopes) } }

    private func take(_ envelopes: [Envelope]) {
        var turn = Turn()
        var answers = TurnReplies()
        for envelope in envelopes {
            guard let store = envelope.to.store else { continue }
            if case .reply(let reply) = envelope.body {
                answer(reply, envelope.to, at: turn.now, into: &answers)
            } else if let body = PeerEnvelope(envelope.body, core: envelope.from.core) {
                guard let client = callee(store, &turn) else {
                    lose(envelope, .unreachable)
                    continue
                }
                client.use(for: envelope, at: turn.now)
                if !client.hold(envelope) { deliver(body, envelope, by: client, &turn) }
            }
        }
        for client in turn.callees.values { client.flush() }
        for replies in answers.all { answer(replies) }
    }

    /// Sends the envelopes that have waited for a connection, or refuses them if it is not open.
    func release(_ envelopes: [Envelope], of client: PeerClient) {
        var turn = Turn()
        for envelope in envelopes {
            guard let body = PeerEnvelope(envelope.body, core: envelope.from.core) else { continue }
            deliver(body, envelope, by: client, &turn)
        }
        client.flush()
    }

    private func callee(_ store: StoreID, _ turn: inout Turn) -> PeerClient? {
        if let known = turn.callees[store] { return known }
        let client = client(for: store)
        client?.want()
        turn.callees[store] = client
        return client
    }

    private func deliver(
        _ body: PeerEnvelope, _ envelope: Envelope, by client: PeerClient, _ turn: inout Turn
    ) {
        if let loss = settings.failpoints.loss(of: envelope.body) { return lose(envelope, loss) }
        guard body.isRequest ? client.takesRequests : client.isOpen else {
            return lose(envelope, .unreachable)
        }
        // An unknown record would end the connection with all its requests. The gateway has already
        // checked the level, and checks it again after this refusal. A program without placement
        // would store entries whose memberships it misreads.
        var level = table.levelMin >= .placement ? max(body.level, .placement) : body.level
        // A program without tokens would serve its replicas to every client.
        if tokens?.guardsPeers == true { level = max(level, .services) }
        guard level <= client.level else { return lose(envelope, .outdated) }
        let byteCount = client.collect(body, at: turn.now) {
            let queued = turn.queuedBytes ?? clients.values.reduce(0) { $0 + $1.queuedBytes }
            turn.queuedBytes = queued
            return queued
        }
        guard let byteCount else { return lose(envelope, .full) }
        turn.queuedBytes? += byteCount
        counters.bytesSent += UInt64(byteCount)
    }

    /// Handles an envelope that cannot be sent. Raft repeats its messages. A request was not
    /// started, so its gateway may use another store.
    private func lose(_ envelope: Envelope, _ loss: PeerCounters.Loss) {
        guard case .request(let request) = envelope.body else {
            if case .raft = envelope.body { counters.messagesLost[loss, default: 0] += 1 }
            return
        }
        counters.requestsRefused[loss, default: 0] += 1
        let refusal: Refusal =
            loss == .full ? .overloaded(resource: .peerRequests) : .noLeader
        let outcomes = request.commands.map { _ in Outcome.refused(refusal) }
        let reply = RegionReply(number: request.number, outcomes: outcomes)
        let answer = Envelope(from: envelope.to, to: envelope.from, body: .reply(reply))
        switchboard.post(envelope.from.core, [Delivery(to: .gateway, .received(answer))])
    }
}
