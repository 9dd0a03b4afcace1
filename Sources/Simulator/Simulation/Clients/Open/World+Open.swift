/// Connects the clients of open transactions to the nodes. Each request goes to any node and core.
internal import API
internal import Base
internal import Commands
internal import Node
internal import Transactions

struct OpenClients {
    /// Clients of backups have lower slots.
    static let firstSlot: UInt32 = 50_000

    struct Client {
        var session: OpenSession
        var connection: (exchange: ExchangeID, place: CorePlace)?
        /// Whether it locks all its reads, so that only a failure can cause a conflict.
        var locksItsReads = false
        /// Whether it sends one batch, and begins no transaction.
        var isBatch = false
        /// A commit that runs out of time may end the transaction without a failure.
        var hasTimedOutCommit = false
        /// Set if it is one of many in a scenario, which have no output.
        var planOfCrowd: [OpenRequest]?
    }

    var workload: OpenWorkload
    /// One for each transaction. In a random world, the end of one begins the next.
    var clients: [Client] = []
    var holders = ExclusiveHolders()
    var kept = KeptLocks()
    var requestCount: Int32 = 0
    var crowdEndsAt = Instant.origin
    /// The response to a request that a scenario has written itself.
    var otherResponse: Response?

    var areIdle: Bool { clients.reversed().allSatisfy(\.session.plan.isEmpty) }

    func client(awaiting exchange: ExchangeID) -> Int? {
        clients.lastIndex { $0.connection?.exchange == exchange }
    }
}

extension World {
    /// The longest pause between two requests of a client.
    private static let thinkNanoseconds: UInt64 = 5_000_000

    func beginOpenClients() {
        if shape.open.clients > 0 { beginServices() }
        for _ in 0..<shape.open.clients { addOpenClient() }
    }

    private func addOpenClient() {
        let (name, isBatch) = ("t\(open.clients.count)", open.workload.generator.chance(1, in: 5))
        var client = OpenClients.Client(
            session: isBatch ? open.workload.drawBatch(name) : open.workload.draw(name, in: &bank))
        client.isBatch = isBatch
        client.locksItsReads =
            client.session.transfer != nil
            && client.session.plan.contains { $0.isLocking && !$0.isProvisional }
        open.clients.append(client)
        let pause = open.workload.generator.next() % (8 * Self.thinkNanoseconds)
        events.schedule(.openActs(open.clients.count - 1), after: pause)
    }

    func openActs(_ client: Int) {
        guard open.clients[client].connection == nil,
            let request = open.clients[client].session.plan.first
        else { return }
        let node = request.node.map { nodes[$0] } ?? open.workload.generator.pick(nodes)
        guard node.isListening else { return events.schedule(.openActs(client), after: 5_000_000) }
        let connection = send(open.clients[client].session.send(at: events.now), to: node)
        open.clients[client].connection = connection
        guard options.script == nil, open.workload.generator.chance(1, in: 40),
            request.kind != .begin
        else { return }
        let patience = open.workload.generator.next() % Self.thinkNanoseconds
        events.schedule(.openLeaves(connection.exchange), after: patience)
    }

    func send(_ request: Request, to node: SimNode) -> (exchange: ExchangeID, place: CorePlace) {
        open.requestCount += 1
        let exchange = ExchangeID(
            slot: OpenClients.firstSlot, generation: UInt32(node.incarnation),
            stream: open.requestCount)
        let place = node.place(open.workload.generator.pick(node.cores).index)
        post(.gateway(.request(exchange, request)), to: place, from: 9_000, delay: 50_000)
        return (exchange, place)
    }

    func openLeaves(_ exchange: ExchangeID) {
        guard let client = open.client(awaiting: exchange),
            let place = open.clients[client].connection?.place
        else { return }
        post(.gateway(.cancelled(exchange)), to: place, from: 9_000, delay: 50_000)
        openAnswered(exchange, nil)
    }

    func openClientsLose(_ node: SimNode) {
        for (exchange, place) in open.clients.compactMap(\.connection) where place.node == node.id {
            openAnswered(exchange, nil)
        }
    }

