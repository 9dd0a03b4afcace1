/// The time of region 1, which the other regions of an active cluster follow.
///
/// History without it: (1) all stores of one region restart, (2) the wall clock of its first leader
/// is a year ahead, (3) every key of the region with a time to live is gone, although the cluster
/// knows the time. So the regions of a store that has just started wait for the reply to its first
/// report. If region 1 has no leader, they serve with a time that stands still.

package import Base

package struct ClusterTime: Sendable {
    package private(set) var guide = GroupClock.Guide.awaited
    /// No region but region 1 campaigns before this time.
    package private(set) var electionsBegin = Instant.origin

    /// Set at the start of a store in an active cluster.
    package var awaitsStart = false

    package init() {}

    package var isKnown: Bool { guide != .awaited }

    /// The wait counts from the first call.
    package mutating func holdsElections(at now: Instant) -> Bool {
        if awaitsStart { (awaitsStart, electionsBegin) = (false, now + Limits.leaderWait) }
        return now < electionsBegin
    }

    package mutating func hear(_ time: WallTime, at now: Instant) {
        guide = .cluster(GroupClock.offset(of: time, at: now))
        (awaitsStart, electionsBegin) = (false, .origin)
    }
}
