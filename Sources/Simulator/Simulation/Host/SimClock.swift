/// A node's two clocks. The monotonic clock drifts and gets a new origin at each start. The wall
/// clock drifts and jumps.
package import Base

package struct SimClock: Sendable {
    /// A longer jump ahead is a leap.
    static let leapMilliseconds: Int64 = 4_000

    private(set) var hasLeapt = false
    /// Parts per million by which both clocks run fast.
    private let drift: Int64
    /// When the wall clock was set last, and to what.
    private var set: (at: Instant, to: WallTime)
    private var boot: (at: Instant, shows: Instant)

    package init(wall: WallTime, driftPartsPerMillion drift: Int64) {
        self.drift = drift
        set = (.origin, wall)
        boot = (.origin, .origin)
    }

    package func now(at instant: Instant) -> Now {
        Now(instant: boot.shows + passed(from: boot.at, to: instant), wall: wall(at: instant))
    }

    private func wall(at instant: Instant) -> WallTime {
        let milliseconds = passed(from: set.at, to: instant).wholeNanoseconds / 1_000_000
        return WallTime(milliseconds: set.to.milliseconds + milliseconds)
    }

    /// The true instant at which the monotonic clock will show at least `deadline`.
    func trueInstant(of deadline: Instant, after now: Instant) -> Instant {
        let shown = self.now(at: now).instant
        guard deadline > shown else { return now }
        let wait = deadline.nanoseconds - shown.nanoseconds
        // A slow clock needs longer; twice its drift, which is below a tenth, covers it.
        let more = wait / 1_000 + wait / 1_000_000 * UInt64(2 * drift.magnitude) + 1
        let longer = Int64(clamping: wait).addingReportingOverflow(Int64(clamping: more))
        return longer.overflow ? .distantFuture : now + .nanoseconds(longer.partialValue)
    }

    mutating func jump(byMilliseconds jump: Int64, at instant: Instant) {
        if jump > Self.leapMilliseconds { hasLeapt = true }
        let before = Int64(wall(at: instant).milliseconds)
        set = (instant, WallTime(milliseconds: UInt64(max(before + jump, 1))))
    }

    mutating func restart(at instant: Instant, showing origin: Instant) {
        boot = (instant, origin)
    }

    private func passed(from start: Instant, to end: Instant) -> Duration {
        let nanoseconds = Int64(end.nanoseconds - start.nanoseconds)
        // Computed in nanoseconds. Rounding to milliseconds would make a slow clock go backwards.
        let (whole, rest) = nanoseconds.quotientAndRemainder(dividingBy: 1_000_000)
        return .nanoseconds(nanoseconds + whole * drift + rest * drift / 1_000_000)
    }
}
