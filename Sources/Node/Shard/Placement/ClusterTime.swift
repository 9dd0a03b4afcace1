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

/// The time of region 1 as the gateways know it, for the date in a `txn_id`.
///
/// History with a wall clock: (1) a node that is a day ahead dates a payment, (2) the payment's
/// record is deleted a day later, (3) its id still looks young, so it is called "not committed".
package struct ToldTime: Hashable, Sendable {
    /// In nanoseconds, and far less than `Limits.outcomeClockSeconds`.
    private static let errorMax: Int64 = 60_000_000_000
    /// See `GroupClock.offset`.
    private var offset: Int64?

    var isKnown: Bool { offset != nil }

    /// - Returns: whether the gateways have to be told.
    mutating func follow(_ cluster: ClusterTime, orOwnReplica own: Int64?) -> Bool {
        let known = if case .cluster(let heard) = cluster.guide { Optional(heard) } else { own }
        guard let known, offset.map({ abs($0 - known) > Self.errorMax }) ?? true else {
            return false
        }
        offset = known
        return true
    }

    /// A date that is too early is safe: it only ends the life of an id sooner.
    func earliest(at now: Now) -> WallTime {
        let nanoseconds = offset.map { Int64(clamping: now.instant.nanoseconds) + $0 } ?? 0
        return min(now.wall, WallTime(milliseconds: UInt64(clamping: nanoseconds) / 1_000_000))
    }
}
