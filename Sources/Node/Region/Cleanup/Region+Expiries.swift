/// Expired values become visible as versions: the leader replaces them by expiry records.
///
/// The leader searches the index of expiries (`ExpiryIndex`) when the first value is due, and sends
/// itself a transaction for what it has found. So an expiry takes latches like any other write, and
/// gets a version above everything that was reported before. History that the latches prevent:
/// (1) a search finds that `k` has expired, (2) a client puts `k`, (3) the expiry record hides the
/// new value.
internal import Base
internal import Commands
internal import Replication
internal import Storage
internal import Transactions

struct ExpiryRounds: Sendable {
    enum Phase: Sendable {
        case idle
        case searching
        /// That entry adapts the index to a split.
        case indexing(entry: UInt64)
        /// A transaction processes the index up to this expiry. More entries may be due.
        case writing(through: WallTime, hasMore: Bool)
    }

    private let pause: Duration
    var phase = Phase.idle
    /// When the next value expires, as far as this leader knows; zero until it has looked.
    private(set) var dueAt = WallTime(milliseconds: 0)
    private(set) var searchAt = Instant.origin
    /// When a failed round is repeated.
    private var retryAt = Instant.origin
    /// No entry with an earlier expiry is left.
    private(set) var start = WallTime(milliseconds: 0)
    /// The first expiry that two-phase commits have written since the last search began.
    private var lateStart = Self.never

    init(pause: Duration = Limits.expiryRoundPause) { self.pause = pause }

    /// A part may be committed long after its timestamp, when searches have passed its expiries.
    mutating func noteLate(_ expiry: WallTime, at now: Now) {
        lateStart = min(lateStart, expiry)
        note(expiry, at: now)
    }

    /// A value that expires then was written, or is the next in the index.
    mutating func note(_ expiry: WallTime, at now: Now) {
        guard expiry < dueAt else { return }
        dueAt = expiry
        plan(at: now)
    }

    /// The clock of the region may run faster than the monotonic clock by a tenth. A long wait
    /// therefore ends early, and is followed by a shorter one.
    mutating func plan(at now: Now) {
        guard dueAt < Self.never else {
            searchAt = .distantFuture
            return
        }
        let left = dueAt.milliseconds - min(dueAt.milliseconds, now.wall.milliseconds)
        let wait = Duration.milliseconds(Int64(clamping: left / 10 * 9))
        searchAt = now.instant + max(wait, pause)
    }

    /// Starts a search. It finds existing values; `note` reports those that are written later.
    mutating func beginSearch(at now: Now) {
        phase = .searching
        start = min(start, lateStart)
        lateStart = Self.never
        dueAt = Self.never
        retryAt = now.instant + pause
    }

    mutating func written() {
        guard case .writing(let last, let hasMore) = phase else { return }
        phase = .idle
        start = max(start, last)
        if hasMore { searchAt = .origin }
    }

    /// Continues with the backlog of the index, at once if the entry was applied.
    mutating func settled(_ entry: UInt64, isApplied: Bool) {
        guard case .indexing(entry) = phase else { return }
        failed()
        if isApplied { searchAt = .origin }
    }

    mutating func failed() {
        if case .idle = phase { return }
        phase = .idle
        dueAt = WallTime(milliseconds: 0)
        searchAt = retryAt
    }

    private static let never = WallTime(milliseconds: .max)
}

extension Region {
    var expiryDeadline: Instant {
        guard isServing, case .idle = expiries.phase, mayHaveVersions else {
            return .distantFuture
        }
        return expiries.searchAt
    }

    mutating func expireWhenDue(at now: Now, on shard: inout ShardState) {
        guard expiryDeadline <= now.instant else { return }
        guard expiries.dueAt <= now.wall else {
            expiries.plan(at: now)
            return
        }
        expiries.beginSearch(at: now)
        if isOracle {
            searchExpiries(at: now, on: &shard)
        } else {
            awaitTimestamp(for: .expiries, at: now, on: &shard)
        }
    }

    mutating func searchExpiries(at now: Now, on shard: inout ShardState) {
        let search = EngineRead.expiries(
            from: expiries.start, through: commitTime(at: now),
            limit: settings.cleanup.expiriesPerEntry)
        readElsewhere(search, .expire(slot), at: now, on: &shard)
    }

    /// The search has ended.
    mutating func recordExpiries(
        _ result: Result<Outcome, Refusal>, at now: Now, on shard: inout ShardState
    ) {
        guard case .searching = expiries.phase else { return }
        guard case .success(.ruled(.expiries(let finding))) = result, knowsTime else {
            // Too many reads wait, or the store fails: the next round repeats the search.
            expiries.failed()
            return
        }
        if let backlog = finding.backlog {
            guard shard.disk?.admit(backlog.byteCount, storesNothing: false) == nil else {
                return expiries.failed()
            }
            nextBatch.append(backlog)
            expiries.phase = .indexing(entry: entriesProposed + 1)
            return
        }
        if let next = finding.next { expiries.note(next, at: now) } else { expiries.plan(at: now) }
        let hasMore = finding.next.map { $0 <= now.wall } ?? false
        guard let last = finding.due.last else {
            expiries.phase = .idle
            return
        }
        expiries.phase = .writing(through: last.expiresAt, hasMore: hasMore)
        // A child has its own entries for the keys that it has taken.
        let own = finding.due.filter { keys.versioned.contains($0.key) }
        for entry in finding.due where !keys.versioned.contains(entry.key) {
            nextBatch.delete(.raw, entry.stored(in: group.records))
        }
        guard !own.isEmpty else { return expiries.phase = .indexing(entry: entriesProposed + 1) }
        let transaction = Transaction(then: own.map { .expire($0) })
        let request = RegionRequest(
            number: group.number, deadline: .distantFuture, commands: [.transaction(transaction)])
        begin(writes: request, from: shard.address, at: now, on: &shard)
    }

    /// The transaction of the shard itself is applied or refused.
    mutating func expired(_ outcome: Outcome, on shard: inout ShardState) {
        guard case .transaction(let outcome) = outcome else {
            expiries.failed()
            return
        }
        shard.counters.versionsExpired += UInt64(outcome.results.count(where: { $0 == .expired }))
        expiries.written()
    }
}
