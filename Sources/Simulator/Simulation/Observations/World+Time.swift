/// Reads the time of each group on the nodes, and shows it to `TimeObserver`.
internal import Base
internal import Node
internal import Raft
internal import Replication
internal import Storage

extension World {
    /// The minimum and maximum of the time of any group on any node during an interval.
    func times(from start: Instant, to end: Instant) -> ClosedRange<WallTime> {
        if let range = time.range(from: start, to: end) { return range }
        // If no node was up, any time will do.
        let any = nodes[0].clock.now(at: events.now).wall
        return any...any
    }

    /// - Parameter known: nil if the node does not know the group's time, and uses its wall clock.
    /// - Returns: false for a replica that expires no keys.
    @discardableResult
    func noteTime(_ known: WallTime?, of replica: ReplicaWatch, _ node: SimNode) -> Bool {
        guard node.isUp,
            replica.group == .first && shape.placement == nil
                || replica.status?.region.isInitialized == true
        else { return false }
        let now = node.clock.now(at: events.now)
        time.note(known ?? now.wall, of: replica.group, on: node.id, at: events.now)
        return true
    }

    /// Checks after a turn that the leader's time has not jumped, even across a leader change.
    func checkTime(_ sample: ReplicaSample, of replica: ReplicaWatch, _ node: SimNode) {
        guard let known = sample.time, let status = replica.status else { return }
        groups.notice(replica.group)
        guard !sample.isTimeStanding else {
            return
        }
        let reading = TimeObserver.Reading(
            time: known, instant: node.clock.now(at: events.now).instant,
            isLeader: status.role == .leader, isServing: status.isServing)
        let found = time.check(reading, of: replica.group, on: node.id) {
            // A paused leader may begin to serve when its successor has led and crashed.
            leader(of: replica.group) === node && status.term >= groups.lastTerm(of: replica.group)
        }
        report(found)
    }

    /// Checks that converged nodes agree on the group's time.
    /// A scenario has waited for a heartbeat, so a node without that time uses its wall clock.
    func checkTimesAgree(of members: [SimNode]) {
        // The followers of a sleeping group do not hear how its leader adjusts the time, and their
        // clocks drift until it wakes. The clocks of a scenario do not drift.
        let isExact = options.script != nil && groups.count == 1
        for group in groups.ids {
            let sleepsAt = groups.lastCommitTime(of: group) + TimeObserver.recordedEvery
            if isExact || events.now < sleepsAt {
                let holders = members.filter { shape.placement == nil || $0[group].status != nil }
                checkTimesAgree(of: holders, in: group)
            }
        }
    }

    /// Zero in a scenario, which has waited for a heartbeat.
    private func unheardJump(in group: GroupID) -> UInt64 {
        guard options.script == nil, let node = leader(of: group) else { return 0 }
        let now = node.clock.now(at: events.now)
        guard let known = node.core(of: group)?.time(of: group, at: now) else { return 0 }
        return time.unheardJump(to: known, of: group, on: node.id, at: now.instant)
    }

    private func checkTimesAgree(of members: [SimNode], in group: GroupID) {
        let times = members.compactMap { node -> UInt64? in
            let now = node.clock.now(at: events.now)
            let known = node.core(of: group)?.time(of: group, at: now)
            // A follower that is ahead of a restarted leader pauses its time instead of going back.
            let later = node.clock.now(at: events.now + .milliseconds(10))
            let then = node.core(of: group)?.time(of: group, at: later)
            if known != nil, known == then { return nil }
            return (known ?? (options.script == nil ? nil : now.wall))?.milliseconds
        }
        let allowed = TimeSample.slack + unheardJump(in: group)
        guard let low = times.min(), let high = times.max(), high - low > allowed else { return }
        violate(.expiry, "the group's time differs by \(high - low) ms between nodes")
    }
}
