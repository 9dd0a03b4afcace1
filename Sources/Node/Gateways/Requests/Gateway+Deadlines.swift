/// The timer of a gateway, and when it gives up a request: its deadline has passed, or its client
/// has left.
internal import API
package import Base
internal import Commands
internal import Coordination
internal import DequeModule
internal import Messages

extension Gateway {
    private static let timeoutDefault = Limits.requestTimeoutDefault.wholeNanoseconds

    /// When the gateway wants `deadlineReached`; nil if nothing waits for a time.
    package var nextDeadline: Instant? {
        guard accessDeadline < .distantFuture else { return workDeadline }
        return min(accessDeadline, workDeadline ?? .distantFuture)
    }

    private var workDeadline: Instant? {
        if requests.isEmpty, streams.isEmpty, !isWatching {
            let hasTimer = min(spare.deadline, indexes.nextDeadline) < .distantFuture
            return isCoordinating || hasTimer ? coordinatorsDeadline : nil
        }
        let waiting = min(min(turn.nextDeadline, streams.nextDeadline), backups.nextDeadline)
        let watching = min(watches.nextDeadline, min(feed.nextDeadline, feedOutbox.nextDeadline))
        let next = min(min(requests.nextDeadline, coordinatorsDeadline), min(waiting, watching))
        // Streams that wait for their clients have no deadline.
        return requests.isEmpty && next == .distantFuture ? nil : next
    }

    /// Whether this core has watches, or its feed serves those of other cores.
    @inline(__always)
    var isWatching: Bool { !watches.isEmpty || feed.groupCount > 0 }

    /// Coordinators and their steps may outlive all requests.
    private var isCoordinating: Bool {
        !(commits.isEmpty && deletions.isEmpty && deliveries.isEmpty && open.isEmpty)
            || hasOracleCalls
    }

    /// Whether every request has its answer.
    package var isIdle: Bool {
        requests.isEmpty && streams.isEmpty && !isWatching && backups.isEmpty
            && !isCoordinating && ledger.entries.isEmpty && memory.isEmpty
    }

    // Hot path: nearly every request has the default, and `Duration` counts in 128 bits.
    func deadline(_ timeout: Duration, at now: Now) -> Instant {
        timeout == Limits.requestTimeoutDefault
            ? Instant(nanoseconds: now.instant.nanoseconds + Self.timeoutDefault)
            : now.instant + timeout
    }

    var coordinatorsDeadline: Instant {
        let owners = min(min(commits.nextDeadline, deletions.nextDeadline), open.nextDeadline)
        let timestamps = min(oracleCalls.deadline, spare.deadline)
        let waits = min(min(deliveries.nextDeadline, lockWaits.deadline), indexes.nextDeadline)
        return min(min(owners, timestamps), waits)
    }

    mutating func continueDueCoordinators(at now: Now, into effects: inout Effects) {
        resume(deliveries.takeDue(at: now.instant), at: now, into: &effects)
        for handle in deletions.takeDue(at: now.instant) {
            stepDeletion(handle, .deadlineReached, at: now, into: &effects)
        }
        continueDueOpen(at: now, into: &effects)
        if indexes.nextDeadline <= now.instant {
            stepIndexes(.deadlineReached, at: now, into: &effects)
        }
        for handle in commits.takeDue(at: now.instant) {
            stepCommit(handle, .deadlineReached, at: now, into: &effects)
        }
    }

    /// Expires overdue requests. Their shard replies at once with the outcomes that it knows.
    mutating func expireDue(at now: Now, into effects: inout Effects) {
        for place in requests.overdue(at: now.instant) {
            switch place {
            case .commands(let handle):
                // The parts of a run are given up with their request, and the reverse.
                if requests[handle]?.isExpired == false, !outlastsDeadline(handle, at: now) {
                    giveUp(handle, at: now, into: &effects)
                }
            case .scrape(let handle):
                guard let exchange = requests.remove(scrape: handle) else { continue }
                let (context, problem) = (exchange.context, exchange.question.expired)
                if case .signIn(let request) = exchange.question {
                    waitingJWTs.remove(handle.number)
                    deny(request, context, problem, at: now, into: &effects)
                } else if case .memory(let request, _) = exchange.question {
                    refuseForMemory(request, context, at: now, into: &effects)
                } else if context.route == .restore {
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
            waitingJWTs.remove(handle.number)
            if let left = requests.remove(scrape: handle) { release(left.context, into: &effects) }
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
        requests[handle]?.isExpired = true
        switch requests[handle]?.worker {
        case .commit(let commit)?: stepCommit(commit, .abandoned, at: now, into: &effects)
        case .deletion(let deletion)?: stepDeletion(deletion, .abandoned, at: now, into: &effects)
        case .run(let run)?: abandonRun(run, at: now, into: &effects)
        case .parcel(let parcel)?:
            let report = deliveries.expire(parcel, by: &routing, at: now.instant, into: &effects)
            pass(report, at: now, into: &effects)
        case nil:
            guard var exchange = requests.remove(handle) else { return }
            endThrottle(of: handle, Throttle.LaneID(exchange.context.bill))
            exchange.batch.abandon(.deadlineExceeded)
            finish(exchange, at: now, into: &effects)
        }
    }
}
