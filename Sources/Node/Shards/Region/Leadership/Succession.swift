/// What a replica keeps between two of its leaderships, and how a new one gets the stored locks.
///
/// A grant and a search may still arrive after the leadership that asked for them. The next one has
/// to recognise them. It also keeps the pause between two time records.
///
/// The read of the locks steps over the deletions of all earlier locks, so it may need a reader
/// thread. A leader proposes no step before it serves, so the result is valid for its whole term.
package import Base
package import Raft
package import Transactions

package struct Succession: Sendable {
    package enum Locks: Hashable, Sendable {
        case unread
        case reading
        case read([PartLock])
    }

    private var locks = Locks.unread
    private var termOfLocks: Term = 0
    /// Above the numbers of all requests for timestamps so far.
    private(set) var oracleNumber: UInt64 = 0
    private(set) var awaitsSearch = false
    private(set) var timeWrittenAt = Instant.origin
    private var closing: (term: Term, state: VersionClosing)?

    /// When the leader of that term looks again whether its predecessor's reserve has ended.
    private(set) var reserveWait: (term: Term, nextLook: Instant, end: Instant)?

    package init() {}

    /// Returns whether a new leader still waits. A clock that is far behind would make it wait for
    /// years, so it waits for the length of a reserve at most.
    package mutating func waits(
        for bound: WallTime, atMost length: Duration, in term: Term, at now: Now
    ) -> Bool {
        let end = reserveWait.flatMap { $0.term == term ? $0.end : nil } ?? now.instant + length
        let waits = now.wall < bound && now.instant < end
        let next =
            waits
            ? min(end, now.instant + min(length, bound.elapsed(since: now.wall))) : .distantFuture
        reserveWait = (term, next, end)
        return waits
    }

    /// What a reader thread has found for the leader of that term. It is returned once.
    package mutating func takeLocks(of term: Term) -> Locks {
        guard case .read = locks else { return locks }
        defer { locks = .unread }
        return term == termOfLocks ? locks : .unread
    }

    package mutating func beginReadingLocks(in term: Term) {
        (locks, termOfLocks) = (.reading, term)
    }

    package mutating func locksWereRead(_ stored: [PartLock]) { locks = .read(stored) }

    /// A store that has failed does not call `waits` again.
    mutating func noteLook(at now: Instant) {
        if let wait = reserveWait, wait.nextLook <= now { reserveWait?.nextLook = .distantFuture }
    }

    mutating func searchEnded() { awaitsSearch = false }

    /// Followers trust the closed version of the current term, so a leadership that follows a thaw
    /// has to continue it. History otherwise: (1) a prewrite precedes its first grant, and its
    /// entry has no record, (2) a stale scan looks for no lock, and misses the commit.
    func closing(in term: Term) -> VersionClosing? {
        closing.flatMap { $0.term == term ? $0.state : nil }
    }

    /// - Parameter term: set if the replica goes on leading in it, because it is frozen.
    mutating func inherit(from ended: Leadership, frozenIn term: Term?) {
        closing = term.map { ($0, ended.closing) }
        oracleNumber = ended.oracle.number
        awaitsSearch = ended.cleanup.isSearchInFlight
        timeWrittenAt = ended.time.writtenAt
    }
}
