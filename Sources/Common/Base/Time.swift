/// The time types of the pure targets, which read no clock: each event contains its time as a
/// `Now`.
///
/// `Instant` is monotonic and determines deadlines and leases. `WallTime` is the time of day, used
/// for expiry and for display. Safety does not depend on it.

/// A time of a node's monotonic clock, in nanoseconds since an arbitrary origin of this process.
package struct Instant: Hashable, Comparable, Sendable {
    package var nanoseconds: UInt64

    @inlinable package init(nanoseconds: UInt64) { self.nanoseconds = nanoseconds }

    package static let origin = Instant(nanoseconds: 0)
    package static let distantFuture = Instant(nanoseconds: .max)

    @inlinable package static func < (a: Instant, b: Instant) -> Bool {
        a.nanoseconds < b.nanoseconds
    }

    /// Saturates at `distantFuture`, so that an extreme timeout does not cause a trap.
    package static func + (instant: Instant, duration: Duration) -> Instant {
        let (sum, overflow) = instant.nanoseconds.addingReportingOverflow(duration.wholeNanoseconds)
        return overflow ? .distantFuture : Instant(nanoseconds: sum)
    }

    /// Time passed since `earlier`; zero if `earlier` is not earlier.
    package func since(_ earlier: Instant) -> Duration {
        nanoseconds > earlier.nanoseconds
            ? .nanoseconds(Int64(clamping: nanoseconds - earlier.nanoseconds)) : .zero
    }
}

/// The milliseconds since 1970-01-01T00:00:00Z. The clock may jump.
package struct WallTime: Hashable, Comparable, Sendable {
    package var milliseconds: UInt64

    @inlinable package init(milliseconds: UInt64) { self.milliseconds = milliseconds }

    @inlinable package static func < (a: WallTime, b: WallTime) -> Bool {
        a.milliseconds < b.milliseconds
    }

    package func adding(seconds: UInt64) -> WallTime {
        let (product, overflowed) = seconds.multipliedReportingOverflow(by: 1000)
        let (sum, overflowedToo) = milliseconds.addingReportingOverflow(product)
        return WallTime(milliseconds: overflowed || overflowedToo ? .max : sum)
    }

    package func subtracting(seconds: UInt64) -> WallTime {
        WallTime(milliseconds: milliseconds - min(milliseconds, 1000 * seconds))
    }
}

/// The values of the host's clocks at the time of an event.
package struct Now: Hashable, Sendable {
    package var instant: Instant
    package var wall: WallTime

    @inlinable package init(instant: Instant, wall: WallTime) {
        self.instant = instant
        self.wall = wall
    }
}

extension Duration {
    /// Nanoseconds, negative durations counting as zero, saturating.
    package var wholeNanoseconds: UInt64 {
        // Hot path: every deadline. Up to 18 seconds need no division of 128 bits.
        if let short = UInt64(exactly: attoseconds) { return short / 1_000_000_000 }
        return UInt64(clamping: attoseconds / 1_000_000_000)
    }

    /// A short text such as `10s` or `500ms`.
    package var text: String {
        let milliseconds = wholeNanoseconds / 1_000_000
        return milliseconds % 1000 == 0 ? "\(milliseconds / 1000)s" : "\(milliseconds)ms"
    }
}
