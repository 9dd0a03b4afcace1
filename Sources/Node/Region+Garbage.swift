/// Old versions are removed by the leader, in rounds over the versioned space.
///
/// A round first records the safe point in the log, and then deletes what no read at the safe point
/// or above can see, by one entry after the other. So every replica removes the same, views that
/// exist keep what they show, and nothing is removed by a compaction. A round stops when this
/// replica no longer leads, and the next leader's first round does the rest.
internal import Base
internal import Regions
internal import Storage
internal import Transactions

struct GarbageRounds: Sendable {
    enum Phase: Sendable {
        case idle
        /// That entry records the new safe point; `before` is valid until it is applied.
        case recording(entry: UInt64, before: Timestamp)
        case searching
        /// That entry deletes the garbage found; the search continues at `next`.
        case deleting(entry: UInt64, next: Key?)
    }

    var phase = Phase.idle
    /// When the next round begins; nil until this replica leads.
    var nextAt: Instant?
    var safePoint = Timestamp.zero
    /// When the next round over recorded outcomes begins; nil if there are none.
    var outcomesAt: Instant?
    /// The round over outcomes deletes those below this timestamp.
    var outcomesBelow = Timestamp.zero
    var holds = RecordedHolds()
    /// The keys of the region when the current search began.
    var searched = KeyRange.all
    /// How long history is kept according to the cluster's settings; nil for the default.
    private(set) var historyKept: Duration?
    /// The entry that contains a change of the settings, until it is applied or refused.
    var settingsEntry: UInt64?
    /// After this time nothing was written and nothing expires, as far as this leader knows. nil:
    /// it has not looked yet.
    var settledAt: WallTime?

    /// The round ends early, and the next one begins again, even if nothing is written until then.
    mutating func giveUp() {
        if case .recording(_, let before) = phase { safePoint = before }
        phase = .idle
        settledAt = nil
    }

    /// That entry was refused although this replica still leads. History: (1) a leader that hands
    /// over proposes a safe point, and the entry is refused; (2) it deletes the versions below
    /// anyway; (3) reads find the old safe point, and lack keys without an error.
    mutating func refused(_ entry: UInt64) {
        switch phase {
        case .recording(entry, _), .deleting(entry, _): giveUp()
        case .idle, .recording, .searching, .deleting: break
        }
    }

    mutating func follow(_ settings: ClusterSettings) {
        historyKept = settings.historySeconds.map { .seconds($0) }
    }

    /// A commit leaves garbage once it is history itself, or once its value expires.
    mutating func note(_ time: WallTime) {
        if let settledAt { self.settledAt = max(settledAt, time) }
    }

    /// An outcome was recorded.
    mutating func noteOutcome(at now: Instant) {
        outcomesAt = outcomesAt ?? now + Limits.outcomeRoundPause
    }
}

extension Region {
    /// Reads the safe point that the previous leader recorded. History that this prevents: (1) the
    /// safe point is 200, and another replica begins to lead, (2) a client asks it for version 100,
    /// which holds the next safe point back to 100, (3) reads at 100 pass and lack keys.
    func safePointRecorded(
        in engine: any KeyValueEngine
    ) throws(StorageError) -> Timestamp {
        if let known = try SafePoint.read(engine.get(.raw, group.records.safePoint, tier: .cached))
        {
            return known
        }
        return try SafePoint.read(engine.get(.raw, group.records.safePoint, tier: .disk)) ?? .zero
    }

    func settingsRecorded(
        in engine: any KeyValueEngine
    ) throws(StorageError) -> ClusterSettings {
        if let known = try ClusterSettings(engine.get(.raw, ClusterSettings.key, tier: .cached)) {
            return known
        }
        let found = try ClusterSettings(engine.get(.raw, ClusterSettings.key, tier: .disk))
        return found ?? ClusterSettings()
    }

    var garbageDeadline: Instant {
        guard isServing, case .idle = garbage.phase, mayHaveVersions else {
            return .distantFuture
        }
        return min(versionsDeadline, garbage.outcomesAt ?? .distantFuture)
    }

    private var versionsDeadline: Instant {
        let isSettled = garbage.settledAt.map { $0 < garbage.safePoint.wall } ?? false
        return isSettled ? .distantFuture : garbage.nextAt ?? .distantFuture
    }

    /// Schedules the first round of a new leader.
    mutating func planGarbage(at now: Now) {
        guard knowsTime else {
            garbage = GarbageRounds()
            expiries = ExpiryRounds()
            return
        }
        guard garbage.nextAt == nil else { return }
        garbage.nextAt = firstRound(at: now)
        // The leader before may have recorded some.
        garbage.noteOutcome(at: now.instant)
    }

