/// The checks that need the state of the nodes.
internal import Base
internal import Node
internal import Raft
internal import Raw
internal import Replication
internal import Storage

extension World {
    /// Every request has been answered, and nothing is left to happen.
    func checkAnswered() {
        for client in clients.clients {
            guard let waiting = client.waiting else { continue }
            let commands = waiting.commands.map(\.shown).joined(separator: "; ")
            violate(.liveness, "\(waiting.exchange.shown) was never answered: \(commands)")
        }
        if !isAtRest, violations.isEmpty {
            violate(.liveness, "the cluster does not become idle: \(unfinishedWork)")
        }
    }

    /// Describes the unfinished work for a report.
    var unfinishedWork: String {
        var found: [String] = []
        if events.now < endsAt { found.append("clients may begin until \(endsAt.nanoseconds)") }
        for (number, client) in clients.clients.enumerated() {
            if client.waiting != nil || client.scan != nil || client.script?.isEmpty == false {
                found.append("client \(number) is not done")
            }
        }
        found += watchers.clients.compactMap { backlog(of: $0) }
        if !open.areIdle { found.append("an open transaction is not done") }
        found += indexes.clients.compactMap(\.job).map { "\($0.request.shown) is not done" }
        if !backups.isIdle { found.append("a backup or a restore is not done") }
        if let asked = operation.asked { found.append("the operator got no result for \(asked)") }
        for request in admin.requests { found.append("no result for \(request.content.shown)") }
        if shape.placement != nil, let misplacement { found.append(misplacement) }
        if locks.count > 0 { found.append("\(locks.count) parts are locked") }
        for asked in operation.askedInRegions {
            found.append("the operator got no result for \(asked)")
        }
        if regions.closedRangeCount > 0 {
            found.append("\(regions.closedRangeCount) ranges are closed")
        }
        if network.underWay != 0 { found.append("\(network.underWay) messages are in flight") }
        for node in nodes {
            found.append("node \(node.id) \(node.isUp ? node.work ?? "idle" : "is down")")
            for status in node.replicas.compactMap(\.status) {
                found.append(
                    "\(status.region.route): \(status.role) of "
                        + "\(status.leader?.description ?? "no leader") in term \(status.term), "
                        + "log \(status.base) to \(status.last), commit \(status.commit), applied "
                        + "\(status.applied), \(status.membership)")
            }
        }
        return found.joined(separator: "; ")
    }

    func checkNothingIsLeft() {
        for node in nodes where node.isUp {
            if let work = node.work {
                violate(.liveness, "node \(node.id): \(work)")
                continue
            }
            for core in node.cores {
                if let held = core.units.shard.heldResource {
                    violate(.liveness, "shard \(core.index) of node \(node.id) holds \(held)")
                }
            }
        }
    }

    /// The queues of a node stay within their limits, counted by the host.
    func checkBounds(_ node: SimNode) {
        let settings = ShardSettings(
            cores: shape.cores, readsWaitingLimit: shape.readsWaitingLimit)
        let readsWaitingLimit = settings.waitingReads.minimum * shape.cores
        if node.limitedReadsOut > readsWaitingLimit {
            violate(
                .bounds, "\(node.limitedReadsOut) reads wait; the limit is \(readsWaitingLimit)")
        }
        // The limit is checked at admission, so one write may exceed it. Writes that wait for a
        // latch or a range delete are not checked again, so the limit holds only without them.
        let slack = Workload.largestWriteBytes
        // Each core with a region may admit writes before it hears of those of the others.
        let writers = Set(node.replicas.map { $0.group.core(of: shape.cores) }).count
        // A follower must accept whatever its leader has admitted.
        guard nodes.count == 1, !history.hasWaiters, steady == nil,
            node.unappliedBytes > writers * (shape.unsyncedBytesLimit + slack)
        else {
            return
        }
        violate(
            .bounds,
            "\(node.unappliedBytes) bytes are not applied; the limit is "
                + "\(shape.unsyncedBytesLimit), and one write may pass it")
    }

    /// The range of the group's time on all nodes while a call can have taken effect.
    func wall(_ call: Call) -> ClosedRange<WallTime> {
        let range = times(
            from: call.invokedAt, to: max(call.invokedAt, min(call.effectBefore, events.now)))
        // Without a leader, a stale read may return values that expired within its bound.
        guard let stale = call.ask?.staleMilliseconds else { return range }
        let low = range.lowerBound.milliseconds
        return WallTime(milliseconds: low - min(low, stale))...range.upperBound
    }

    /// Checks the stored data of a node that has restarted.
    func checkRestart(_ node: SimNode, crashedAt: Instant?) {
        checkStored(crashedAt: crashedAt) { _ in node }
    }

    /// - Parameter holder: the node on which a stored key is read.
    func checkStored(crashedAt: Instant?, holder: (Key) -> SimNode) {
        var stored: [Key: Bytes] = [:]
        for key in SimKeys.sorted where !regions.isDeleting(key) {
            do {
                let engine = holder(RawSpace.key(key)).disk.engine
                let record = try engine.get(.raw, RawSpace.key(key), tier: .disk)
                guard case .found(let bytes) = record else { continue }
                stored[key] = try RawRecord.value(of: bytes, at: WallTime(milliseconds: 0))?.value
            } catch {
                violate(.atomicity, "\(key.shown) cannot be read after a restart: \(error)")
            }
        }
        let durability = DurabilityChecker(history: history, stored: stored) { [self] call in
            guard let ttl = call.command.storedValue?.timeToLive else { return false }
            let until = times(from: call.invokedAt, to: events.now).upperBound
            return until >= wall(call).lowerBound.adding(seconds: ttl)
        }
        report(durability.violation())
        guard let crashedAt else { return }
        let atomicity = AtomicityChecker(history: history, stored: stored, crashedAt: crashedAt)
        report(atomicity.violation())
    }

    /// Runs the checkers of the complete history.
    func checkHistory() -> [Violation] {
        let checkers = HistoryCheckers(
            history: history, order: effectOrder, wall: wall,
            wallMax: { [self] in times(from: $0, to: max($0, $1)).upperBound })
        let found = checkers.violations()
        tally.undecided += found.undecided
        return found.violations
    }
}
