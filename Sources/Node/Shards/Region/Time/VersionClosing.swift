/// Decides which versions a leader closes with its next log entry (`ClosedVersion`).
///
/// The record only joins entries that are written anyway. An idle region therefore stays asleep,
/// and its closed version stays where it is.
///
/// Outside region 1 commits enter the log in the order of their timestamps (`OracleClient`), so
/// everything up to the last grant is closed. The finish of a lock brings a version from elsewhere,
/// which closes the versions below it only while no write waits for its timestamp. History: (1) a
/// put is granted 10, and the grant is delayed, (2) a lock is finished at 12, (3) a follower reads
/// at 12 without the put.
package import Raft
package import Replication
package import Transactions

package struct VersionClosing: Sendable {
    /// The last timestamp of a grant that is completely handed out; nil before this leader's first.
    private var granted: Timestamp?
    private var isInGrant = false
    /// The highest version that this leader has put into an entry.
    private(set) var newest = Timestamp.zero
    /// The record in the last entry that had one; nil if that entry may be missing in the log.
    package private(set) var written: ClosedVersion?
    private var isRepeated = false
    private var closed: Timestamp

    /// - Parameter closed: what earlier leaders have closed.
    package init(after closed: Timestamp) { self.closed = closed }

    package mutating func beginGrant() { isInGrant = true }

    /// - Parameter last: the last timestamp that a waiter has taken; nil if none has.
    package mutating func endGrant(at last: Timestamp?) {
        (granted, isInGrant) = (last ?? granted, false)
    }

    /// A commit joins the next entry.
    package mutating func noteCommit(at version: Timestamp) { newest = max(newest, version) }

    /// An entry was refused, so the next one repeats the record.
    package mutating func noteRefusal() { written = nil }

    /// What a leader outside region 1 can close. Before its first grant it knows no version above
    /// the commits of earlier leaders, and closes nothing.
    /// - Parameter awaitsGrant: whether a write has asked for its timestamp.
    package func versionOfGrants(awaitsGrant: Bool) -> Timestamp? {
        granted.map { awaitsGrant || isInGrant ? $0 : max($0, newest) }
    }

    /// The record for the next entry; nil if the log has it already.
    ///
    /// A leader that can close nothing yet must still name its locks. History: (1) a region freezes
    /// and thaws within one term, (2) a part is locked and finished without a grant, (3) the old
    /// record still claims to be the newest state.
    /// - Parameters:
    ///   - applied: the leader's applied index.
    ///   - isSettled: whether that includes all earlier entries. One such entry repeats the record,
    ///     so that a replica finds the last change committed after a crash.
    package mutating func take(
        closing version: Timestamp?, in term: Term, oldestLock: Timestamp?,
        hiddenKeys: KeyBits = [], applied: LogIndex, isSettled: Bool
    ) -> ClosedVersion? {
        guard version != nil || oldestLock != nil else { return nil }
        closed = max(closed, version ?? .zero)
        var record = ClosedVersion(
            closed, term: term, isNewest: version != nil && newest <= closed,
            oldestLock: oldestLock)
        record.hiddenKeys = hiddenKeys
        let isChanged = record != written
        guard isChanged || isSettled && !isRepeated else { return nil }
        (written, isRepeated) = (record, !isChanged)
        record.committed = applied
        return record
    }
}
