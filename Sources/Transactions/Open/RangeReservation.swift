/// Keeps young transactions from locking keys in a range for which a commit waits. History without
/// it: (1) a range delete waits for one lock, (2) short transactions lock other keys of the range
/// meanwhile, (3) it waits for those, until its timeout.
///
/// Older transactions pass in every region, because the commit may be waiting for them.
package import Base

package struct RangeReservation: Hashable, Sendable {
    package var range: KeyRange
    package var owner: OpenID
    /// Transactions that have begun after this time wait.
    package var cutoff: WallTime

    package init(_ range: KeyRange, by owner: OpenID, cutoff: WallTime) {
        (self.range, self.owner, self.cutoff) = (range, owner, cutoff)
    }

    package func holdsBack(_ id: OpenID, at key: Key) -> Bool {
        range.contains(key) && id.startedAt > cutoff && id != owner
    }
}
