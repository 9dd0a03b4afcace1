/// Tracks and checks the group's time, by which keys expire independently of the wall clocks.
internal import Base
internal import Node
internal import Raft
internal import Replication
internal import Storage

extension World {
    static let ownClockFor = Duration.milliseconds(300)
    static let timeRecordedEvery = Duration.seconds(2)

    /// The minimum and maximum of the time of any group on any node during an interval.
    func times(from start: Instant, to end: Instant) -> ClosedRange<WallTime> {
        let ranges = nodes.flatMap(\.replicas).compactMap {
            $0.groupTime.range(from: start, to: end)
        }
        // If no node was up, any time will do.
        let any = nodes[0].clock.now(at: events.now).wall
        let low = ranges.map(\.lowerBound).min() ?? any
        return low...(ranges.map(\.upperBound).max() ?? any)
    }

    /// - Returns: nil if the node does not know the group's time yet and uses its wall clock.
    @discardableResult
    func noteTime(of replica: ReplicaWatch, _ node: SimNode) -> WallTime? {
        guard let core = node.core(of: replica.group), node.isUp,
            replica.group == .first || replica.status?.region.isInitialized == true
        else { return nil }
        let now = node.clock.now(at: events.now)
        let known = core.time(of: replica.group, at: now)
        replica.groupTime.note(known ?? now.wall, at: events.now)
        return known
    }

    /// Checks after a turn that the leader's time has not jumped, even across a leader change.
    func checkTime(of replica: ReplicaWatch, _ node: SimNode) {
        guard let known = noteTime(of: replica, node), let status = replica.status else { return }
        let now = node.clock.now(at: events.now)
        let isLeader = status.role == .leader
        // A leader that does not serve yet answers no request by its time.
        let leads = isLeader && status.isServing
        // The first leader follows its wall clock for a while, and a new region inherits that.
        let first =
            isLeader || replica.group != .first ? now.instant + World.ownClockFor : now.instant
        let look = TimeSample(
            at: now.instant, time: known, isLeaders: leads && replica.ledAtTimeSample,
            isOwnUntil: replica.timeSample?.isOwnUntil ?? first)
        defer {
            replica.timeSample = look
            replica.ledAtTimeSample = leads
        }
        let recordedTime = self[replica.group].recordedTime
        if leads, !replica.ledAtTimeSample, leader(of: replica.group) === node, known < recordedTime
        {
            violate(
                .expiry,
                "node \(node.id) begins to lead at \(known.milliseconds) ms, and the log already "
                    + "contains the time \(recordedTime.milliseconds) ms")
        }
        guard leads, let before = replica.timeSample, now.instant > look.isOwnUntil,
            let jump = look.jump(since: before)
        else { return }
        // A new leader must catch up with a recorded time that it has not heard of.
        let isRecorded = known.milliseconds <= recordedTime.milliseconds + TimeSample.slack
        if jump > 0, !before.isLeaders, isRecorded { return }
        violate(.expiry, "for node \(node.id), which leads, the time jumps by \(jump) ms")
    }

    /// A leader that begins later must not show an earlier time than the log contains.
    func noteRecordedTime(in batch: WriteBatch, of group: GroupWatch) {
        let key = TimeRecord.key(of: group.id)
        for operation in batch.operations where operation.kind == .put {
            guard key.bytes.elementsEqual(batch.arena[operation.key]) else { continue }
            do throws(DecodeError) {
                let record = try TimeRecord(decoding: Bytes(batch.arena[operation.value]))
                group.recordedTime = max(group.recordedTime, record.start)
                group.expiredTime = max(group.expiredTime, record.expired)
            } catch {
                violate(.atomicity, "the record of the time cannot be read: \(error)")
            }
        }
    }

    /// Checks that converged nodes agree on the group's time.
    /// A scenario has waited for a heartbeat, so a node without that time uses its wall clock.
    func checkTimesAgree(of members: [SimNode]) {
        // The followers of a sleeping group do not hear how its leader adjusts the time.
        for group in groups
        where groups.count == 1 || events.now < group.orderedAt + Self.timeRecordedEvery {
            checkTimesAgree(of: members, in: group.id)
        }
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
        guard let low = times.min(), let high = times.max(), high - low > TimeSample.slack else {
            return
        }
        violate(.expiry, "the group's time differs by \(high - low) ms between nodes")
    }
}
