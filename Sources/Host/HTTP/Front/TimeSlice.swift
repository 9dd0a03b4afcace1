/// The time that an event loop may use between two polls of its sockets.
///
/// NIO handles all ready sockets, and then runs tasks until none is due. It bounds neither phase.
/// So the front and the core ask here before each piece of work, and queue it if its time is up.
///
/// Each kind of work has its own time. History with a common one: (1) a flood of requests comes
/// first in every slice and uses it up, (2) no response and no heartbeat leaves.
package import Base

package final class TimeSlice {
    package enum Work: Int, CaseIterable, Sendable {
        /// Decrypting, decompressing and parsing what clients have sent.
        case input
        /// The first step of each request.
        case requests
        case smallOutput
        /// Compressing, and sending what exceeds `Connection.smallBytes`.
        case largeOutput
        /// Encoding large messages for other stores.
        case largeMessages
        /// The check of each connection once per second, which may close it.
        case timeouts
        /// The steps for Raft messages, the reports of the disk, and the shard's deadlines.
        case urgentEvents
        /// All other steps, and the end of a turn.
        case events
    }

    /// Nanoseconds for each kind: hundreds of small steps, and far below the period of heartbeats.
    package static let nanosecondsPerKind: UInt64 = 2_000_000
    /// The number of requests, and of events, that a slice allows even beyond `nanosecondsPerKind`.
    /// Otherwise each would pay for a log entry, a sync and a poll when the core has least time.
    private static let stepsMin: UInt32 = 32
    /// The time after which requests or events stop, even with fewer than `stepsMin` steps.
    package static let nanosecondsMax: UInt64 = 10_000_000

    private let clock: () -> Instant
    // Hot path: these are read several times for each request, and no access overlaps another.
    @exclusivity(unchecked) private var spent = SIMD8<UInt64>.zero
    @exclusivity(unchecked) private var steps = SIMD8<UInt32>.zero
    /// The last reading of the clock; nil if there was none since the poll.
    @exclusivity(unchecked) private var last: Instant?

    package init(clock: @escaping () -> Instant) { self.clock = clock }

    package func allows(_ work: Work) -> Bool {
        if last == nil { last = clock() }
        let time = spent[work.rawValue]
        guard time >= Self.nanosecondsPerKind else { return true }
        return (work == .requests || work == .events) && steps[work.rawValue] < Self.stepsMin
            && time < Self.nanosecondsMax
    }

    /// Counts the time since the last reading for this work, and returns the present.
    @discardableResult
    package func charge(_ work: Work) -> Instant {
        let now = clock()
        spent[work.rawValue] += now.nanoseconds - min(last ?? now, now).nanoseconds
        steps[work.rawValue] &+= 1
        last = now
        return now
    }

    /// Must be called only when the loop's next action is a poll.
    package func renew() { (spent, steps, last) = (.zero, .zero, nil) }
}
