/// Sends the requests of raw clients, delivers their responses and breaks their connections.
internal import API
internal import Base
internal import Commands
internal import Node
internal import Raw

extension World {
    /// Selects the node for a client's next request. The verifier uses all nodes.
    private func choice(of client: Int) -> Int {
        if let node = clients.clients[client].node { return node }
        let drawn = Int(clients.generator.next() % UInt64(nodes.count))
        return shape.clientsStay && client != clients.verifier ? client % nodes.count : drawn
    }

    func clientActs(_ client: Int) {
        guard clients.clients[client].waiting == nil else { return }
        let node = nodes.count == 1 ? nodes[0] : nodes[choice(of: client)]
        guard node.isListening else {
            // The connection is refused; the client tries again.
            events.schedule(.clientActs(client), after: 5_000_000)
            return
        }
        guard let next = clients.next(client, mayBegin: events.now < endsAt) else { return }
        send(next.commands, scan: next.scan, cursor: next.cursor, from: client, to: node)
    }

    private func send(
        _ commands: [RawCommand], scan: Int?, cursor: Bytes?, from client: Int, to node: SimNode
    ) {
        let isVerifier = client == clients.verifier
        let exchange = clients.exchange(of: client, incarnation: node.incarnation)
        var lane: Lane = commands.count > 1 ? .batch : .bytes
        let isPlain = scan == nil && !commands.contains { $0.isCount }
        if lane == .bytes, isPlain, !commands.contains(where: \.hasListCondition) {
            lane = [.bytes, .bytes, .json, .batch][Int(clients.generator.next() % 4)]
        }
        var writer = RequestWriter()
        if !isVerifier, shape.shortTimeoutEvery > 0,
            clients.generator.chance(1, in: shape.shortTimeoutEvery)
        {
            let milliseconds = 1 + clients.generator.next() % 60
            writer.timeout = "0." + (milliseconds < 10 ? "00" : "0") + String(milliseconds)
        }
        if !isVerifier, writer.timeout == nil, shape.timeoutMilliseconds > 0 {
            let milliseconds = 100 + clients.generator.next() % shape.timeoutMilliseconds
            let rest = String(1_000 + milliseconds % 1_000).dropFirst()
            writer.timeout = "\(milliseconds / 1_000).\(rest)"
        }
        if nodes.count > 1, client < clients.count, lane != .batch {
            writer.ask = clients.drawReadOptions(for: commands, of: client)
            if writer.ask?.replica == .follower { clients.followerReads.insert(exchange) }
        }
        let request = writer.request(for: commands, lane: lane, cursor: cursor)
        let calls = history.begin(
            commands, client: client, node: node.id, scan: scan, ask: writer.ask, at: events.now)
        clients.clients[client].waiting = SimClients.Waiting(
            exchange: exchange, node: node.id, calls: calls, commands: commands, lane: lane)
        let core = client % node.cores.count
        post(
            .gateway(.request(exchange, request)), to: node.place(core), from: 1_000 + client,
            delay: 50_000)
        guard !isVerifier, shape.leavesEvery > 0,
            clients.generator.chance(1, in: shape.leavesEvery)
        else { return }
        events.schedule(
            .clientLeaves(exchange, node: node.id, incarnation: node.incarnation),
            after: 50_000 + clients.generator.next() % 10_000_000)
    }

    /// Counts a response. Each request must get at most one.
    func responded(_ exchange: ExchangeID, _ node: SimNode) {
        let count = clients.answerCounts[exchange, default: 0] + 1
        clients.answerCounts[exchange] = count
        if count > 1 { violate(.answers, "\(exchange.shown) was answered \(count) times") }
    }

    func answered(_ exchange: ExchangeID, _ response: Response, _ node: SimNode) {
        if let steady { return steady.receive(response, to: exchange) }
        noteTold(ToldVersions.highest(in: response))
        guard exchange.slot < IndexClients.firstSlot else {
            return indexClientAnswered(exchange, response)
        }
        guard exchange.slot < OpenClients.firstSlot else { return openAnswered(exchange, response) }
        guard exchange.slot < BackupClients.firstSlot else {
            return backupAnswered(exchange, response)
        }
        guard exchange.slot < Watchers.firstSlot else { return watcherAnswered(exchange, response) }
        guard exchange.slot < VersionedClients.firstSlot else {
            versionedAnswered(exchange, response)
            return
        }
        guard exchange.slot < Bank.firstSlot else {
            bankAnswered(exchange, response)
            return
        }
        let client = Int(exchange.slot)
        // A client that has left reads no answer.
        guard let waiting = clients.clients[client].waiting, waiting.exchange == exchange else {
            return
        }
        let reader = SimResponseReader(commands: waiting.commands, lane: waiting.lane)
        let answers: [Answer]
        do throws(UnreadableResponse) {
            answers = try reader.answers(response)
            if let version = try reader.version(response) {
                clients.clients[client].lastWrite = (waiting.calls.lowerBound, version)
            }
        } catch {
            let commands = waiting.commands.map(\.shown).joined(separator: "; ")
            violate(.answers, "\(exchange.shown) \(commands): \(error.reason)")
            return
        }
        history.note(ReadStamp(response), of: waiting.calls)
        finish(client, waiting, answers)
        for (id, answer) in zip(waiting.calls, answers) {
            if case .unknown = answer { node.mayStillHappen(id) }
        }
        if client == clients.verifier { checkVerifierIsServed(waiting.commands, answers) }
        readOnOtherNode(client, waiting, answers)
        let think = shape.thinkMicroseconds * 1_000
        // The entry that has filled the queue needs a sync, so an earlier repeat would be useless.
        let isRepeat = client == clients.verifier && clients.verificationRepeats > 0
        let pause = isRepeat ? shape.syncMicroseconds * 1_000 : 0
        events.schedule(.clientActs(client), after: pause + clients.generator.next() % think)
    }

