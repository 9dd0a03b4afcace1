/// Connects the `ChangeFeed` with the delivery of its steps, and with the watches that get its
/// commits.
internal import API
internal import Base
internal import Commands
internal import DequeModule
internal import Messages
internal import Telemetry
internal import Transactions

extension Gateway {
    mutating func joinFeed(_ exchange: ExchangeID, at now: Now, into effects: inout Effects) {
        guard let request = watches[exchange]?.request else { return }
        let version = watches[exchange]?.version
        watches[exchange]?.stage = .following
        stepFeed(at: now, into: &effects) {
            $0.follow(
                exchange, of: request.ranges, after: version, detail: request.format.detail, in: &$1
            )
        }
    }

    /// Takes the outcome of a step.
    mutating func continueFeed(
        of group: ChangeFeed.GroupNumber, after step: FeedStep, _ outcome: Outcome, at now: Now,
        into effects: inout Effects
    ) {
        stepFeed(at: now, into: &effects) { $0.receive(outcome, of: step, for: group, in: &$1) }
        continueWaitingWatches(at: now, into: &effects)
        feedStreams(at: now, into: &effects)
    }

    /// Steps come first: a watch that ends on its delivery withdraws those of its group.
    mutating func stepFeed(
        at now: Now, into effects: inout Effects,
        _ body: (inout ChangeFeed, inout ChangeFeed.Turn) -> Void
    ) {
        var turn = ChangeFeed.Turn(
            map: routing.regions, pageBytes: watches.pageBytes, at: now.instant)
        body(&feed, &turn)
        for output in turn.outputs {
            switch output {
            case .send(let step, let group):
                let timeout =
                    step.extent == nil
                    ? watches.limits.pollWait + Limits.leaderWait : Limits.requestTimeoutDefault
                send(.feed(step), for: .feed(group), until: now.instant + timeout, into: &effects)
            case .withdraw(let group): deliveries.withdrawAll(of: .feed(group), into: &effects)
            case .archiving, .accepted, .caughtUp, .deliver, .failed: break
            }
        }
        for output in turn.outputs { pass(output, at: now, into: &effects) }
    }

    private mutating func pass(
        _ output: ChangeFeed.Output, at now: Now, into effects: inout Effects
    ) {
        switch output {
        case .send, .withdraw: break
        case .archiving(let exchange, let news):
            checkArchive(exchange, with: news, at: now, into: &effects)
        case .accepted(let exchange, let version):
            beginWatch(exchange, at: version, at: now, into: &effects)
        case .caughtUp(let exchange):
            // One that has left the feed in this step still waits for its large commit.
            guard let watch = watches[exchange], watch.stage == .following,
                let wait = watch.request.format.wait
            else {
                return
            }
            watches[exchange]?.hasCaughtUp = true
            let end = watch.context.startedAt + wait
            guard end <= now.instant, let version = feed.version(of: exchange) else {
                return watches.setDue(exchange, at: end)
            }
            answerWatch(exchange, with: nil, through: version, at: now, into: &effects)
        case .deliver(let delivery, let version, let announcedAt):
            counters.watchDelay.observe(from: announcedAt, to: now.instant)
            deliver(delivery, through: version, at: now, into: &effects)
        case .failed(let exchange, let failure, let version):
            // One that has left the feed in this step may lack commits before this version. It
            // meets the failure again after them.
            guard let request = watches[exchange]?.request, watches[exchange]?.stage == .following
            else { return }
            if let version { watches[exchange]?.version = version }
            let problem: Problem =
                switch failure {
                case _ where request.format.detail.isForArchive: self.problem(ofArchive: failure)
                case .refused(let refusal): Problem(ofWatch: refusal)
                case .unissued(let last): request.unissuedVersion(last: last)
                case .foreign(let next): .watchOfAnotherHistory(next: next)
                case .commitTooLarge(let version):
                    .commitTooLarge(
                        at: version, limit: watches.limits.commitBytes(with: request.format.detail))
                }
            endWatch(exchange, with: problem, at: now, into: &effects)
        }
    }

