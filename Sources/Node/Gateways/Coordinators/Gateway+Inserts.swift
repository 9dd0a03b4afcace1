/// Asks region 1 for the timestamps that complete the keys of inserts (`Insert`), before their
/// request is routed by those keys.
internal import API
internal import Base
internal import Commands
internal import Coordination
internal import Messages
internal import Replication
internal import Transactions

extension Gateway {
    /// Sends the current run of a request as soon as all its inserts have keys.
    mutating func drawKeys(
        for handle: CommandExchange.Handle, at now: Now, into effects: inout Effects
    ) {
        guard let exchange = requests[handle] else { return }
        let run = exchange.batch.currentRun
        requests[handle]?.run = run
        if let request = exchange.batch.keyRequest {
            let parcel = send(
                .commitStep(.grant(request)), for: .inserts(handle), until: exchange.deadline,
                into: &effects)
            requests[handle]?.worker = .parcel(parcel)
        } else if let plan = commitLimits.plan(of: run, in: routing.regions) {
            beginCommit(plan, of: handle, at: now, into: &effects)
        } else {
            send(run, of: handle, at: now, into: &effects)
        }
    }

    mutating func receiveKeys(
        _ outcome: Outcome, count: Int, for handle: CommandExchange.Handle, at now: Now,
        into effects: inout Effects
    ) {
        guard var exchange = requests.remove(handle) else { return }
        exchange.worker = nil
        let isLate = exchange.isExpired || exchange.deadline <= now.instant
        guard case .commitStep(.granted(let grant)) = outcome, !isLate else {
            // A lost grant has written nothing, so the outcome of the request is known.
            let refusal = outcome.definiteRefusal ?? .noLeader
            exchange.batch.abandon(isLate ? .deadlineExceeded : refusal)
            return finish(exchange, at: now, into: &effects)
        }
        // Other keys make it another transaction, which must not be adopted under the same name.
        lockWaits[ticketOf: exchange.context.exchange] = nil
        exchange.batch.drawKeys(from: grant.first, count: count)
        drawKeys(for: requests.add(exchange), at: now, into: &effects)
    }
}
