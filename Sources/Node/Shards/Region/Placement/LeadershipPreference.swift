/// The reasons for which a replica prefers not to lead: a drain, a full or slow disk, and slow
/// links. Without one, a replica in `leader_zone` prefers to lead.
///
/// That decides its election priority, which it reports to the leader. A leader with an
/// unhealthy disk offers its leadership to a healthy store. Priorities arrive one heartbeat late,
/// so a target may be unhealthy too. Offers are rate-limited, so that a cluster with only unhealthy
/// disks still makes progress.
package import Base

package struct LeadershipPreference: Sendable {
    /// Set by a drain, until the store leads again or restarts.
    private(set) var isDrained = false
    private(set) var hasNoRoom = false
    private(set) var isSlow = false
    private(set) var hasSlowLinks = false
    private(set) var isInLeaderZone = false
    /// When a transfer was last tried; nil if none was since the disk's state changed.
    private var offeredAt: Instant?

    package init() {}

    /// Slow links rank above the other reasons, because a distant store has them for good.
    static let priorityWithSlowLinks = -1

    /// The election priority; healthy replicas have 0 or more.
    package var priority: Int {
        if isDrained || hasNoRoom || isSlow { return Self.priorityWithSlowLinks - 1 }
        return hasSlowLinks ? Self.priorityWithSlowLinks : isInLeaderZone ? 1 : 0
    }

    /// Returns whether that changes the priority.
    package mutating func setPlace(hasSlowLinks: Bool, isInLeaderZone: Bool) -> Bool {
        let before = priority
        (self.hasSlowLinks, self.isInLeaderZone) = (hasSlowLinks, isInLeaderZone)
        return priority != before
    }

    /// Returns whether that is a change.
    package mutating func setDrained(_ new: Bool) -> Bool {
        defer { isDrained = new }
        return isDrained != new
    }

    /// Returns whether that is a change.
    package mutating func setDisk(isFull: Bool, isSlow: Bool) -> Bool {
        guard (isFull, isSlow) != (hasNoRoom, self.isSlow) else { return false }
        (hasNoRoom, self.isSlow, offeredAt) = (isFull, isSlow, nil)
        return true
    }

    /// Whether a leader should hand over now.
    ///
    /// Disks often become slow together, so the others first get time to report it, and have to be
    /// a majority. History: (1) of three disks two stalled, (2) the leader on one of them handed
    /// over, (3) the target needed a vote from the other, and until then no store could serve
    /// reads.
    package func wantsToHandOver(
        slowSince: Instant?, at now: Instant, areOthersHealthy: () -> Bool
    ) -> Bool {
        guard mayOffer(at: now) else { return false }
        if hasNoRoom { return true }
        guard isSlow, let slowSince, slowSince + Limits.slowDiskNotice <= now else { return false }
        return areOthersHealthy()
    }

    func mayOffer(at now: Instant) -> Bool {
        offeredAt.map { $0 + Limits.leadOfferPause <= now } ?? true
    }

    package mutating func noteOffer(at now: Instant) { offeredAt = now }
}
