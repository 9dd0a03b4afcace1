/// Decides when a leader replaces expired values by expiry records, so that they become versions.
///
///     idle ─▶ search of the `ExpiryIndex` ─▶ transaction for what was found ─▶ idle
///
/// The leader searches when the first value is due, and sends the transaction to itself. So an
/// expiry takes latches like any other write, and gets a version above everything that was reported
/// before. History that the latches prevent: (1) a search finds that `k` has expired, (2) a client
/// puts `k`, (3) the expiry record hides the new value.
///
/// Every `Now` here has the time of versions, which only a timestamp tells outside region 1. So a
/// wait ends with a search, whatever the region's clock shows. History otherwise: (1) that clock is
/// a year behind region 1, (2) a value expires, (3) watches learn it a year later.
package import Base

package struct ExpiryRounds: Sendable {
    private enum Phase: Sendable {
        case idle
        case searching
        /// That entry adapts the index to a split.
        case indexing(entry: UInt64)
        /// A transaction processes the index up to this expiry. More entries may be due.
        case writing(through: WallTime, hasMore: Bool)
    }

    private static let never = WallTime(milliseconds: .max)

    private let pause: Duration
    private var phase = Phase.idle
    /// When the next value expires, as far as this leader knows; zero until it has looked.
    private var dueAt = WallTime(milliseconds: 0)
    private var searchAt = Instant.origin
    /// When a failed round is repeated.
    private var retryAt = Instant.origin
    /// No entry with an earlier expiry is left.
    package private(set) var start = WallTime(milliseconds: 0)
    /// The first expiry that two-phase commits have written since the last search began.
    private var lateStart = Self.never

    package init(pause: Duration) { self.pause = pause }

    package var deadline: Instant { if case .idle = phase { searchAt } else { .distantFuture } }
    package var isSearching: Bool { if case .searching = phase { true } else { false } }

    /// A part may be committed long after its timestamp, when searches have passed its expiries.
    package mutating func noteLate(_ expiry: WallTime, at now: Now) {
        lateStart = min(lateStart, expiry)
        note(expiry, at: now)
    }

    /// A value that expires then was written, or is the next in the index.
    package mutating func note(_ expiry: WallTime, at now: Now) {
        guard expiry < dueAt else { return }
        dueAt = expiry
        plan(at: now)
    }

    /// Returns whether a search begins. It finds existing values; `note` reports later ones.
    package mutating func beginSearchWhenDue(at now: Instant) -> Bool {
        guard deadline <= now else { return false }
        phase = .searching
        start = min(start, lateStart)
        lateStart = Self.never
        dueAt = Self.never
        retryAt = now + pause
        return true
    }

    /// The search has found values up to the expiry `last`, and the first later one.
    package mutating func found(through last: WallTime?, next: WallTime?, at now: Now) {
        if let next { note(next, at: now) } else { plan(at: now) }
        let hasMore = next.map { $0 <= now.wall } ?? false
        phase = last.map { .writing(through: $0, hasMore: hasMore) } ?? .idle
    }

    /// That entry changes only the index. The round ends with it.
    package mutating func awaitIndex(in entry: UInt64) { phase = .indexing(entry: entry) }

    package mutating func written() {
        guard case .writing(let last, let hasMore) = phase else { return }
        phase = .idle
        start = max(start, last)
        if hasMore { searchAt = .origin }
    }

    /// Continues with the backlog of the index, at once if the entry was applied.
    package mutating func settled(_ entry: UInt64, isApplied: Bool) {
        guard case .indexing(entry) = phase else { return }
        failed()
        if isApplied { searchAt = .origin }
    }

    package mutating func failed() {
        if case .idle = phase { return }
        phase = .idle
        dueAt = WallTime(milliseconds: 0)
        searchAt = retryAt
    }

    /// The time of versions may run faster than the monotonic clock by a tenth. A long wait
    /// therefore ends early, and is followed by a shorter one.
    private mutating func plan(at now: Now) {
        guard dueAt < Self.never else {
            searchAt = .distantFuture
            return
        }
        let left = dueAt.milliseconds - min(dueAt.milliseconds, now.wall.milliseconds)
        let wait = Duration.milliseconds(Int64(clamping: left / 10 * 9))
        searchAt = now.instant + max(wait, pause)
    }
}
