/// Watches the time of each group, by which keys expire independently of the wall clocks.
///
/// For each replica it keeps the history of that time, so that the checkers know whether a value
/// may have expired during a call. For each group it keeps the latest time in the log. From both it
/// checks that a leader's time never jumps, even across a change of the leader.
package import Base
package import Replication
package import Storage

package struct TimeObserver {
    /// A replica after one of its steps.
    package struct Reading {
        var time: WallTime
        /// The node's monotonic clock.
        var instant: Instant
        var isLeader: Bool
        var isServing: Bool

        package init(time: WallTime, instant: Instant, isLeader: Bool, isServing: Bool) {
            self.time = time
            self.instant = instant
            self.isLeader = isLeader
            self.isServing = isServing
        }
    }

    private struct Replica {
        /// The time by which the replica expired keys, across restarts.
        var history = GroupTime()
        /// The last sample since the start.
        var sample: TimeSample?
        /// Whether the replica led at the last sample. Its clock adjusts only at the next event.
        var hasLed = false
    }

    private struct Recorded {
        /// The latest time in the last record that was applied. A reserve may be given back.
        var latest = WallTime(milliseconds: 0)
        /// The time up to which applied entries have recorded expiries. A split passes it on.
        var expired = WallTime(milliseconds: 0)
    }

    /// The nodes' setting: how long the first leader of a group follows its wall clock.
    static let ownClockFor = Duration.milliseconds(300)
    /// The nodes' setting: how often a leader writes its time to the log.
    static let recordedEvery = Duration.seconds(2)

    /// The replicas of each node.
    private var replicas: [[GroupID: Replica]]
    private var recorded: [GroupID: Recorded] = [:]
    /// The milliseconds of the allowed jumps of each group since its last committed entry.
    private var jumps: [GroupID: UInt64] = [:]

    package init(nodeCount: Int) { replicas = Array(repeating: [:], count: nodeCount) }

    // MARK: The log

    func recordedTime(of group: GroupID) -> WallTime { recorded[group, default: Recorded()].latest }

    /// Records the time in a committed entry.
    package mutating func apply(_ batch: WriteBatch, of group: GroupID) -> Violation? {
        jumps[group] = nil
        let key = TimeRecord.key(of: group)
        for operation in batch.operations where operation.kind == .put {
            guard key.bytes.elementsEqual(batch.arena[operation.key]) else { continue }
            do throws(DecodeError) {
                let record = try TimeRecord(decoding: Bytes(batch.arena[operation.value]))
                let old = recorded[group, default: Recorded()]
                recorded[group] = Recorded(
                    latest: max(old.expired, record.start),
                    expired: max(old.expired, record.expired)
                )
            } catch {
                return Violation(.atomicity, "the record of the time cannot be read: \(error)")
            }
        }
        return nil
    }

    mutating func noteSplit(of parent: GroupID, child: GroupID) {
        let expired = recorded[parent, default: Recorded()].expired
        recorded[child] = Recorded(latest: expired, expired: expired)
    }

    /// Returns the time up to which values of the new region have expired.
    mutating func noteMerge(of sources: [GroupID], into group: GroupID) -> WallTime {
        let expired = sources.compactMap { recorded[$0]?.expired }.reduce(Recorded().expired, max)
        recorded[group] = Recorded(latest: expired, expired: expired)
        return expired
    }

    // MARK: Replicas

    /// The minimum and maximum of the time of any group on any node during an interval; nil if no
    /// node was up.
    package func range(from start: Instant, to end: Instant) -> ClosedRange<WallTime>? {
        let ranges = replicas.flatMap(\.values).compactMap {
            $0.history.range(from: start, to: end)
        }
        guard let low = ranges.map(\.lowerBound).min(), let high = ranges.map(\.upperBound).max()
        else { return nil }
        return low...high
    }

    /// Records the time by which a replica expires keys now.
    package mutating func note(_ time: WallTime, of group: GroupID, on node: Int, at now: Instant) {
        replicas[node][group, default: Replica()].history.note(time, at: now)
    }

    package mutating func noteCrash(of node: Int, at now: Instant) {
        replicas[node] = replicas[node].mapValues { old in
            var new = Replica(history: old.history)
            new.history.stop(at: now)
            return new
        }
    }

    /// The replica has stopped for good.
    mutating func noteEnd(of group: GroupID, on node: Int, at now: Instant) {
        var new = Replica(history: replicas[node][group]?.history ?? GroupTime())
        new.history.stop(at: now)
        replicas[node][group] = new
    }

    /// The milliseconds by which a first leader has jumped to the wall clocks since the last entry.
    /// Its followers hear of that only with its next message.
    func unheardJump(to time: WallTime, of group: GroupID, on node: Int, at now: Instant) -> UInt64
    {
        let earlier = jumps[group] ?? 0
        guard let before = replicas[node][group]?.sample, now <= before.isOwnUntil else {
            return earlier
        }
        let sample = TimeSample(at: now, time: time, isLeaders: true, isOwnUntil: before.isOwnUntil)
        let jump: Int64 = sample.jump(since: before) ?? 0
        return earlier + UInt64(clamping: jump)
    }

    /// Compares the time of a leader with its last sample, and that of a new leader with the log.
    /// - Parameter isLatestLeader: whether no replica leads in a later term.
    package mutating func check(
        _ reading: Reading, of group: GroupID, on node: Int, isLatestLeader: () -> Bool
    ) -> [Violation] {
        let (before, hasLed) = (
            replicas[node][group]?.sample, replicas[node][group]?.hasLed == true
        )
        // A leader that does not serve yet answers no request by its time.
        let leads = reading.isLeader && reading.isServing
        // The first leader follows its wall clock for a while, and a new region inherits that.
        let first =
            reading.isLeader || group != .first
            ? reading.instant + Self.ownClockFor : reading.instant
        let sample = TimeSample(
            at: reading.instant, time: reading.time, isLeaders: leads && hasLed,
            isOwnUntil: before?.isOwnUntil ?? first)
        if leads {
            let jump = unheardJump(to: reading.time, of: group, on: node, at: reading.instant)
            if jump > 0 { jumps[group] = jump }
        }
        replicas[node][group, default: Replica()].sample = sample
        replicas[node][group]?.hasLed = leads
        guard leads else { return [] }
        let inLog = recordedTime(of: group)
        var found: [String] = []
        if !hasLed, isLatestLeader(), reading.time < inLog {
            found.append(
                "node \(node) begins to lead at \(reading.time.milliseconds) ms, and the log "
                    + "already contains the time \(inLog.milliseconds) ms")
        }
        if let before, reading.instant > sample.isOwnUntil, let jump = sample.jump(since: before) {
            // A new leader must catch up with a recorded time that it has not heard of.
            let isRecorded = reading.time.milliseconds <= inLog.milliseconds + TimeSample.slack
            if jump <= 0 || before.isLeaders || !isRecorded {
                found.append("for node \(node), which leads, the time jumps by \(jump) ms")
            }
        }
        return found.map { Violation(checker: .expiry, message: $0) }
    }
}
