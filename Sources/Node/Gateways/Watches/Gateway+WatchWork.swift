/// Does the queued work for watches (`WatchWork`) in short steps, and passes the reports of the
/// feeds to their watches.
internal import API
internal import Base
internal import DequeModule
internal import Messages
internal import Telemetry
internal import Transactions

extension Gateway {
    @inline(__always)
    var hasSentDeliveries: Bool { streams.servedCount >= watchWork.sentAt }

    /// Ends a step that has concerned watches. All other functions only add to the queue, so a step
    /// has one budget, and no delivery begins within another.
    @inline(never)
    mutating func serveWatches(at now: Now, into effects: inout Effects) {
        if !watchWork.isContinuing {
            var budget = StepBudget(watches.limits)
            // No watch gets further commits before its token is checked.
            if access.isChecking { budget.visits -= checkStreams(at: now, into: &effects) }
            repeat {
                while budget.hasRoom, let item = watchWork.queue.popFirst() {
                    work(on: consume item, within: &budget, at: now, into: &effects)
                }
                flushFeeds(at: now, into: &effects)
            } while budget.hasRoom && !watchWork.queue.isEmpty
            continueWaitingWatches(at: now, into: &effects)
        }
        feedStreams(at: now, into: &effects)
        if hasSentDeliveries { watchWork.acknowledge() }
        flushFeeds(at: now, into: &effects)
        watchWork.isWanted = false
        if !watchWork.isContinuing, !watchWork.queue.isEmpty || access.isChecking {
            watchWork.isContinuing = true
            tell(address.core, .moreWork, into: &effects)
        }
    }

    /// Works on an item within the budget, and returns its rest to the front of the queue.
    private mutating func work(
        on item: consuming WatchWork.Item, within budget: inout StepBudget, at now: Now,
        into effects: inout Effects
    ) {
        switch consume item {
        case .reports(var reports, let isShared):
            guard let report = reports.list.popFirst() else {
                return watchWork.noteTaken(
                    reports.byteCount, shared: isShared, before: streams.queuedCount,
                    by: watches.limits)
            }
            watchWork.queue.prepend(.reports(reports, isShared: isShared))
            take(report, within: &budget, at: now, into: &effects)
        case .fanout(var fanout): deliver(&fanout, within: &budget, at: now, into: &effects)
        case .encoded(var events): deliver(&events, within: &budget, at: now, into: &effects)
        case .stop(var rest):
            guard let exchange = rest.popFirst() else { return }
            watchWork.queue.prepend(.stop(rest))
            budget.visits -= watches.visits(toEnd: exchange)
            continueDueWatch(exchange, at: now, into: &effects)
        }
    }

    private mutating func take(
        _ report: FeedReport, within budget: inout StepBudget, at now: Now,
        into effects: inout Effects
    ) {
        switch report {
        case .delivery(let delivery, let version, let announcedAt):
            budget.bytes -= delivery.selection.count * Limits.bytesPerSelectedChange
            guard var fanout = Fanout(delivery, through: version) else { return budget.visits -= 1 }
            counters.watchDelay.observe(from: announcedAt, to: now.instant)
            deliver(&fanout, within: &budget, at: now, into: &effects)
        case .status(let watch, let status, let version):
            budget.visits -= watches.visits(toEnd: watch.exchange)
            guard admitReport(for: watch, at: now) != nil else { return }
            if let version { watches.advance(watch.exchange, to: version) }
            take(status, of: watch.exchange, at: now, into: &effects)
        }
    }

    /// A watch whose earlier commits are with the thread cannot take a report. It leaves its feed,
    /// and meets the same commits or the same failure again later.
    /// - Returns: the slot of the watch; nil if it skips the report.
    mutating func admitReport(for follower: Follower, at now: Now) -> Int? {
        guard let slot = watches.slot(of: follower) else { return nil }
        guard watches[slot: slot]?.stage == .encoding else { return slot }
        leaveFeed(follower.exchange, at: now)
        return nil
    }

    private mutating func take(
        _ status: FeedReport.Status, of exchange: ExchangeID, at now: Now,
        into effects: inout Effects
    ) {
        guard let watch = watches[exchange] else { return }
        switch (status, watch.version) {
        case (.archiving(let news), _): checkArchive(exchange, with: news, at: now, into: &effects)
        case (.failed(.commitTooLarge(let version)), _)
        where watch.isJudging && watch.request.detailForMatching.isOptional:
            watches[exchange]?.unjudgedCommit = version
            _ = watches.takeFollower(of: exchange, at: now.instant)
            joinFeed(exchange)
        case (.failed(let failure), _):
            endWatch(exchange, with: problem(failure, of: watch.request), at: now, into: &effects)
        case (.accepted, let version?): beginWatch(exchange, at: version, at: now, into: &effects)
        case (.caughtUp, _) where !watch.isJudging && watch.canJudge:
            leaveFeed(exchange, at: now)
            joinFeed(exchange)
        case (.caughtUp, let version?):
            guard let wait = watch.request.format.wait else { return }
            watches[exchange]?.hasCaughtUp = true
            let end = watch.context.startedAt + wait
            guard end <= now.instant else { return watches.setDue(exchange, at: end) }
            answerWatch(exchange, with: nil, through: version, at: now, into: &effects)
        case (.reached, _):
            watches[exchange]?.isAsking = false
            sendVersion(to: exchange, at: now, into: &effects)
        case (.current, _?):
            _ = watches.takeFollower(of: exchange, at: now.instant)
            joinFeed(exchange, shared: true)
        case (.dropped, let version?): pause(exchange, through: version, at: now)
        case (_, nil): invariant(false, "a watch has a version from its first round on")
        }
    }

    private func problem(_ failure: ChangeFeed.Failure, of request: WatchRequest) -> Problem {
        switch failure {
        case _ where request.format.detail.isForArchive: problem(ofArchive: failure)
        case .refused(let refusal): Problem(ofWatch: refusal)
        case .unissued(let last): request.unissuedVersion(last: last)
        case .foreign(let next): .watchOfAnotherHistory(next: next)
        case .commitTooLarge(let version):
            .commitTooLarge(
                at: version, limit: watches.limits.commitBytes(with: request.format.detail))
        }
    }
}
