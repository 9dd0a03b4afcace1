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

    /// Whether ordinary writes and commits wait too, as for the `reserve` of a client.
    package var stopsWrites: Bool

    package init(_ range: KeyRange, by owner: OpenID, cutoff: WallTime, stopsWrites: Bool = false) {
        (self.range, self.owner, self.cutoff, self.stopsWrites) = (
            range, owner, cutoff, stopsWrites
        )
    }

    /// The cutoff of an owner that no longer lets anybody pass.
    package static let closed = WallTime(milliseconds: 0)

    /// - Parameter id: nil for a write without a ticket, which has only just arrived.
    package func holdsBack(_ id: OpenID?, at key: Key, isTaker: Bool = true) -> Bool {
        guard isTaker || stopsWrites, range.contains(key) else { return false }
        return id.map { $0.startedAt > cutoff && $0 != owner } ?? true
    }
}
