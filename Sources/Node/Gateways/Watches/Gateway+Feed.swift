/// Connects the `ChangeFeed` of this core with the delivery of its steps, and the watches of this
/// core with the feeds.
///
///     watch ─▶ feed of its core ─▶ is current ─▶ shared feed ─▶ pauses, or is dropped ─┐
///                     ▲────────────────────────────────────────────────────────────────┘
///
/// A watch reads the past on its own core, where its token pays for that. All current watches of
/// the node follow one feed, so a commit is read once. Each core encodes and sends for its clients.
internal import API
internal import Base
internal import Commands
internal import DequeModule
internal import Messages
internal import Transactions

extension Gateway {
    /// The core with the shared feed. It is the last one, because core 0 has the most other work.
    static func feedCore(of cores: Int) -> Int { cores - 1 }

    // MARK: The watches

    mutating func joinFeed(_ exchange: ExchangeID, shared: Bool = false) {
        guard let request = watches[exchange]?.request else { return }
        let isJudging = watches[exchange]?.canJudge == true
        let detail = isJudging ? request.detailForMatching : request.format.detail
        watches[exchange]?.isJudging = isJudging
        var follower = watchWork.makeFollower(exchange, core: address.core)
        follower.isHandedOver = shared
        watches[exchange]?.stage = .following
        watches[exchange]?.follower = follower
        let member = Follower.Member(
            follower, of: request.ranges, after: watches[exchange]?.version)
        watchWork.order(shared: shared) { $0.joining.append((member, detail)) }
    }

    mutating func leaveFeed(_ exchange: ExchangeID, at now: Now) {
        guard let follower = watches.takeFollower(of: exchange, at: now.instant) else { return }
        watchWork.order(shared: follower.isHandedOver) { $0.leaving.append(follower) }
    }

    /// Passes the orders of the watches to their feeds, and sends the steps that need not wait.
    mutating func flushFeeds(at now: Now, into effects: inout Effects) {
        if let orders = watchWork.takeOrders(shared: true) {
            tell(Self.feedCore(of: cores), .gateway(FeedMessage(.orders(orders))), into: &effects)
        }
        if let orders = watchWork.takeOrders(shared: false) {
            execute(orders, of: address.core, at: now, into: &effects)
        }
        while let (step, group) = feedOutbox.nextStep(at: now.instant) {
            let timeout =
                step.extent == nil
                ? watches.limits.pollWait + Limits.leaderWait : Limits.requestTimeoutDefault
            send(.feed(step), for: .feed(group), until: now.instant + timeout, into: &effects)
        }
    }

    mutating func receive(
        _ message: any MessageOfGateways, fromCore core: Int, at now: Now,
        into effects: inout Effects
    ) {
        watchWork.isWanted = true
        switch (message as? FeedMessage)?.content {
        case .orders(let orders): execute(orders, of: core, at: now, into: &effects)
        case .reports(let reports): watchWork.queue.append(.reports(reports, isShared: true))
        case nil: invariant(false, "a gateway knows the messages of gateways")
        }
    }

    // MARK: The feed

    private mutating func execute(
        _ orders: FeedOrders, of core: Int, at now: Now, into effects: inout Effects
    ) {
        feedOutbox.noteTaken(orders.takenBytes, by: core)
        stepFeed(at: now, into: &effects) { feed, turn in
            feed.follow(orders.joining, in: &turn)
            for watch in orders.asking { feed.report(.reached, to: watch, in: &turn) }
            feed.leave(orders.leaving, in: &turn)
        }
    }

    /// Takes the outcome of a step.
    mutating func continueFeed(
        of group: ChangeFeed.GroupNumber, after step: FeedStep, _ outcome: Outcome, at now: Now,
        into effects: inout Effects
    ) {
        stepFeed(at: now, into: &effects) { $0.receive(outcome, of: step, for: group, in: &$1) }
    }

    mutating func stepFeed(
        at now: Now, into effects: inout Effects,
        _ body: (inout ChangeFeed, inout ChangeFeed.Turn) -> Void
    ) {
        watchWork.isWanted = true
        var turn = ChangeFeed.Turn(
            map: routing.regions, pageBytes: watches.pageBytes, at: now.instant)
        body(&feed, &turn)
        for output in turn.outputs {
            switch output {
            case .send(let step, let group):
                // A longer wait in the outbox would make the step's region seem slow.
                feedOutbox.add(step, of: group, until: now.instant + feed.lateness(of: group) / 2)
            case .withdraw(let group):
                feedOutbox.withdrawSteps(of: group)
                deliveries.withdrawAll(of: .feed(group), into: &effects)
            }
        }
        guard !turn.reports.isEmpty else { return }
        let (byCore, dropped) = feedOutbox.divide(turn.reports)
        for (core, reports) in byCore.enumerated() where !reports.list.isEmpty {
            if core == address.core {
                watchWork.queue.append(.reports(reports, isShared: false))
            } else {
                tell(core, .gateway(FeedMessage(.reports(reports))), into: &effects)
            }
        }
        if !dropped.isEmpty { stepFeed(at: now, into: &effects) { $0.leave(dropped, in: &$1) } }
    }
}
