/// Reads the streams that other stores have opened to this core. Requests and Raft messages go to
/// the cores of their regions, and everything else to the hub.
///
/// The flow control window of a stream is extended after the cores have taken the envelopes. The
/// windows therefore limit the queued data in the node (`InboundPace`).
internal import API
internal import Base
internal import Failpoints
internal import HTTP
internal import Injection
internal import NIOCore
internal import Node
internal import Peers
internal import Raft
internal import Replication

extension PeerPort {
    // MARK: Calls from the front

    func opened(_ exchange: ExchangeID, from source: StreamSource) {
        let connection = inbound.add(exchange)
        tellHub(of: exchange) { $0.begin($1, on: connection, from: source) }
    }

    func received(_ bytes: Bytes, _ exchange: ExchangeID) {
        hub.totals.count(received: bytes.count)
        if let line = inbound[exchange] {
            line.reader.append(bytes)
            read(line)
        }
        // The bytes are counted in a task, so that `askCores` reaches each core after the envelopes
        // that they contain.
        loop.execute { [self, count = bytes.count] in
            stepWindows { $0.taken(count, of: exchange, into: &$1) }
        }
    }

    func closed(_ exchange: ExchangeID) {
        inbound.remove(exchange)
        tellHub(of: exchange) { $0.end($1) }
    }

    // MARK: Calls from the hub

    func welcome(_ exchange: ExchangeID, _ hello: PeerHello, with welcome: PeerWelcome) {
        front.answer(exchange, .record(welcome.encoded))
        guard let line = inbound[exchange] else { return }
        inbound.admit(line, hello)
        // HTTP/2 extends a window only when half of it is used.
        if welcome.chunkWindow > 1 { front.widen(exchange, to: 2 * Limits.snapshotBytesInFlight) }
        read(line)
    }

    // MARK: Input

    private func read(_ line: InboundLine) {
        guard !line.isBeingRead else { return }
        line.isBeingRead = true
        defer { line.isBeingRead = false }
        let now = Clocks.monotonic()
        do throws(DecodeError) {
            while try readRecord(of: line, at: now) {}
        } catch {
            refuse(line, .malformed("\(error)"))
        }
        postArrivals()
    }

    /// Returns false if no record can be read now.
    private func readRecord(of line: InboundLine, at now: Instant) throws(DecodeError) -> Bool {
        switch line.phase {
        case .waiting, .ended: return false
        case .greeting:
            guard let record = try line.reader.next() else { return false }
            let hello = try PeerHello(decoding: record.rest)
            line.phase = .waiting
            tellHub(of: line.exchange) { $0.receive(hello, on: $1) }
        case .chunks:
            guard let chunk = try line.reader.next()?.rest else { return false }
            tellHub(of: line.exchange) { $0.receive(chunk: chunk, on: $1) }
        case .envelopes(let store):
            guard let record = try line.reader.next() else { return false }
            take(try PeerEnvelope(decoding: record, at: now), from: store, line, at: now)
        }
        return true
    }

    // Hot path: every envelope of another store.
    private func take(
        _ envelope: PeerEnvelope, from store: StoreID, _ line: InboundLine, at now: Instant
    ) {
        let failpoints = hub.settings.failpoints
        let shard = UnitAddress(core: 0, unit: .shard)
        var gateway = UnitAddress(core: envelope.core, unit: .gateway, store: store)
        gateway.connection = line.connection
        var delivery: Envelope
        switch envelope.body {
        case .raft(let message):
            guard message.message.from.store == store else {
                return refuse(line, .malformed("a message of store \(message.message.from.store)"))
            }
            if failpoints.reached(.peerReceive) != nil { return }
            if case .snapshot = message.message.body { return pass(envelope, line, at: now) }
            let from = UnitAddress(core: 0, unit: .shard, store: store)
            delivery = Envelope(from: from, to: shard, body: .raft(message))
            delivery.addressRegion(cores: coreCount)
            return arrive(alone: consume delivery)
        case .request(let request):
            if failpoints.reached(.forwardArrived) != nil { return }
            delivery = Envelope(from: gateway, to: shard, body: .request(request))
            if let reply = failpoints.reply(to: delivery) { return later { $0.write([reply]) } }
        case .expire(let number):
            delivery = Envelope(from: gateway, to: shard, body: .expire(number))
        case .placement, .access, .proof, .survey, .clock, .mark:
            return pass(envelope, line, at: now)
        case .reply, .farewell: return refuse(line, .malformed("an answer where requests come"))
        }
        delivery.addressRegion(cores: coreCount)
        arrive(delivery)
    }

    private func pass(_ envelope: PeerEnvelope, _ line: InboundLine, at now: Instant) {
        tellHub(of: line.exchange) { $0.receive(envelope, on: $1, at: now) }
    }

    private func refuse(_ line: InboundLine, _ fault: PeerFault) {
        line.phase = .ended
        tellHub(of: line.exchange) { hub, place in
            if let name = hub.streamNames[place] { hub.refuse(name, fault) }
        }
    }

    /// What was read before reaches its core first.
    private func tellHub(
        of exchange: ExchangeID, _ body: @escaping @Sendable (PeerHub, StreamPlace) -> Void
    ) {
        postArrivals()
        let place = StreamPlace(core: core, exchange: exchange)
        hub.onLoop { body($0, place) }
    }

    // MARK: Windows

    private typealias Pace = InboundPace<ExchangeID>

    private func stepWindows(_ step: (inout Pace, inout [Pace.Effect]) -> Void) {
        var effects: [Pace.Effect] = []
        step(&windows, &effects)
        for effect in effects {
            switch effect {
            case .extendWindow(let exchange, let count): front.consume(exchange, count)
            case .askCores: askCores(from: 0)
            }
        }
    }

    /// The core is looked up only now, because the node may be stopping.
    private func askCores(from index: Int) {
        let cores = hub.switchboard.all
        guard index < cores.count else {
            return later { port in port.stepWindows { $0.confirmed(into: &$1) } }
        }
        cores[index].inspectLater { [self] _ in askCores(from: index + 1) }
    }
}
