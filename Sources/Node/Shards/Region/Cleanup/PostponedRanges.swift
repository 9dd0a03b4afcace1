/// The ranges whose garbage has not been worth the reading so far.
///
/// History without them: (1) a region of 10 GiB takes scattered writes, (2) its leader joins their
/// keys into ranges that cover nearly all of it, (3) every round reads the region.
///
/// A range keeps the credit of its writes (`ReadAllowance`), and is tried again whenever that has
/// doubled. All these attempts together read at most twice the credit. No size has to be estimated,
/// and a busy range does not wait for a quiet one.
internal import Base
internal import Storage

struct PostponedRanges: Sendable {
    private(set) var keys: GroupCover
    /// Since when ranges have been postponed, by the time of region 1; nil if there are none.
    private(set) var since: WallTime?

    init(capacity: GroupCover.Capacity) { keys = GroupCover(capacity: capacity) }

    mutating func add(_ ranges: GroupCover, at time: WallTime) {
        guard !ranges.isEmpty else { return }
        keys.insert(contentsOf: ranges)
        since = since ?? time
    }

    mutating func takeDue() -> GroupCover {
        keys.extract { credit in
            guard credit.bytes >= 2 * credit.triedBytes else { return nil }
            return GroupCover.Credit(bytes: credit.bytes, triedBytes: credit.bytes)
        }
    }

    mutating func takeAll() -> GroupCover { keys.extract { $0 } }

    /// The pass has returned the ranges that it could not finish. They keep their age.
    mutating func endPass() {
        if keys.isEmpty { since = nil }
    }
}
