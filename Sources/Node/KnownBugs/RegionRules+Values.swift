/// The rules on which snapshots and transactions rest: each has a function of its own, because a
/// known bug can switch it off (`Mutation`), and the simulator has to notice.
internal import Base
internal import Commands
internal import Replication
internal import Storage
internal import Transactions

extension Region {
    // MARK: Transactions

    /// Everything that a transaction reads or writes is reserved until its entry is applied.
    func reserved(by transaction: Transaction) -> Transaction.Footprint {
        var footprint = transaction.footprint
        if settings.mutations.has(.readKeysAreNotReserved) {
            footprint.keys = transaction.writtenKeys
        }
        if settings.mutations.has(.rangesAreNotReserved) { footprint.ranges = [] }
        return footprint
    }

    /// A transaction decides again if a value that it has read expires before its own version.
    func isOutdated(_ decision: TransactionDecision, at version: Timestamp) -> Bool {
        guard let end = decision.validUntil else { return false }
        return end <= version.wall && !settings.mutations.has(.expiryIsNoConflict)
    }

    // MARK: Timestamps

    /// Timestamps are issued, and reads are answered, while this replica certainly leads.
    func certainlyLeads(for request: RegionRequest, at now: Now) -> Bool {
        now.instant < leaseEnd && isCurrent
            || settings.mutations.has(.timestampsWithoutLead) && request.needsTimestamp && knowsTime
    }

    /// A timestamp is returned once the data contains a bound that is not lower, and all holds.
    func isRecorded(_ version: Timestamp) -> Bool {
        guard areHoldsRecorded else { return false }
        return !isOracle || time.covers(version.wall) || settings.mutations.has(.boundIsNotRecorded)
    }

    /// The timestamps and the clock of a new leader begin at the recorded time.
    var timeOfNewLeader: WallTime {
        settings.mutations.has(.boundIsForgotten) ? WallTime(milliseconds: 0) : time.record.start
    }

    // MARK: Snapshots

    /// A snapshot is later than every commit so far, and every later commit is later than it.
    mutating func issueReadVersion(at wall: WallTime) -> Timestamp {
        let before = timestamps
        let version = timestamps.readVersion(at: wall)
        if settings.mutations.has(.readVersionsAreForgotten) { timestamps = before }
        return version
    }

    /// Only a version that was issued can be read.
    func isIssued(_ version: Timestamp) -> Bool {
        version <= timestamps.last || settings.mutations.has(.futureIsRead)
    }

    /// A snapshot is read when everything up to its version is applied.
    func isReadable(_ read: VersionRead) -> Bool {
        guard areHoldsRecorded, !read.locks.contains(where: locks.contains) else { return false }
        return isApplied(read.entry) || settings.mutations.has(.versionReadsDoNotWait)
    }

    // MARK: Optimistic transactions and repeated requests

    /// All reads of an optimistic transaction are checked, back to its read version.
    func checkedReads(of transaction: Transaction) -> Transaction.ReadSet? {
        guard var reads = transaction.readSet, !settings.mutations.has(.conflictsAreIgnored) else {
            return nil
        }
        if settings.mutations.has(.phantomsAreIgnored) { reads.ranges = [] }
        if settings.mutations.has(.commitPassesSafePoint) {
            reads.version = max(reads.version, garbage.safePoint)
        }
        return reads
    }

    /// The check of the reads can tell an expiry record from a client's delete.
    func view(of transaction: Transaction, _ engine: any KeyValueEngine) -> any EngineView {
        let view = transaction.view(of: engine)
        return settings.mutations.has(.expiryRecordIsConflict) ? ExpiriesAsDeletions(view) : view
    }

    /// The outcome of a named request is recorded, and so is the answer that it has not committed.
    func recordsOutcome(of identity: TransactionIdentity) -> Bool {
        !settings.mutations.has(
            identity.fingerprint == nil ? .questionIsNotRecorded : .outcomeIsNotRecorded)
    }