    private func readOnOtherNode(_ client: Int, _ waiting: SimClients.Waiting, _ answers: [Answer])
    {
        guard let reader = crossNodeReader, client < clients.count, events.now < endsAt,
            clients.isFree(clients.crossNodeReader),
            let key = reader.key(toReadAfter: waiting.commands, answers)
        else { return }
        let deposed = deposedLeader(ofStored: RawSpace.key(key))?.id
        guard clients.submit(reader, key: key, after: waiting.node, deposed: deposed) else {
            return
        }
        events.schedule(.clientActs(clients.crossNodeReader), after: 0)
    }

    func finish(_ client: Int, _ waiting: SimClients.Waiting, _ answers: [Answer]) {
        history.end(waiting.calls, answers, at: events.now)
        clients.clients[client].waiting = nil
        clients.learn(client, waiting.commands, answers)
        trace.note(
            events.now, node: -1, .client(client),
            .learnt(waiting.exchange, waiting.commands, answers))
        for (command, answer) in zip(waiting.commands, answers) {
            record("client \(client + 1) at \(waiting.node + 1), \(command.shown): \(answer.shown)")
        }
    }

    private func checkVerifierIsServed(_ commands: [RawCommand], _ answers: [Answer]) {
        for (command, answer) in zip(commands, answers) {
            switch answer {
            case .refused("overloaded") where clients.repeatVerification(of: command): break
            case .refused(let code), .unknown(let code):
                violate(.liveness, "after all faults, \(command.shown) got \(code)")
            case .read, .written, .deleted, .conditionFailed, .swapped, .notSwapped, .page,
                .counted, .rangeDeleted, .touched, .incremented:
                clients.verificationRepeats = 0
            }
        }
    }

    func clientLeaves(_ exchange: ExchangeID, _ nodeID: Int) {
        let client = Int(exchange.slot)
        guard let waiting = clients.clients[client].waiting, waiting.exchange == exchange else {
            return
        }
        let node = nodes[nodeID]
        finish(client, waiting, waiting.calls.map { _ in .unknown("client left") })
        node.abandoned += waiting.calls
        let core = client % node.cores.count
        post(
            .gateway(.cancelled(exchange)), to: node.place(core), from: 1_000 + client,
            delay: 50_000)
        events.schedule(.clientActs(client), after: 1_000_000)
    }

    /// Ends the calls to a crashed node with an unknown outcome.
    func connectionsBreak(_ node: SimNode) {
        steady?.noteCrash(of: node)
        bankLoses(node)
        versionedLoses(node)
        watchersLose(node)
        backupsLose(node)
        openClientsLose(node)
        indexClientsLose(node)
        for client in clients.clients.indices {
            guard let waiting = clients.clients[client].waiting, waiting.node == node.id else {
                continue
            }
            finish(client, waiting, waiting.calls.map { _ in .unknown("connection broken") })
            events.schedule(.clientActs(client), after: 1_000_000)
        }
        // In a cluster, another node may still commit the write.
        guard nodes.count == 1 else { return }
        for call in history.calls
        where call.settledAt == nil && call.node == node.id && call.answer?.isUnknown == true {
            history.settle(call.id, at: events.now)
        }
    }

    /// Marks the calls with an unknown outcome that can no longer take effect.
    func settle(_ node: SimNode) {
        // A write to a failing disk may appear at the next start.
        guard node.disk.failure == nil, nodes.count == 1 else { return }
        while let first = node.unsettled.first, first.through <= node.replicas[0].applied {
            history.settle(first.call, at: events.now)
            node.unsettled.removeFirst()
        }
        if !node.abandoned.isEmpty, node.isIdle {
            for call in node.abandoned { history.settle(call, at: events.now) }
            node.abandoned = []
        }
    }
}

extension Answer {
    var isUnknown: Bool {
        if case .unknown = self { true } else { false }
    }
}

extension RawCommand {
    var isCount: Bool {
        if case .count = self { true } else { false }
    }

    /// Conditions that only header fields can carry.
    var hasListCondition: Bool {
        switch self {
        case .put(let put): put.condition.isList
        case .delete(let delete): delete.condition.isList || delete.condition == .absent
        case .get, .compareAndSwap, .scan, .count, .deleteRange, .touch, .increment:
            false
        }
    }
}

extension RawCondition {
    fileprivate var isList: Bool {
        switch self {
        case .matchesNone, .presentMatchingNone: true
        case .none, .absent, .present, .matchesAny: false
        }
    }
}
