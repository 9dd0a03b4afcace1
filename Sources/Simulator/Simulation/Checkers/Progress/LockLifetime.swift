/// No lock survives its time to live by more than one resolution.
///
/// The time counts from the latest of three events: the lock was stored, its transaction sent a
/// heartbeat, or the group had an outage. A group cannot resolve locks during an outage, and a new
/// leader grants each lock its full time again.
package import Base

package struct LockLifetime {
    /// One resolution: the interval between two status checks, and two log entries on a slow disk.
    package static let resolution = Duration.milliseconds(1_500)

    private let timeToLive: Duration
    /// The stored locks, each with the instant from which its time counts.
    private var locks: [(part: CommitPart, since: Instant)] = []

    package init(timeToLive: Duration) { self.timeToLive = timeToLive }

    var count: Int { locks.count }

    package mutating func apply(_ record: CommitRecord, at instant: Instant) {
        switch record {
        case .locked(let part): locks.append((part, instant))
        case .unlocked(let part): locks.removeAll { $0.part == part }
        case .verdict, .hasMinCommit, .hasNoKeys: break
        }
    }

    package mutating func noteHeartbeat(of start: UInt64, at instant: Instant) {
        for index in locks.indices where locks[index].part.start == start {
            locks[index].since = instant
        }
    }

    package mutating func noteOutage(at instant: Instant) {
        for index in locks.indices { locks[index].since = instant }
    }

    /// Returns a violation if a lock is overdue.
    package func violation(at instant: Instant) -> String? {
        locks.first { $0.since + timeToLive + Self.resolution < instant }.map { lock in
            "\(lock.part) is still locked after \(instant.since(lock.since)) without a heartbeat "
                + "or an outage; its time to live is \(timeToLive)"
        }
    }
}
