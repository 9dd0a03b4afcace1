/// Watches the locks of two-phase commits, and tells an overdue lock from an outage.
///
/// It learns of locks from committed entries, and of heartbeats from the messages. `LockLifetime`
/// limits their age, but a group cannot resolve a lock while it has no working leader. The observer
/// detects such an outage by one entry at a time: it notes the leader's last entry, and waits until
/// that is applied.
package import Base
package import Raft
package import Replication

package struct LockObserver {
    /// An entry that takes longer shows an outage: a slow disk, a slow link or a lost quorum.
    private static let entryLatencyMax = Duration.milliseconds(250)

    private var lifetime: LockLifetime
    var waitOrder = WaitOrder()
    /// For each group, the leader's last entry at an instant, until that entry is applied.
    private var awaited: [GroupID: (index: LogIndex, since: Instant)] = [:]

    package init(timeToLive: Duration) { lifetime = LockLifetime(timeToLive: timeToLive) }

    /// The number of parts that are locked.
    var count: Int { lifetime.count }

    package mutating func apply(_ record: CommitRecord, at now: Instant) {
        lifetime.apply(record, at: now)
    }

    mutating func noteHeartbeat(of start: UInt64, at now: Instant) {
        lifetime.noteHeartbeat(of: start, at: now)
    }

    /// - Parameter log: the indexes of the group's leader; nil if it has none that works.
    package mutating func detectOutage(
        of group: GroupID, log: (applied: LogIndex, last: LogIndex)?, at now: Instant
    ) -> Bool {
        guard let log else {
            awaited[group] = nil
            return true
        }
        if let entry = awaited[group], log.applied < entry.index {
            return entry.since + Self.entryLatencyMax < now
        }
        awaited[group] = (log.last, now)
        return false
    }

    /// Returns an overdue lock. During an outage, the time of all locks starts again.
    package mutating func check(isOutage: Bool, at now: Instant) -> Violation? {
        let found = isOutage ? nil : lifetime.violation(at: now)
        // After a violation, every event would otherwise report the same lock.
        if isOutage || found != nil { lifetime.noteOutage(at: now) }
        return Violation(.lockLifetime, found)
    }
}
