/// Carries streamed responses to their clients, and `writable` and `cancelled` back to the gateway.
internal import API
internal import Base
internal import Node

extension World {
    /// The events of a connection keep their order, like those of any other source.
    func post(_ event: GatewayEvent, of exchange: ExchangeID, to node: SimNode) {
        let slot = Int(exchange.slot)
        post(.gateway(event), to: node.place(slot % node.cores.count), from: slot, delay: 50_000)
    }

    /// Sends a request whose response may be a stream.
    func open(_ exchange: ExchangeID, _ request: Request, pace: SimStreams.Pace, at node: SimNode) {
        streams.open(exchange, pace: pace)
        post(.request(exchange, request), of: exchange, to: node)
    }

    /// The client closes its connection.
    func cancel(_ exchange: ExchangeID, at node: SimNode) {
        streams.close(exchange)
        if node.isUp { post(.cancelled(exchange), of: exchange, to: node) }
    }

    /// Takes the steps of one turn.
    func send(_ steps: [(exchange: ExchangeID, step: StreamStep)], from node: SimNode) {
        for (exchange, step) in steps {
            if case .begin = step { responded(exchange, node) }
            report(streams.send(step, on: exchange))
            scheduleRead(of: exchange, at: node)
        }
        for (exchange, _) in steps { report(streams.checkWaits(exchange)) }
    }

    func scheduleRead(of exchange: ExchangeID, at node: SimNode) {
        guard let delay = streams.beginRead(of: exchange, hurries: events.now >= healsAt) else {
            return
        }
        events.schedule(.readsStream(exchange, node: node.id), after: delay)
    }

    /// A crash closes the node's connections, so a step that is read comes from a running node.
    func readsStream(_ exchange: ExchangeID, _ node: SimNode) {
        guard let step = streams.finishRead(of: exchange) else { return }
        let document = streams.document(of: exchange)
        if steady == nil { noteTold(ToldVersions.highest(in: step)) }
        switch step {
        case .begin, .part:
            post(.writable(exchange), of: exchange, to: node)
            scheduleRead(of: exchange, at: node)
        case .end, .abort: streams.close(exchange)
        }
        if let document, step != .abort {
            if step == .end { answered(exchange, document, node) }
            return
        }
        guard exchange.slot < BackupClients.firstSlot else { return backupReads(step, exchange) }
        watcherReads(step, exchange)
    }
}
