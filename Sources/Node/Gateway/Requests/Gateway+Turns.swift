/// Limits the work for batches in one turn of the event loop.
///
/// Cached reads return in the turn in which they were sent, so a large batch could block the loop,
/// including deadlines and other sockets. The gateway adds up the cost of batches in a turn. Above
/// `Limits.batchWeightPerTurn` it queues further runs for the next turn, which it requests through
/// `nextDeadline`.
internal import API
internal import Base
internal import Commands
internal import Coordination
internal import DequeModule

extension Gateway {
    mutating func goOn(
        _ exchange: consuming CommandExchange, with run: [Command], at now: Now,
        into effects: inout Effects
    ) {
        let name = exchange.context.exchange
        let deadline = exchange.deadline
        exchange.askedAt = now.instant
        exchange.leaderlessSince = nil
        exchange.target = nil
        exchange.coordinator = nil
        let handle = exchanges.insert(exchange)
        places[name] = .raw(handle)
        noteDeadline(deadline)
        sendOrDefer(run, of: handle, at: now, into: &effects)
    }

    mutating func sendOrDefer(
        _ run: [Command], of handle: CommandExchange.Handle, at now: Now,
        into effects: inout Effects
    ) {
        if turnWeight >= turnWeightLimit {
            exchanges[handle]?.deferredRun = run
            deferred.append(handle)
            deferredAt = now.instant
        } else {
            send(run, of: handle, at: now, into: &effects)
        }
    }

    /// Defers a large response to a later turn. History: forty reads of 4 MiB of control characters
    /// (24 MiB each as JSON) arrived in one turn and blocked other clients for half a minute.
    /// - Returns: false if the queue is full. Reads are then refused, and writes are answered at
    ///   once.
    mutating func deferResponse(_ exchange: inout CommandExchange, at now: Now) -> Bool {
        guard unansweredBytes + exchange.answerBytes <= Limits.unansweredBytes else {
            exchange.answerBytes = 0
            if exchange.request.commands.allSatisfy({ !$0.isWrite }) {
                counters.answersRefused += 1
                let refusal = Outcome.refused(.overloaded(resource: .largeAnswers))
                exchange.answer = exchange.request.commands.map { _ in refusal }
            }
            return false
        }
        unansweredBytes += exchange.answerBytes
        exchange.target = nil
        // Nothing is left that a deadline could end.
        exchange.isExpired = true
        let name = exchange.context.exchange
        let handle = exchanges.insert(exchange)
        places[name] = .raw(handle)
        unanswered.append(handle)
        deferredAt = now.instant
        return true
    }

    /// Sends deferred responses in order, within this turn's budget.
    mutating func answerDeferred(at now: Now, into effects: inout Effects) {
        while answerBytes < Limits.answerBytesPerTurn, let handle = unanswered.popFirst() {
            // A cancelled exchange stays in the queue; `finish` releases it.
            guard let exchange = exchanges.remove(handle) else {
                invariant(false, "a deferred response keeps its exchange")
                continue
            }
            finish(exchange, at: now, into: &effects)
        }
        if !unanswered.isEmpty { deferredAt = now.instant }
    }

    /// Sends one run of each deferred batch, within this turn's budget.
    mutating func sendDeferred(at now: Now, into effects: inout Effects) {
        while turnWeight < turnWeightLimit, let handle = deferred.popFirst() {
            // nil: its deadline passed, or its client left.
            guard let run = exchanges[handle]?.deferredRun.take() else { continue }
            send(run, of: handle, at: now, into: &effects)
        }
    }
}
