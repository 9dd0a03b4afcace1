/// When a gateway gives up a request: its deadline has passed, or its client has left.
internal import API
internal import Base
internal import Commands
internal import Coordination

extension Gateway {
    private static let timeoutDefault = Limits.requestTimeoutDefault.wholeNanoseconds

    // Hot path: nearly every request has the default, and `Duration` counts in 128 bits.
    func deadline(_ timeout: Duration, at now: Now) -> Instant {
        timeout == Limits.requestTimeoutDefault
            ? Instant(nanoseconds: now.instant.nanoseconds + Self.timeoutDefault)
            : now.instant + timeout
    }

    mutating func noteDeadline(_ deadline: Instant) {
        // With only one request in progress, every earlier deadline is obsolete.
        earliestDeadline =
            requestCount == 1 ? deadline : min(earliestDeadline, deadline)
    }

    /// Expires overdue requests. Their shard replies at once with the outcomes that it knows.
    mutating func expireDue(at now: Now, into effects: inout Effects) {
        // Deferred work calls this often, and the search visits every request.
        guard earliestDeadline <= now.instant else { return }
        earliestDeadline = .distantFuture
        for handle in exchanges.handles {
            guard let exchange = exchanges[handle], !exchange.isExpired else { continue }
            if exchange.deadline <= now.instant {
                giveUp(handle, at: now, into: &effects)
            } else {
                earliestDeadline = min(earliestDeadline, exchange.deadline)
            }
        }
        for handle in scrapes.handles {
            guard let exchange = scrapes[handle] else { continue }
            if exchange.deadline <= now.instant {
                removeScrape(handle)
                let problem = exchange.question.expired
                let response = Response(problem, requestID: exchange.context.requestID)
                answer(exchange.context, response, at: now, into: &effects)
            } else {
                earliestDeadline = min(earliestDeadline, exchange.deadline)
            }
        }
    }

    /// Ends a waiting exchange now. An exchange at a shard ends with the shard's reply.
    mutating func giveUp(
        _ handle: CommandExchange.Handle, at now: Now, into effects: inout Effects
    ) {
        if let commit = exchanges[handle]?.commit {
            exchanges[handle]?.isExpired = true
            return stepCommit(commit, .abandoned, at: now, into: &effects)
        }
        if let coordinator = exchanges[handle]?.coordinator {
            exchanges[handle]?.isExpired = true
            switch coordinator {
            case .deletion(let deletion):
                return stepDeletion(deletion, .abandoned, at: now, into: &effects)
            case .run(let run): return abandonRun(run, at: now, into: &effects)
            }
        }
        let isWaiting = exchanges[handle]?.deferredRun != nil || exchanges[handle]?.target == nil
        if isWaiting, var exchange = exchanges.remove(handle) {
            exchange.batch.abandon(.deadlineExceeded)
            finish(exchange, at: now, into: &effects)
            return
        }
        guard let target = exchanges[handle]?.target else { return }
        exchanges[handle]?.isExpired = true
        let body = Envelope.Body.expire(handle.number)
        effects.append(.send(Envelope(from: address, to: target, body: body)))
        // The answer of another store may never come.
        if target.store != nil {
            counters.forwarded[.expired, default: 0] += 1
            answerUnknown(handle, reads: .deadlineExceeded, at: now, into: &effects)
        }
    }

    mutating func cancel(
        _ exchange: ExchangeID, at now: Now, into effects: inout Effects
    ) {
        // nil: the answer has left already.
        guard let place = places[exchange] else { return }
        counters.cancelled += 1
        switch place {
        case .raw(let handle):
            exchanges[handle]?.isCancelled = true
            if exchanges[handle]?.isExpired == false { giveUp(handle, at: now, into: &effects) }
        case .scrape(let handle):
            removeScrape(handle)
            effects.append(.released(exchange))
        }
    }

    @discardableResult
    mutating func removeScrape(_ handle: ScrapeExchange.Handle) -> ScrapeExchange? {
        guard let scrape = scrapes.remove(handle) else { return nil }
        places[scrape.context.exchange] = nil
        return scrape
    }
}
