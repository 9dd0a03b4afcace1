/// Old versions, outcomes and verdicts are removed by the leader, with log entries.
///
/// The log first gets the safe point, and then the deletions of what no read at the safe point or
/// above can see. So every replica removes the same, views that exist keep what they show, and
/// nothing is removed by a compaction. This file connects the parts of `Cleanup` with the region.
internal import Base
internal import Commands
internal import Replication
internal import Storage
internal import Transactions

/// The cleanup under one leadership.
struct Cleanup: Sendable {
    var rounds: GarbageRounds
    var passes: GarbagePasses
    var holds: RecordedHolds
    /// How long history is kept according to the cluster's settings; nil for the default.
    fileprivate var historyKept: Duration?
    /// The entry that contains a change of the settings, until it is applied or refused.
    var settingsEntry: UInt64?

    /// The state of a replica that does not lead.
    init() {
        let settings = CleanupSettings()
        rounds = GarbageRounds(
            safePoint: .zero, firstRound: .distantFuture, settings: settings, at: .origin)
        passes = GarbagePasses(CleanupProgress(), settings: settings)
        holds = RecordedHolds(settings: settings)
    }

    var safePoint: Timestamp { rounds.safePoint }

    mutating func note(_ time: WallTime) { passes.note(time) }

    mutating func noteOutcome() { passes.noteOutcome() }

    /// That entry was refused.
    mutating func refused(_ entry: UInt64, at now: Instant) {
        if rounds.awaitedEntry == entry { rounds.refused() }
        if passes.awaitedEntry == entry { passes.fail(at: now) }
    }
}

extension Region {
    /// Called when this replica begins to serve, after it has loaded the time.
    ///
    /// History without the safe point of the previous leader: (1) it is 200, and another replica
    /// begins to lead, (2) a client asks it for version 100, which holds the next safe point back
    /// to 100, (3) reads at 100 pass and lack keys.
    mutating func loadCleanup(at now: Now, on shard: inout ShardState) throws(StorageError) {
        var (safePoint, progress) = (Timestamp.zero, CleanupProgress())
        if !keys.versioned.isEmpty {
            safePoint = try SafePoint.read(shard.readRecord(.raw, group.records.safePoint)) ?? .zero
            progress = try CleanupProgress(shard.readRecord(.raw, group.records.cleanup))
        }
        garbage.rounds = GarbageRounds(
            safePoint: safePoint, firstRound: firstRound(at: now), settings: settings.cleanup,
            at: now.instant)
        garbage.passes = GarbagePasses(
            progress, settings: settings.cleanup, after: garbage.passes)
        garbage.settingsEntry = nil
        if isOracle { try loadClusterSettings(on: &shard) }
        try loadHolds(at: now, on: &shard)
        expiries = ExpiryRounds(pause: settings.cleanup.expiryPause)
    }

    private mutating func loadClusterSettings(on shard: inout ShardState) throws(StorageError) {
        let found = try ClusterSettings(shard.readRecord(.raw, ClusterSettings.key))
        garbage.historyKept = found?.historySeconds.map { .seconds($0) }
    }

    /// After an entry was applied or refused: a change counts if the data contains it.
    mutating func followSettings(on shard: inout ShardState) {
        guard let entry = garbage.settingsEntry, isApplied(entry) else { return }
        garbage.settingsEntry = nil
        do throws(StorageError) {
            try loadClusterSettings(on: &shard)
        } catch {
            shard.effects.append(.damaged(error))
        }
    }

    // MARK: Rounds

    private var cleansUp: Bool { isServing && knowsTime && mayHaveVersions }

    var garbageDeadline: Instant {
        cleansUp ? min(roundDeadline, garbage.passes.deadline) : .distantFuture
    }

    var cleanupLag: Duration { cleansUp ? garbage.rounds.lag(of: garbage.passes) : .zero }

    private var roundDeadline: Instant {
        garbage.rounds.deadline(for: garbage.passes, isShared: keys.versioned != .all)
    }

