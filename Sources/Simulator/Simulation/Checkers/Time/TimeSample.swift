/// Checks that the time of a group does not jump, under one leader or between leaders.
package import Base

/// The group's time on a node at one of its turns.
package struct TimeSample: Sendable {
    /// The reading of the node's monotonic clock.
    var at: Instant
    var time: WallTime
    var isLeaders: Bool
    /// Until this instant the group's time may follow the node's wall clock.
    var isOwnUntil: Instant

    package init(at: Instant, time: WallTime, isLeaders: Bool, isOwnUntil: Instant) {
        self.at = at
        self.time = time
        self.isLeaders = isLeaders
        self.isOwnUntil = isOwnUntil
    }

    /// The tolerance for message delays, in milliseconds.
    static let slack: UInt64 = 1_000
    /// A leader slews the time towards its wall clock by a tenth. A ninth is tolerated.
    private static let drawnShare: UInt64 = 9

    /// The jump since an earlier sample, in milliseconds; nil if it is within the tolerance.
    package func jump(since before: TimeSample) -> Int64? {
        let passed = at.since(before.at).wholeNanoseconds / 1_000_000
        let moved = Int64(time.milliseconds) - Int64(before.time.milliseconds) - Int64(passed)
        let allowed = before.isLeaders ? GroupTime.slackMilliseconds : Self.slack
        return moved.magnitude > allowed + passed / Self.drawnShare ? moved : nil
    }
}
