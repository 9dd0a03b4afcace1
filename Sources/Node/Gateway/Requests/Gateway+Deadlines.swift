/// When a gateway gives up a request: its deadline has passed, or its client has left.
internal import API
internal import Base
internal import Commands
internal import Coordination
internal import DequeModule

extension Gateway {
    private static let timeoutDefault = Limits.requestTimeoutDefault.wholeNanoseconds

    // Hot path: nearly every request has the default, and `Duration` counts in 128 bits.
    func deadline(_ timeout: Duration, at now: Now) -> Instant {
        timeout == Limits.requestTimeoutDefault
            ? Instant(nanoseconds: now.instant.nanoseconds + Self.timeoutDefault)
            : now.instant + timeout
    }

    /// Expires overdue requests. Their shard replies at once with the outcomes that it knows.
    mutating func expireDue(at now: Now, into effects: inout Effects) {
        for place in requests.overdue(at: now.instant) {
            switch place {
            case .commands(let handle):
                // The parts of a run are given up with their request, and the reverse.
                if requests[handle]?.isExpired == false { giveUp(handle, at: now, into: &effects) }
            case .scrape(let handle):
                guard let exchange = requests.remove(scrape: handle) else { continue }
                let (context, problem) = (exchange.context, exchange.question.expired)
                if context.route == .restore {
                    failJob(context.exchange, problem, at: now, into: &effects)
                } else {
                    refuse(context, problem, at: now, into: &effects)
                }
            }
        }
    }

    mutating func cancel(_ exchange: ExchangeID, at now: Now, into effects: inout Effects) {
        if !watches.isEmpty { cancelWatch(exchange, at: now, into: &effects) }
        cancelJob(exchange, into: &effects)
        if !streams.isEmpty { cancelStream(exchange, into: &effects) }
        // nil: the answer has left already.
        guard let place = requests.place(of: exchange) else { return }
        counters.cancelled += 1
        switch place {
        case .commands(let handle): abandon(handle, at: now, into: &effects)
        case .scrape(let handle):
            _ = requests.remove(scrape: handle)
            effects.append(.released(exchange))
        }
    }

    /// Ends a request without a response.
    mutating func abandon(
        _ handle: CommandExchange.Handle, at now: Now, into effects: inout Effects
    ) {
        requests[handle]?.isCancelled = true
        if requests[handle]?.isExpired == false { giveUp(handle, at: now, into: &effects) }
    }

    /// Ends a waiting exchange now. An exchange at a shard ends with the shard's reply.
    mutating func giveUp(
        _ handle: CommandExchange.Handle, at now: Now, into effects: inout Effects
    ) {
        if let commit = requests[handle]?.commit {
            requests[handle]?.isExpired = true
            return stepCommit(commit, .abandoned, at: now, into: &effects)
        }
        if let coordinator = requests[handle]?.coordinator {
            requests[handle]?.isExpired = true
            switch coordinator {
            case .deletion(let deletion):
                return stepDeletion(deletion, .abandoned, at: now, into: &effects)
            case .run(let run): return abandonRun(run, at: now, into: &effects)
            }
        }
        let isWaiting = requests[handle]?.deferredRun != nil || requests[handle]?.target == nil
        if isWaiting, var exchange = requests.remove(handle) {
            exchange.batch.abandon(.deadlineExceeded)
            finish(exchange, at: now, into: &effects)
            return
        }
        guard let target = requests[handle]?.target else { return }
        requests[handle]?.isExpired = true
        let body = Envelope.Body.expire(handle.number)
        effects.append(.send(Envelope(from: address, to: target, body: body)))
        // The answer of another store may never come.
        if target.store != nil {
            counters.forwarded[.expired, default: 0] += 1
            answerUnknown(handle, reads: .deadlineExceeded, at: now, into: &effects)
        }
    }
}