    mutating func collectWhenDue(at now: Now, on shard: inout ShardState) {
        guard garbageDeadline <= now.instant else { return }
        if roundDeadline <= now.instant {
            if isOracle {
                beginOwnRound(at: now)
            } else {
                awaitTimestamp(for: .cleanup, at: now, on: &shard)
            }
            garbage.rounds.planNext(at: now.instant, countsHolds: garbage.holds.isCountingDown)
        }
        goOnWithGarbage(at: now, on: &shard)
    }

    private mutating func beginOwnRound(at now: Now) {
        let oldest = now.wall.subtracting(garbage.historyKept ?? settings.cleanup.historyKept)
        // No later snapshot is older than the last timestamp, and no later leader issues one that
        // is not above the record.
        let wanted = min(Timestamp(oldest), timestamps.last, .last(of: time.record.start))
        raiseHoldFloor(to: wanted, at: now)
        beginRound(now.wall, wanted: wanted, allowed: min(wanted, oldestHeld(at: now)), at: now)
    }

    /// The round of another region follows the time and the safe point of region 1.
    mutating func beginRound(with grant: TimestampGrant, at now: Now, on shard: inout ShardState) {
        let time = timeOfRound(grant, at: now)
        beginRound(time, wanted: grant.safePoint, allowed: grant.safePoint, at: now)
        goOnWithGarbage(at: now, on: &shard)
    }

    private mutating func beginRound(
        _ time: WallTime, wanted: Timestamp, allowed: Timestamp, at now: Now
    ) {
        let round = GarbageRounds.Round(
            time: time, wanted: wanted, allowed: min(allowed, safePointLimitOfLocks))
        if garbage.rounds.begin(round, entry: entriesProposed + 1, at: now.instant) {
            recordSafePoint()
        }
    }

    // MARK: Passes

    /// Takes the next step, after a round, a search or an entry.
    mutating func goOnWithGarbage(at now: Now, on shard: inout ShardState) {
        if areHoldsRecorded { garbage.holds.applied() }
        if let entry = garbage.rounds.awaitedEntry, isApplied(entry) { garbage.rounds.applied() }
        if let entry = garbage.passes.awaitedEntry, isApplied(entry) { garbage.passes.applied() }
        guard cleansUp, garbage.passes.isBetweenSteps else { return }
        if let time = garbage.rounds.takeRecordedRound() {
            let outcomes = mayPassOverOutcomes(at: now)
            garbage.passes.beginDue(at: time, safePoint: garbage.safePoint, outcomes: outcomes)
        }
        guard let search = garbage.passes.nextSearch(of: keys.versioned, at: now.instant) else {
            return
        }
        readElsewhere(
            .garbage(removedBelow, from: search.start, search.scope), .collect(slot), at: now,
            on: &shard)
    }

    mutating func collect(
        _ result: Result<Outcome, Refusal>, at now: Now, on shard: inout ShardState
    ) {
        // Too many reads wait, the store fails, or the region has changed.
        guard case .success(.ruled(.garbage(let finding))) = result, knowsTime,
            garbage.passes.isSearching((keysAfterSplit ?? keys).versioned)
        else { return garbage.passes.fail(at: now.instant) }
        let byteCount = finding.keys.reduce(0) { $0 + $1.bytes.count }
        let storesNothing = cleanupStoresNothing
        if byteCount > 0, shard.disk?.admit(byteCount, storesNothing: storesNothing) != nil {
            return garbage.passes.fail(at: now.instant)
        }
        guard let progress = garbage.passes.take(finding, entry: entriesProposed + 1) else {
            return goOnWithGarbage(at: now, on: &shard)
        }
        // The next leader's clock begins at the record: it must not expect an outcome that is gone.
        if isOracle { time.recordExpired() }
        for key in finding.keys { nextBatch.delete(.raw, key) }
        nextBatch.put(.raw, group.records.cleanup, progress.encoded)
        shard.counters.versionsCollected += UInt64(finding.versionCount)
    }
}
