/// Connects the bank's clients to random nodes and reports their violations.
internal import API
internal import Base
internal import Node

extension World {
    /// The longest pause between two requests of a client.
    private static let thinkNanoseconds: UInt64 = 20_000_000

    func bankActs(_ teller: Int) {
        guard bank.tellers[teller].exchange == nil else { return }
        let isOver = events.now >= endsAt
        // After the end, only unfinished tasks and the last audit run.
        guard bank.tellers[teller].task != nil || !isOver || bank.hasLastAudit else { return }
        let node = nodes[Int(bank.generator.next() % UInt64(nodes.count))]
        guard node.isListening else {
            events.schedule(.bankActs(teller), after: 5_000_000)
            return
        }
        let request = bank.begin(teller, auditsOnly: isOver)
        let exchange = ExchangeID(
            slot: Bank.firstSlot + UInt32(teller), generation: UInt32(node.incarnation),
            stream: bank.tellers[teller].stream)
        bank.tellers[teller].stream += 2
        bank.tellers[teller].exchange = exchange
        bank.tellers[teller].node = node.id
        bank.tellers[teller].beganAt = bank.tellers[teller].beganAt ?? events.now
        post(
            .gateway(.request(exchange, request)), to: node.place(teller % node.cores.count),
            from: 2_000 + teller, delay: 50_000)
    }

    func bankAnswered(_ exchange: ExchangeID, _ response: Response) {
        let teller = Int(exchange.slot - Bank.firstSlot)
        guard bank.tellers[teller].exchange == exchange else { return }
        bank.tellers[teller].exchange = nil
        let beganAt = bank.tellers[teller].beganAt ?? events.now
        do throws(UnreadableResponse) {
            let isOver = try bank.answered(teller, response)
            if isOver {
                // The audit is repeated if a background search has filled a small reader queue, or
                // if a merge over distant links has taken longer than this world keeps history.
                let isExpired = response.status == 410 && beganAt + shape.historyKept < events.now
                if bank.hasLastAudit, response.status != 429, !isExpired {
                    let isServed = response.status == 200
                    if !isServed { violate(.liveness, "after all faults, an audit was refused") }
                    bank.hasLastAudit = false
                }
                bank.lost(teller)
            }
        } catch {
            bank.lost(teller)
            violate(.readsAtVersion, error.reason)
        }
        events.schedule(
            .bankActs(teller), after: 1 + bank.generator.next() % Self.thinkNanoseconds)
    }

    /// The connections to a node are gone.
    func bankLoses(_ node: SimNode) {
        for teller in bank.tellers.indices
        where bank.tellers[teller].exchange != nil && bank.tellers[teller].node == node.id {
            bankLosesAnswer(teller)
        }
    }

    /// One connection ends before its answer has arrived.
    func bankLoses(_ exchange: ExchangeID) {
        let teller = Int(exchange.slot - Bank.firstSlot)
        if bank.tellers[teller].exchange == exchange { bankLosesAnswer(teller) }
    }

    private func bankLosesAnswer(_ teller: Int) {
        bank.tellers[teller].exchange = nil
        bank.lost(teller)
        events.schedule(.bankActs(teller), after: 1_000_000)
    }
}
