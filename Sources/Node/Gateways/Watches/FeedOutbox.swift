/// Divides the reports of a `ChangeFeed` among the cores, and keeps the feed from outrunning them.
///
/// Until a core has sent a large round, the next poll waits for a moment. So rounds become fewer
/// and larger, which matters because each visits every watch. A core that stays behind gets no more
/// changes: its watches are dropped, and catch up by themselves. So one busy core neither stops the
/// others nor collects changes without a limit.
internal import Base
internal import DequeModule
internal import Transactions

struct FeedOutbox: Sendable {
    /// The weight that each watch adds to a delivery. A watch takes about as long as these bytes.
    private static let bytesPerWatch = 256

    private let limits: FeedLimits
    private let ownCore: Int
    /// For each core, the weight of the deliveries that it has not acknowledged.
    private var backlogs: [Int]
    private var steps: Deque<(step: FeedStep, group: ChangeFeed.GroupNumber, until: Instant)> = []
    /// When a step has to be sent at the latest.
    private(set) var nextDeadline = Instant.distantFuture

    init(limits: FeedLimits, core: Int, cores: Int) {
        (self.limits, ownCore) = (limits, core)
        backlogs = Array(repeating: 0, count: cores)
    }

    // MARK: Reports

    /// - Returns: the reports of each core, and the followers that have to leave the feed.
    mutating func divide(_ reports: [FeedReport]) -> (byCore: [FeedReports], dropped: [Follower]) {
        var byCore = Array(repeating: FeedReports(), count: backlogs.count)
        var dropped: [Follower] = []
        // The deliveries of one round follow each other, and hold its changes once.
        var counted: [(through: Timestamp, byteCount: Int)] = backlogs.map { _ in (.zero, 0) }
        for report in reports {
            switch report {
            case .status(let watch, _, _): byCore[watch.core].list.append(report)
            case .delivery(var delivery, let through, let announcedAt):
                let (held, after) = (delivery.selection.heldBytes, delivery.selection.after)
                for watches in dividedByCore(delivery.watches) {
                    let core = watches[0].core
                    guard backlogs[core] <= limits.backlogBytes else {
                        byCore[core].list += watches.map { .status($0, .dropped, at: after) }
                        dropped += watches
                        continue
                    }
                    delivery.watches = watches
                    byCore[core].list.append(
                        .delivery(delivery, through: through, announcedAt: announcedAt))
                    byCore[core].byteCount += watches.count * Self.bytesPerWatch
                    if counted[core] != (through, held) { byCore[core].byteCount += held }
                    counted[core] = (through, held)
                }
            }
        }
        for core in backlogs.indices { backlogs[core] += byCore[core].byteCount }
        return (byCore, dropped)
    }

    private func dividedByCore(_ watches: [Follower]) -> [[Follower]] {
        guard watches.contains(where: { $0.core != watches[0].core }) else { return [watches] }
        var byCore: [[Follower]] = Array(repeating: [], count: backlogs.count)
        for watch in watches { byCore[watch.core].append(watch) }
        return byCore.filter { !$0.isEmpty }
    }

    mutating func noteTaken(_ byteCount: Int, by core: Int) {
        backlogs[core] -= byteCount
        invariant(backlogs[core] >= 0, "a core acknowledges a delivery once")
    }

    // MARK: Steps

    mutating func add(_ step: FeedStep, of group: ChangeFeed.GroupNumber, until: Instant) {
        steps.append((step, group, until))
    }

    mutating func withdrawSteps(of group: ChangeFeed.GroupNumber) {
        steps.removeAll { $0.group == group }
    }

    /// The next step to send. Only a poll that waits for news also waits for other cores. A page
    /// is read while the one before it is encoded.
    mutating func nextStep(at now: Instant) -> (step: FeedStep, group: ChangeFeed.GroupNumber)? {
        nextDeadline = .distantFuture
        for (place, (step, group, until)) in steps.enumerated() {
            var backlog = backlogs[ownCore]
            switch step {
            case .poll(let poll): if poll.waits { backlog = backlogs.max() ?? 0 }
            case .changes: backlog -= limits.pageBytes
            }
            guard backlog > limits.pacedBytes, now < until else {
                steps.remove(at: place)
                return (step, group)
            }
            nextDeadline = min(nextDeadline, until)
        }
        return nil
    }
}
