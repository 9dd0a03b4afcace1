/// Divides the time that a request spends at a shard into phases.
///
/// It reads no clock: each change of phase uses the time of its step. A write begins in `queue`.
/// A read begins in `replicate`, because only the confirmation of its data can delay it at first.
internal import Base
internal import Messages

struct Stopwatch: Sendable {
    var cost = CallCost()
    private(set) var phase: RequestPhase
    /// The time up to which `cost` is complete.
    private(set) var since: Instant

    init(in phase: RequestPhase, at now: Instant) { (self.phase, since) = (phase, now) }

    mutating func enter(_ next: RequestPhase, at now: Instant) {
        spend(phase, until: now)
        phase = next
    }

    @inline(__always)
    mutating func spend(_ phase: RequestPhase, until end: Instant) {
        guard since < end else { return }
        // A request ends after ten minutes, and 32 bits hold an hour.
        cost[phase] &+= UInt32(truncatingIfNeeded: (end.nanoseconds &- since.nanoseconds) / 1_000)
        since = end
    }

    /// Adds the life of the log entry that has a write of the request.
    mutating func follow(_ entry: EntryTimes, until now: Instant) {
        let committedAt = min(entry.committedAt, now)
        spend(phase, until: entry.proposedAt)
        spend(.sync, until: min(entry.syncedAt, committedAt))
        spend(.replicate, until: committedAt)
        spend(.apply, until: now)
    }

    mutating func follow(_ read: ReadCost, until now: Instant) {
        let length = min(read.microseconds * 1_000, now.nanoseconds)
        spend(phase, until: Instant(nanoseconds: now.nanoseconds - length))
        spend(.read, until: now)
    }

    func cost(at now: Instant) -> CallCost {
        var stopped = self
        stopped.spend(phase, until: now)
        return stopped.cost
    }
}
