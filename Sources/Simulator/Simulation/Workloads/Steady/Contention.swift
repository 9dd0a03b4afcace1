/// Small transactions across regions keep a range locked, and a write of that range needs its turn.
internal import API
internal import Base

/// Moves an amount between two accounts of its own, and back if the first one is not covered.
struct Transfers: SteadyWorkload {
    let pair: Int

    func request(
        _ step: Int, after reply: SteadyReply?, in context: inout SteadyContext
    ) -> SteadyRequest? {
        if let reply, reply.isSuccess {
            let balances = reply.results.map { $0.text("value") ?? "" }
            if balances != ["-3", "3"], balances != ["0", "0"] {
                context.report(.serializability, "a transfer has left the balances \(balances)")
            }
        }
        // A rush is the only case in which a client does not wait for the next round.
        guard step < 1 || context.isRangeWriteWaiting && reply?.isSuccess == true else {
            return nil
        }
        let (source, target) = ("ledger/a\(pair)", "ledger/b\(pair)")
        let isCovered: SimFields = context.generator.pick([
            ["at_least": 0], ["greater": -3], ["not_equal": "-3"],
        ])
        let body: SimFields = [
            "compare": .objects([["key": .text(source)] + isCovered]),
            "then": .objects([.increment(source, by: -3), .increment(target, by: 3)]),
            "otherwise": .objects([.increment(source, by: 3), .increment(target, by: -3)]),
        ]
        return SteadyRequest(.post, "/v1/txn", body: body)
    }
}

/// Counts or clears all accounts in a transaction that writes.
struct LedgerWrites: SteadyWorkload {
    func request(
        _ step: Int, after reply: SteadyReply?, in context: inout SteadyContext
    ) -> SteadyRequest? {
        guard step == 0, context.generator.chance(1, in: 3) else { return nil }
        let requests: [SteadyRequest] = [
            .transaction([["op": "count", "prefix": "ledger/"], .put("ledger/counted")]),
            .transaction([["op": "count", "prefix": "ledger/b"], .put("ledger/counted")]),
            SteadyRequest(.post, "/v1/delete-range", body: ["prefix": "ledger/"]),
        ]
        return context.generator.pick(requests).with(\.isContendedRange, true)
            .with(\.pause, context.shape.roundTrip * 4)
    }
}