    mutating func collectWhenDue(at now: Now, on shard: inout ShardState) {
        guard garbageDeadline <= now.instant else { return }
        if let due = garbage.outcomesAt, due <= now.instant {
            garbage.outcomesAt = nil
            // The recorded time, because the next leader's clock begins there: it must not expect
            // an outcome that is gone.
            let wall = min(now.wall, time.record.start).milliseconds
            let kept = Limits.outcomeKeptSeconds * 1_000
            garbage.outcomesBelow = Timestamp(WallTime(milliseconds: wall - min(wall, kept)))
            return search(from: OutcomeSpace.all.start, at: now, on: &shard)
        }
        garbage.nextAt = now.instant + settings.garbageRoundPause
        guard isOracle else { return awaitTimestamp(for: .cleanup, at: now, on: &shard) }
        let historyKept = garbage.historyKept ?? settings.historyKept
        let kept = historyKept.wholeNanoseconds / 1_000_000
        let wall = WallTime(milliseconds: now.wall.milliseconds - min(now.wall.milliseconds, kept))
        let held = oldestHeld(at: now)
        // No later snapshot is older than the last timestamp, and no later leader issues one that
        // is not above the record.
        let issued = min(timestamps.last, .last(of: time.record.start))
        let limit = min(Timestamp(wall), issued)
        raiseHoldFloor(to: limit, at: now)
        beginRound(upTo: min(limit, held))
    }

    /// - Parameter limit: the safe point that region 1 allows.
    mutating func beginRound(upTo limit: Timestamp) {
        guard case .idle = garbage.phase else { return }
        let safePoint = min(limit, safePointLimitOfLocks)
        let isUnfinished = garbage.settledAt == nil && safePoint == garbage.safePoint
        guard safePoint > garbage.safePoint || isUnfinished else { return }
        garbage.phase = .recording(entry: entriesProposed + 1, before: garbage.safePoint)
        garbage.safePoint = safePoint
        recordSafePoint()
    }

    /// After an entry was applied or refused: a change counts if the data contains it.
    mutating func followSettings(on shard: inout ShardState) {
        guard let entry = garbage.settingsEntry, isApplied(entry) else { return }
        garbage.settingsEntry = nil
        do throws(StorageError) {
            garbage.follow(try settingsRecorded(in: shard.engine))
        } catch {
            shard.effects.append(.damaged(error))
        }
    }

    /// Continues a round whose entry was applied.
    mutating func goOnWithGarbage(at now: Now, on shard: inout ShardState) {
        if areHoldsRecorded { garbage.holds.lowering = nil }
        switch garbage.phase {
        case .recording(let entry, _) where isApplied(entry):
            garbage.settledAt = garbage.settledAt ?? WallTime(milliseconds: 0)
            search(from: nil, at: now, on: &shard)
        case .deleting(let entry, let next) where isApplied(entry):
            if let next {
                search(from: next, at: now, on: &shard)
            } else {
                garbage.phase = .idle
            }
        case .idle, .recording, .searching, .deleting: break
        }
    }

    private mutating func search(from start: Key?, at now: Now, on shard: inout ShardState) {
        garbage.phase = .searching
        garbage.searched = keys.versioned
        let isOfOutcomes = start.map { OutcomeSpace.all.contains($0) } ?? false
        let limit = isOfOutcomes ? garbage.outcomesBelow : removedBelow
        readElsewhere(
            .garbage(limit, from: start, keys: keys.versioned), .collect(slot), at: now, on: &shard)
    }

    mutating func collect(
        _ result: Result<RawOutcome, Refusal>, at now: Now, on shard: inout ShardState
    ) {
        guard case .searching = garbage.phase else { return }
        guard case .success(.ruled(.garbage(let finding))) = result, knowsTime else {
            // Too many reads wait, or the store fails.
            garbage.giveUp()
            return
        }
        // After a split, the child may have a lower safe point, and only its log may change its
        // keys.
        guard garbage.searched == (keysAfterSplit ?? keys).versioned else {
            return garbage.giveUp()
        }
        garbage.note(finding.latest)
        if finding.hasOutcomes {
            garbage.noteOutcome(at: now.instant)
            // In a group without writes nothing else records the time by which outcomes grow old.
            time.recordExpired()
        }
        guard !finding.keys.isEmpty else {
            garbage.phase = .idle
            if let next = finding.next { search(from: next, at: now, on: &shard) }
            return
        }
        let byteCount = finding.keys.reduce(0) { $0 + $1.bytes.count }
        let storesNothing = cleanupStoresNothing
        guard shard.disk?.admit(byteCount, storesNothing: storesNothing) == nil else {
            garbage.giveUp()
            return
        }
        for key in finding.keys { nextBatch.delete(.raw, key) }
        shard.counters.versionsCollected += UInt64(finding.versionCount)
        garbage.phase = .deleting(entry: entriesProposed + 1, next: finding.next)
    }
}
