/// Decides how a commit gets its turn when the locks of other transactions stop it.
///
/// It takes the key that has stopped it, and tries again. Before it waits, it gives up the higher
/// keys that it has taken, so it has no deadlock with clients that lock in ascending order. After a
/// few rounds it takes all keys of its request, because some other one could always be busy.
///
/// Ranges cannot be locked, so it reserves them (`RangeReservation`). A transaction that waits
/// behind a reservation may have a lock for which the commit waits, and no search finds that cycle.
/// So the cutoff moves to the present after pauses that double. That ends every such cycle, and
/// some pause is long enough for all admitted transactions to end.
package import Base
package import Transactions

package struct CommitLocks: Sendable {
    /// The rounds in which it takes one more key.
    private static let cautiousRounds = 3
    /// The first pause is longer than most transactions take.
    static let firstPause = Duration.milliseconds(500)

    private let written: KeySet
    private let deleted: KeySet
    private var roundCount = 0
    /// The keys that the commit has asked for, in addition to the locks of its transaction.
    package private(set) var taken: Set<Key> = []
    package let ranges: [KeyRange]
    private var cutoff: WallTime?
    private var pause = Self.firstPause
    private var pauseEnd = Instant.origin

    package init(of body: Transaction, in buffer: borrowing OpenBuffer, limits: OpenLimits) {
        written = KeySet(body.writtenFootprint)
        let deletes = LockDemand(writesOf: body).keys.filter { $0.mode == .exclusive }
        deleted = KeySet(.init(keys: deletes.map(\.key), ranges: written.ranges))
        var wide = written.ranges
        // Writes beyond the limit have taken no locks, and are too many to take them now.
        if max(buffer.locks.count, buffer.writes.count) >= limits.locks,
            let first = buffer.writtenKeys(in: .all, limit: 1).first,
            let last = buffer.writtenKeys(in: .all, reverse: true, limit: 1).first
        {
            wide.append(KeyRange(start: first, end: last.successor))
        }
        ranges =
            wide.count > Limits.reservedRanges
            ? NamedRanges.covering(wide, limit: Limits.reservedRanges)
            : KeySet(.init(ranges: wide)).ranges
    }

    /// The weakest mode in which the commit needs a key.
    private func mode(of key: Key, in buffer: borrowing OpenBuffer) -> LockMode {
        let own = buffer.writes[key]
        if deleted.contains(key) || own != nil && own?.value == nil { return .exclusive }
        return own != nil || written.contains(key) ? .update : .exists
    }

    /// The request for a lock that the transaction has in a mode that is too weak for its write.
    package func upgrade(of key: Key, in buffer: borrowing OpenBuffer) -> LockedKey? {
        let lock = buffer.lock(of: key)?.upgraded(to: mode(of: key, in: buffer))
        return lock?.upgradedFrom == nil ? nil : lock
    }

    /// Returns the locks to release, which the buffer forgets, and then the ascending keys to take.
    package mutating func nextRound(after busy: Key, in buffer: inout OpenBuffer) -> (
        release: [Key], take: [LockedKey]
    ) {
        if let upgrade = upgrade(of: busy, in: buffer) { return ([], [upgrade]) }
        roundCount += 1
        var wanted: Set = [busy]
        if roundCount > Self.cautiousRounds {
            wanted.formUnion(written.keys.filter { buffer.lock(of: $0) == nil })
        }
        let least = wanted.min() ?? busy
        let higher = taken.filter { $0 > least }
        wanted.formUnion(higher)
        taken.formUnion(wanted)
        buffer.forgetLocks(wanted)
        return (higher.sorted(), wanted.sorted().map { LockedKey($0, mode(of: $0, in: buffer)) })
    }

    /// Returns the locks that it has taken, which the buffer forgets.
    package mutating func giveUp(in buffer: inout OpenBuffer) -> [Key] {
        buffer.forgetLocks(taken)
        return exchange(&taken, with: []).sorted()
    }

    /// - Parameter now: has the time by which transactions are dated.
    package mutating func reservations(of id: OpenID, at now: Now) -> [RangeReservation] {
        if pauseEnd <= now.instant {
            (cutoff, pauseEnd, pause) = (now.wall, now.instant + pause, pause * 2)
        }
        return ranges.map { RangeReservation($0, by: id, cutoff: cutoff ?? now.wall) }
    }
}
