/// Schedules requests in an open loop: at regular intervals, independent of the server.
///
/// The latency of a request starts at its scheduled time, and not when a connection is free.
/// Otherwise a stalled server would receive fewer requests exactly while it is slow ("coordinated
/// omission", Gil Tene). No queue is needed: for overdue requests `nextDue` is in the past.
package import Base

package struct SendSchedule: Sendable {
    private let start: Instant
    private let nanosecondsPerRequest: Double
    private var taken: UInt64 = 0

    /// - Parameter rate: requests per second.
    package init(rate: Double, from start: Instant) {
        self.start = start
        nanosecondsPerRequest = 1e9 / rate
    }

    package var nextDue: Instant {
        let offset = (Double(taken) * nanosecondsPerRequest).rounded()
        return start + .nanoseconds(Int64(min(offset, 9e18)))
    }

    /// Returns the scheduled time of the next request if it has passed.
    package mutating func take(at now: Instant) -> Instant? {
        let due = nextDue
        guard due <= now else { return nil }
        taken += 1
        return due
    }
}
