/// The time of region 1, for a leader that has heard no time from its own region.
///
/// History without it: (1) all stores of one region restart, (2) the wall clock of its first leader
/// is a year ahead, (3) every key of the region with a time to live is gone, although the cluster
/// knows the time. So the regions of a store that has just started wait for the reply to its first
/// report. They go by their own clock only if region 1 has no leader.

package import Base

package struct ClusterTime: Sendable {
    private var heard: (time: WallTime, at: Instant)?
    /// No region but region 1 campaigns before this time.
    package private(set) var electionsBegin = Instant.origin

    /// Set at the start of a store in an active cluster.
    package var awaitsStart = false

    package init() {}

    package var isKnown: Bool { heard != nil }

    /// The wait counts from the first call.
    package mutating func holdsElections(at now: Instant) -> Bool {
        if awaitsStart { (awaitsStart, electionsBegin) = (false, now + Limits.leaderWait) }
        return now < electionsBegin
    }

    package mutating func hear(_ time: WallTime, at now: Instant) {
        heard = (time, now)
        (awaitsStart, electionsBegin) = (false, .origin)
    }

    package func time(at now: Instant) -> WallTime? {
        heard.map { time, moment in
            WallTime(
                milliseconds: time.milliseconds + now.since(moment).wholeNanoseconds / 1_000_000)
        }
    }
}