    /// The events are encoded once for each format, and all their clients share those bytes.
    private mutating func deliver(
        _ delivery: WatchGroup.Delivery, through version: Timestamp, at now: Now,
        into effects: inout Effects
    ) {
        let changes = delivery.changes
        let commitCount = changes.indices.count {
            $0 == 0 || changes[$0].position.version != changes[$0 - 1].position.version
        }
        let byteCount = changes.reduce(0) { $0 + $1.byteCount }
        guard turn.admits(changeBytes: byteCount, within: watches.limits) else {
            return encode(delivery, through: version, commitCount, at: now, into: &effects)
        }
        var parts: [(format: WatchFormat, bytes: Bytes)] = []
        for exchange in delivery.watches {
            guard watches[exchange]?.stage == .following,
                let format = watches[exchange]?.request.format.withoutWait
            else { continue }
            let isStream = format.wait == nil
            var part = parts.first { $0.format == format }?.bytes ?? []
            if part.isEmpty {
                let isLarge =
                    isStream
                    ? byteCount >= Limits.sharedAnswerBytes
                    : watches.limits.mayStreamAnswer(ofChangeBytes: byteCount)
                guard !isLarge || watches.hasRoom(for: exchange) else {
                    let reached = changes[0].position.version.predecessor
                    pause(exchange, through: reached, at: now, into: &effects)
                    continue
                }
                let limit = watches.limits.answerBytes
                part = format.bytes(of: changes, through: version, answerLimit: limit)
                parts.append((format, part))
            }
            guard isStream else {
                answerWatch(exchange, with: part, through: version, at: now, into: &effects)
                continue
            }
            counters.watchCommits += UInt64(commitCount)
            if queue(part, for: exchange, at: now) {
                pause(exchange, through: version, at: now, into: &effects)
            }
        }
    }

    /// A core encodes one format at a time. The other watches read these commits again.
    private mutating func encode(
        _ delivery: WatchGroup.Delivery, through version: Timestamp, _ commitCount: Int,
        at now: Now,
        into effects: inout Effects
    ) {
        let reached = delivery.changes[0].position.version.predecessor
        var events = LargeEvents(version: version, commitCount: commitCount)
        var chosen: WatchFormat?
        for exchange in delivery.watches where watches[exchange]?.stage == .following {
            let format = watches[exchange]?.request.format.withoutWait
            if chosen == nil, !watches.isEncoding, watches.hasRoom(for: exchange) {
                chosen = format
            }
            guard format == chosen else {
                pause(exchange, through: reached, at: now, into: &effects)
                continue
            }
            events.watches.append(exchange)
            watches[exchange]?.stage = .encoding
            watches[exchange]?.version = reached
            stepFeed(at: now, into: &effects) { $0.leave(exchange, in: &$1) }
        }
        guard let format = chosen else { return }
        watches.isEncoding = true
        let (changes, limit) = (delivery.changes, watches.limits.answerBytes)
        let task = GatewayTask { [events] in
            var events = events
            events.bytes = format.bytes(of: changes, through: version, answerLimit: limit)
            return TaskResult.encoded(events)
        }
        effects.append(.compute(task))
    }

    mutating func deliver(_ events: LargeEvents, at now: Now, into effects: inout Effects) {
        watches.isEncoding = false
        for exchange in events.watches where watches[exchange]?.stage == .encoding {
            guard watches[exchange]?.request.format.wait == nil else {
                answerWatch(
                    exchange, with: events.bytes, through: events.version, at: now, into: &effects)
                continue
            }
            counters.watchCommits += UInt64(events.commitCount)
            queue(events.bytes, for: exchange, at: now)
            watches.pause(exchange, at: events.version)
        }
        continueWaitingWatches(at: now, into: &effects)
        feedStreams(at: now, into: &effects)
    }

    private mutating func pause(
        _ exchange: ExchangeID, through version: Timestamp, at now: Now, into effects: inout Effects
    ) {
        watches.pause(exchange, at: version)
        stepFeed(at: now, into: &effects) { $0.leave(exchange, in: &$1) }
    }
}

/// Commits that another thread encodes, and the watches that wait for them.
struct LargeEvents: Sendable {
    let version: Timestamp
    let commitCount: Int
    var watches: [ExchangeID] = []
    var bytes = Bytes()
}

extension WatchFormat {
    fileprivate func bytes(of changes: [Change], through version: Timestamp, answerLimit: Int)
        -> Bytes
    {
        wait == nil
            ? commits(changes)
            : answer(changes, through: version, byteLimit: answerLimit, requestID: []).body
    }
}
