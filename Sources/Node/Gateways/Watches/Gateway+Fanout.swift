/// Gives the commits of a delivery (`Fanout`) to its watches, and lets a thread encode large ones.
internal import API
internal import Base
internal import DequeModule
internal import Messages
internal import Transactions

extension Gateway {
    // Hot path: every watch of every delivery.
    mutating func deliver(
        _ fanout: inout Fanout, within budget: inout StepBudget, at now: Now,
        into effects: inout Effects
    ) {
        let limits = watches.limits
        while budget.hasRoom, let watch = fanout.rest.first {
            let exchange = watch.exchange
            let slot = admitReport(for: watch, at: now)
            switch slot.flatMap({ watches[slot: $0]?.request.format.withoutWait }) {
            case nil: break
            case _? where isOfNoUse(fanout, to: exchange, in: slot, within: &budget):
                watches.advance(exchange, to: fanout.through)
            case let format? where fanout.needsThread(for: format, within: limits):
                awaitThread(exchange, for: &fanout, as: format, at: now)
            case let format?
            where fanout.needsRoom(for: format, within: limits) && !watches.hasRoom(for: exchange):
                pause(exchange, through: fanout.before, at: now)
            case let format?:
                let part = fanout.encode(
                    as: format, answerLimit: limits.answerBytes, within: &budget)
                guard let part else { continue }
                if format.wait == nil, let slot {
                    queue(
                        part, of: fanout.commitCount, through: fanout.through, for: exchange,
                        in: slot, at: now)
                } else {
                    budget.visits -= watches.visits(toEnd: exchange)
                    answerWatch(
                        exchange, with: part, through: fanout.through, at: now, into: &effects)
                }
            }
            fanout.rest.removeFirst()
            budget.visits -= 1
        }
        guard fanout.rest.isEmpty else { return watchWork.queue.prepend(.fanout(fanout)) }
        for events in fanout.large {
            let task = GatewayTask { [changes = fanout.changes] in
                var events = events
                events.bytes = events.format.bytes(
                    of: changes, through: events.version, answerLimit: limits.answerBytes)
                return TaskResult.encoded(events)
            }
            effects.append(.compute(task))
        }
    }

    /// Whether no change of the delivery concerns the rows that a watch has named in `matching`.
    @inline(__always)
    private mutating func isOfNoUse(
        _ fanout: Fanout, to exchange: ExchangeID, in slot: Int?, within budget: inout StepBudget
    ) -> Bool {
        guard let slot, watches[slot: slot]?.isJudging == true,
            let query = watches[slot: slot]?.request.matching
        else { return false }
        let cost = fanout.byteCount + Limits.bytesPerJudgement
        let sum = (watches[slot: slot]?.judgedBytes ?? 0) + cost
        var isSkipped = false
        if sum <= Limits.judgedBytesPerCommit {
            budget.bytes -= cost
            isSkipped = !fanout.mayChangeResult(of: query)
        }
        watches[exchange]?.judgedBytes = isSkipped ? sum : 0
        return isSkipped
    }

    private mutating func queue(
        _ part: Bytes, of commitCount: Int, through version: Timestamp, for exchange: ExchangeID,
        in slot: Int, at now: Now
    ) {
        counters.watchCommits += UInt64(commitCount)
        watches.advance(slot: slot, to: version)
        if watches[slot: slot]?.isWritable == true { streams.markReady(exchange, at: now.instant) }
        let isBehind = watches.queue(part, slot: slot, at: now.instant)
        if isBehind { pause(exchange, through: version, at: now) }
    }

    mutating func pause(_ exchange: ExchangeID, through version: Timestamp, at now: Now) {
        watches.pause(exchange, at: version)
        leaveFeed(exchange, at: now)
    }

    // MARK: The thread

    /// Lets the watch wait until a thread has encoded its events. If too much waits for the thread,
    /// the watch pauses, and reads these commits again later.
    private mutating func awaitThread(
        _ exchange: ExchangeID, for fanout: inout Fanout, as format: WatchFormat, at now: Now
    ) {
        let place = fanout.large.firstIndex { $0.format == format } ?? fanout.large.count
        if place == fanout.large.count {
            guard watches.hasRoom(for: exchange), watches.beginEncoding(fanout.byteCount) else {
                return pause(exchange, through: fanout.before, at: now)
            }
            fanout.large.append(LargeEvents(of: fanout, as: format))
        }
        fanout.large[place].watches.append(exchange)
        watches[exchange]?.stage = .encoding
        watches.advance(exchange, to: fanout.before)
        // A request for changes ends with these commits, and needs no further page.
        if format.wait != nil { leaveFeed(exchange, at: now) }
    }

    /// Queues encoded events before all reports, which their watches would otherwise have to skip.
    mutating func receive(_ events: LargeEvents) {
        watchWork.queue.prepend(.encoded(events))
        watchWork.isWanted = true
    }

    mutating func deliver(
        _ events: inout LargeEvents, within budget: inout StepBudget, at now: Now,
        into effects: inout Effects
    ) {
        let (part, version) = (events.bytes, events.version)
        while budget.hasRoom, let exchange = events.watches.popFirst() {
            budget.visits -= watches.visits(toEnd: exchange)
            guard let slot = watches.slot(of: exchange), watches[slot: slot]?.stage == .encoding
            else { continue }
            guard events.format.wait == nil else {
                answerWatch(exchange, with: part, through: version, at: now, into: &effects)
                continue
            }
            let hasLeft = watches[exchange]?.follower == nil
            watches[exchange]?.stage = hasLeft ? .paused : .following
            queue(part, of: events.commitCount, through: version, for: exchange, in: slot, at: now)
        }
        guard events.watches.isEmpty else { return watchWork.queue.prepend(.encoded(events)) }
        watches.endEncoding(events.changeBytes)
    }
}