    /// - Parameter response: nil if the connection has ended.
    func openAnswered(_ exchange: ExchangeID, _ response: Response?) {
        guard let number = open.client(awaiting: exchange) else {
            return open.otherResponse = response
        }
        var client = open.clients[number]
        let request = client.session.plan[0]
        do throws(UnreadableResponse) {
            let (effect, shown) = try client.session.receive(
                response, at: events.now,
                hasClockJumped: tally.faults.contains { $0.fault == .wallJump })
            let line = "\(client.session.name), \(request.shown): \(shown)"
            note(-1, .named("open"), "\(exchange.shown) \(line)")
            if client.planOfCrowd == nil { record(line) }
            if options.script == nil {
                open.workload.react(to: effect, of: request, in: &client.session)
            }
            if shape.open.isFaultless, shown == "lock_timeout", request.waitSeconds == nil {
                violate(.progress, "without a fault, \(line)")
            }
            if let found = BatchOrder.violation(in: client.session.batch) {
                violate(found.checker, "\(found.message): \(line)")
            }
            if request.kind == .commit, request.hasShortTimeout, effect != .complete {
                client.hasTimedOutCommit = true
            }
        } catch {
            client.session.plan = []
            violate(.answers, error.reason)
        }
        if client.session.end == "committed", open.clients[number].session.end == nil,
            let since = client.session.committingSince,
            let found = open.holders.add(
                client.session.name, locks: client.session.locks, committingSince: since)
        {
            violate(found.checker, found.message)
        }
        client.connection = nil
        open.clients[number] = client
        guard client.session.plan.isEmpty else {
            let pause = open.workload.generator.next() % Self.thinkNanoseconds
            return events.schedule(.openActs(number), after: pause)
        }
        if options.script == nil { conclude(client) }
        if let plan = client.planOfCrowd, events.now < open.crowdEndsAt, violations.isEmpty {
            joinCrowd(with: plan, after: 0)
        }
    }

    private func conclude(_ client: OpenClients.Client) {
        let session = client.session
        let state = client.isBatch ? "batch" : session.id == nil ? "not begun" : "left"
        tally.openEnds[session.end ?? state, default: 0] += 1
        if let transfer = session.transfer, session.end != nil {
            bank.endOpenTransfer(transfer, at: session.version)
        }
        if shape.open.isFaultless, client.locksItsReads,
            let end = session.end,
            end == "txn_conflict" || end == "txn_expired" && !client.hasTimedOutCommit
        {
            violate(.keptLocks, "\(session.name) has locked its reads, and got \(end)")
        }
        if events.now < endsAt { addOpenClient() }
    }

    func observeReleases(in envelope: Envelope) {
        guard shape.open.isFaultless, case .request(let request) = envelope.body else { return }
        switch request.commands[0] {
        case .open(.release(let id, _, let keys)): open.kept.noteLeaving(id, keys: keys)
        // The write has had its turn with a ticket, and has met another lock.
        case .open(.call(let call)) where call.kind == .adopt:
            open.kept.noteLeaving(call.id, keys: [])
        case .transaction(let work) where work.hold?.purpose == .take:
            for hold in request.commands.compactMap(\.hold) { open.kept.noteRequest(hold) }
        case .transaction(let work):
            guard let hold = work.hold, hold.purpose == .commit || hold.purpose == .pass else {
                return
            }
            open.kept.noteLeaving(hold.holder, keys: [])
        default: break
        }
    }

    func checkKeptLocks(of core: SimCore, _ node: SimNode) {
        guard !open.clients.isEmpty else { return }
        let now = node.clock.now(at: events.now).instant
        if let found = core.lockWaitEnds.observe(core.units.shard.waitingTakers, at: now) {
            violate(found.checker, found.message)
        }
        guard shape.open.isFaultless else { return }
        for led in core.units.shard.keyLocks(at: now) {
            if let found = open.kept.observe(led.locks, of: led.region, in: led.term) {
                violate(found.checker, found.message)
            }
        }
    }

    /// The locks of a coordinator that has failed end with their lease, by the slowest clock.
    func passKeyLease() {
        if !open.clients.isEmpty || shape.indexes.hasOpenWrites {
            advance((shape.commits.lockTimeToLive * 5 / 4).wholeNanoseconds)
        }
    }
}
