// A gateway on store 1 of a `RegionCluster`, whose requests a test can hold back. It also resolves
// the overdue intents and locks of the other stores, and asks for their timestamps.
import API
import Base
import Commands
import Node
import Replication
import Telemetry
import Testing
import TokenRules

final class ClusterGateway {
    let cluster: RegionCluster
    private var host = LoneGateway()
    private var takenCount = 0
    /// Distinguishes the requests from those before a restart.
    private var life: UInt32 = 1
    private var queued: [Envelope] = []
    private var callers: [OracleCall: StoreID] = [:]
    var holds: (Command) -> Bool = { _ in false }
    /// Changes the outcomes that the gateway receives.
    var replaces: (Outcome) -> Outcome = { $0 }

    init(_ cluster: RegionCluster) throws {
        self.cluster = cluster
        try settle()
    }

    var responses: [Response] { host.responses }
    var streamed: [StreamStep] { host.streamed }
    var isIdle: Bool { host.isIdle && cluster.stores.allSatisfy { $0.shard.heldResource == nil } }

    /// Loses all coordinators. Their held requests still arrive when `holds` lets them.
    func restart() {
        host = LoneGateway()
        (takenCount, life) = (0, life + 1)
        for notice in cluster[1].notices.values {
            deliver(.toGateway(.region(notice)), from: nil)
            if notice.descriptor.route.region == .first { host.leads(notice.leader) }
        }
    }

    func count(of metric: Metric) -> Scrape.Value? {
        var scrape = Scrape()
        host.gateway.measure(into: &scrape)
        return scrape.merged().first { $0.metric == metric }?.value
    }

    func step(_ event: GatewayEvent) throws {
        host.step(event)
        try settle()
    }

    /// Gives these terms to all requests, for the minute in which a copy of the tokens is valid.
    func limit(by terms: TokenTerms) {
        let table = TokenTable.of(.named(Token.anonymousName, terms))
        deliver(.toGateway(.tokens(AccessCopy(table, confirmedAt: cluster.now.instant))), from: nil)
    }

    func dropHeld() { queued = [] }

    /// - Parameter name: the `Idempotency-Key`.
    func ask(_ method: Method, _ target: String, _ body: String? = nil, name: String? = nil) throws
    {
        host.now = cluster.now
        host.ask(method, target, body, name: name)
        try settle()
    }

    @discardableResult
    func run(
        _ method: Method, _ target: String, _ body: String? = nil, name: String? = nil
    ) throws -> Response {
        let index = responses.count
        try ask(method, target, body, name: name)
        try pass { responses.count > index }
        return try #require(responses.dropFirst(index).first)
    }

    func pass(seconds: Int = 10, until isReached: () -> Bool = { false }) throws {
        try settle()
        for _ in 0..<seconds * 10 where !isReached() {
            try cluster.pass(.milliseconds(100))
            try settle()
        }
    }

    func settle() throws {
        repeat {
            try cluster.settle()
            host.now = cluster.now
            for store in cluster.stores { receive(from: store) }
            host.step(.turnEnded)
            host.step(.deadlineReached)
        } while sendRequests()
    }

    private func receive(from store: RegionStore) {
        let remote = store.id.number == 1 ? nil : store.id
        for envelope in store.toGateway {
            switch envelope.body {
            case .reply(var reply):
                guard envelope.to.connection == life else { break }
                reply.outcomes = reply.outcomes.map(replaces)
                deliver(.reply(reply), from: remote)
            case .toGateway(.oracle(let call)):
                callers[call] = store.id
                deliver(envelope.body, from: nil)
            case .toGateway(.overdueIntent), .toGateway(.overdueLock):
                deliver(envelope.body, from: nil)
            default: if remote == nil { deliver(envelope.body, from: nil) }
            }
        }
        store.toGateway = []
    }

    private func deliver(_ body: Envelope.Body, from store: StoreID?) {
        let from = UnitAddress(core: 0, unit: .shard, store: store)
        host.step(.received(Envelope(from: from, to: NodeHost.gatewayAddress, body: body)))
    }

    private func sendRequests() -> Bool {
        for var envelope in host.sent[takenCount...] {
            envelope.from.connection = life
            if case .toShard(.oracle(var call)) = envelope.body {
                call.grant = nil
                envelope.to.store = callers[call]
            }
            queued.append(envelope)
        }
        takenCount = host.sent.count
        let all = queued
        queued = []
        for envelope in all {
            if case .request(let request) = envelope.body, holds(request.commands[0]) {
                queued.append(envelope)
            } else if case .toGateway = envelope.body {
                host.step(.received(envelope))
            } else if case .reply = envelope.body {
                host.step(.received(envelope))
            } else {
                cluster[envelope.to.store?.number ?? 1].inbox.append(.received(envelope))
            }
        }
        return queued.count < all.count
    }
}