    // MARK: Cleanup

    /// Versions that clients read are kept.
    func oldestHeld(at now: Now) -> Timestamp {
        let held = garbage.holds.oldest(at: now.instant) ?? .newest
        return settings.mutations.has(.holdsAreForgotten) ? .newest : held
    }

    /// A read prolongs no hold of an older version.
    func versionHeld(byUseOf version: Timestamp, at now: Now) -> Timestamp {
        settings.mutations.has(.holdsAreExtended) ? min(version, oldestHeld(at: now)) : version
    }

    /// A new leader keeps the versions that its predecessors may have promised to keep.
    var inheritsHolds: Bool { !settings.mutations.has(.cleanupStartsAtOnce) }

    /// The first round is early, so that a leader with a short term also advances the cleanup, and
    /// a new cluster refuses versions from before its history.
    func firstRound(at now: Now) -> Instant {
        if settings.mutations.has(.cleanupStartsAtOnce) { return now.instant }
        let isLate = settings.mutations.has(.firstCleanupIsLate) && !mayHaveVersions
        return now.instant + (isLate ? Limits.historyKept : settings.cleanup.firstPause)
    }

    /// The pause between two passes over outcomes does not begin again with each leader.
    func mayPassOverOutcomes(at now: Now) -> Bool {
        !settings.mutations.has(.outcomeRoundsStartAnew)
            || now.instant.since(garbage.rounds.ledAt) >= settings.cleanup.outcomePause
    }

    /// A version is compared only with a time of region 1.
    func timeOfRound(_ grant: TimestampGrant, at now: Now) -> WallTime {
        settings.mutations.has(.outcomesAgeByOwnClock) ? now.wall : grant.first.wall
    }

    /// The log contains the safe point before anything below it is removed.
    mutating func recordSafePoint() {
        guard !settings.mutations.has(.safePointIsNotRecorded) else { return time.recordExpired() }
        let start = sharesVersionedKeys ? (keysAfterSplit ?? keys).versioned.start : nil
        let record = SafePoint.encode(garbage.safePoint, ofKeysFrom: start)
        nextBatch.put(.raw, group.records.safePoint, record)
    }

    /// Only versions that no read at the safe point or above can see are removed.
    var removedBelow: Timestamp {
        settings.mutations.has(.cleanupPassesSafePoint)
            ? timestamps.last : garbage.rounds.recordedSafePoint
    }

    /// The cleanup frees space, so that a full disk does not stop it.
    var cleanupStoresNothing: Bool { !settings.mutations.has(.cleanupNeedsSpace) }
}

extension Transaction {
    var writtenKeys: [Key] {
        (then + otherwise).compactMap { operation in
            switch operation {
            case .put(let key, _, _, _), .delete(let key, _), .increment(let key, _, _),
                .touch(let key, _):
                key
            case .expire(let entry): entry.key
            case .get, .scan, .count, .deleteRange, .undo, .configure, .inspect: nil
            }
        }
    }
}

/// The known bug `expiryRecordIsConflict`.
private final class ExpiriesAsDeletions: EngineView {
    private let base: any EngineView

    init(_ base: any EngineView) { self.base = base }

    func get(_ family: ColumnFamily, _ key: Key, tier: ReadTier) throws(StorageError) -> Lookup {
        try base.get(family, key, tier: tier)
    }

    func newest(of group: Key, tier: ReadTier) throws(StorageError) -> Lookup {
        try base.newest(of: group, tier: tier)
    }

    func scan(
        _ family: ColumnFamily, _ range: KeyRange, reverse: Bool, tier: ReadTier,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) -> ScanOutcome {
        try base.scan(family, range, reverse: reverse, tier: tier) { key, record in
            guard key.first == VersionedSpace.prefix, record.elementsEqual(VersionRecord.expiry)
            else { return visit(key, record) }
            return VersionRecord.deletion.withUnsafeBytes { visit(key, $0) }
        }
    }
}
