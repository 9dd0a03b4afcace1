/// A split that waits for the id of its child.
///
/// The request to region 1 may be lost, so it is repeated until `Limits.leaderWait` has passed. It
/// is held back while the region has something that the child would not inherit.
package import Base
package import Messages
package import Replication

package struct SplitRequest: Hashable, Sendable {
    package enum Step: Sendable {
        case ask, wait, giveUp
    }

    /// nil for a split that the leader started by itself.
    let id: GroupChangeID?
    /// A stored key.
    let border: Key
    /// The core for the child; nil for any.
    let place: RegionAllocation.Place?
    /// When `step` has to be called next.
    package private(set) var deadline: Instant
    private let end: Instant
    /// The granted id, while a prepared split waits at the gate.
    var child: GroupID?

    package init(_ id: GroupChangeID?, border: Key, place: RegionAllocation.Place?, at now: Instant)
    {
        self.id = id
        self.border = border
        self.place = place
        deadline = now
        end = now + Limits.leaderWait
    }

    package mutating func step(isHeldBack: Bool, at now: Instant) -> Step {
        guard now < end else { return .giveUp }
        let isHeldBack = isHeldBack || child != nil
        deadline = now + (isHeldBack ? Limits.closedRangeRetry : Limits.regionIDRetry)
        return isHeldBack ? .wait : .ask
    }
}
