/// The values of a region that a known bug falsifies. Each function is named after the correct
/// value, and returns that in the released program.
internal import Base
internal import Commands
internal import KnownBugs
internal import Messages
internal import Raft
internal import Raw
internal import Replication
internal import Storage
internal import Transactions

// MARK: Raw keys and leadership

extension RegionRules {
    var refusalOfWriteAtDisk: Refusal {
        mutations.has(.timeoutMeansNotDone) ? .deadlineExceeded : .stillAtDisk
    }

    func deleted(_ range: KeyRange) -> KeyRange {
        if mutations.has(.rangeTakesItsEnd) {
            return KeyRange(start: range.start, end: range.end?.successor)
        }
        guard mutations.has(.rangeSparesItsStart), range.end != range.start.successor else {
            return range
        }
        return KeyRange(start: range.start.successor, end: range.end)
    }

    /// The outcome of a read, with the place of the next page.
    @inline(__always)
    func page(_ outcome: Outcome) -> Outcome {
        guard
            mutations.has(.cursorRepeats) || mutations.has(.cursorSkips)
                || mutations.has(.reverseCursorRepeats),
            case .raw(.page(var page)) = outcome, var rest = page.rest, let last = page.entries.last
        else { return outcome }
        let key = Key(Bytes(page.arena[last.key]))
        // Forwards the start of the range moves, backwards its end.
        let isForwards = rest.start == key.successor
        if isForwards, mutations.has(.cursorRepeats) { rest.start = key }
        if isForwards, mutations.has(.cursorSkips) {
            rest.start = key.prefixSuccessor ?? rest.start
        }
        if rest.end == key, mutations.has(.reverseCursorRepeats) { rest.end = key.successor }
        page.rest = rest
        return .raw(.page(page))
    }

    /// The status by which a replica serves.
    func trusted(_ status: Replica.CachedStatus) -> Replica.CachedStatus {
        guard mutations.has(.servesTooEarly), status.isLeader else { return status }
        var status = status
        (status.isServing, status.leaseEnd) = (true, .distantFuture)
        return status
    }

    func appliesBeforeDeciding(_ status: Replica.CachedStatus) -> Bool {
        !mutations.has(.decidesBeforeServing)
            && !(mutations.has(.servesTooEarly) && status.isLeader)
    }

    func servesBeforeChanging(_ raft: borrowing RaftGroup) -> Bool {
        !raft.settings.mutations.has(.changesEarly) || raft.role != .leader
    }
}

// MARK: Time

extension RegionRules {
    func clock(of part: GroupClock.Part) -> GroupClock.Part {
        part != .follower && mutations.has(.leaderGoesByItsClock) ? .wallClock : part
    }

    var expiryRule: ReadTime.Rule { mutations.has(.expiryIsNotRecorded) ? .clock : .record }

    func timeOfCondition(_ time: ReadTime) -> ReadTime {
        mutations.has(.expiredIsPresent) ? .never : time
    }

    func timeOfCachedRead(_ time: ReadTime) -> ReadTime {
        mutations.has(.expiredIsShown) ? .never : time
    }

    func timeOfDiskRead(_ time: ReadTime) -> ReadTime {
        mutations.has(.expiredIsShownFromDisk) ? .never : time
    }

    func timeOfChild(_ parent: TimeRecord?) -> TimeRecord {
        mutations.has(.childForgetsTime) ? TimeRecord() : parent ?? TimeRecord()
    }

    func startOfLeader(after record: TimeRecord) -> WallTime {
        mutations.has(.boundIsForgotten) ? WallTime(milliseconds: 0) : record.start
    }

    /// Every later commit is above the version of a read.
    func issueRead(at wall: WallTime, from timestamps: inout TimestampOracle) -> Timestamp {
        let before = timestamps
        defer { if mutations.has(.readVersionsAreForgotten) { timestamps = before } }
        return timestamps.readVersion(at: wall)
    }

    func needsLease(_ request: RegionRequest) -> Bool {
        !mutations.has(.timestampsWithoutLead) || !request.needsTimestamp
    }

    /// Takes the waiters for which a grant was requested.
    func waitersOfGrant(
        asked: inout [OracleClient.Waiter], later: inout [OracleClient.Waiter]
    ) -> [OracleClient.Waiter] {
        if mutations.has(.lateWaitersShareGrant) { (asked, later) = (asked + later, []) }
        defer { asked = [] }
        return asked
    }
}

// MARK: Transactions

extension RegionRules {
    /// Everything that a transaction reads or writes is reserved until its entry is applied.
    func reserved(by transaction: Transaction) -> Transaction.Footprint {
        var footprint = transaction.footprint
        if mutations.has(.readKeysAreNotReserved) { footprint.keys = transaction.writtenKeys }
        if mutations.has(.rangesAreNotReserved) { footprint.ranges = [] }
        return footprint
    }

    /// All reads of an optimistic transaction are checked, back to its read version.
    func checkedReads(
        of transaction: Transaction, above safePoint: @autoclosure () -> Timestamp
    ) -> Transaction.ReadSet? {
        guard var reads = transaction.readSet, !mutations.has(.conflictsAreIgnored) else {
            return nil
        }
        if mutations.has(.phantomsAreIgnored) { reads.ranges = [] }
        if mutations.has(.commitPassesSafePoint) { reads.version = max(reads.version, safePoint()) }
        return reads
    }

    /// The check of the reads can tell an expiry record from a client's delete.
    func view(of transaction: Transaction, _ engine: any KeyValueEngine) -> any EngineView {
        let view = transaction.view(of: engine)
        return mutations.has(.expiryRecordIsConflict) ? ExpiriesAsDeletions(view) : view
    }

    /// The outcome of a named request is recorded, and so is the answer that it has not committed.
    func recordsOutcome(of identity: TransactionIdentity) -> Bool {
        !mutations.has(identity.fingerprint == nil ? .questionIsNotRecorded : .outcomeIsNotRecorded)
    }
}

// MARK: Two-phase commit

extension RegionRules {
    /// A prewrite locks everything that it reads or writes, and the name of its request.
    func claim(of prewrite: Prewrite) -> PartLock {
        var claim = prewrite.claim
        if mutations.has(.readKeysAreNotLocked) { claim.footprint.keys = prewrite.work.writtenKeys }
        if mutations.has(.rangesAreNotLocked) { claim.footprint.ranges = [] }
        if mutations.has(.nameIsNotLocked) { claim.name = nil }
        return claim
    }

    /// Every read at a version waits for locks, and a scan in both directions.
    func waitsForLocks(_ read: Transaction) -> Bool {
        guard mutations.has(.reverseScansSkipLocks), case .scan(let scan)? = read.then.first else {
            return !mutations.has(.readsSkipLocks)
        }
        return !scan.reverse
    }

    /// A latest read that has found an intent is `blocked`.
    func outcome(
        ofBlocked command: Command, last: Timestamp, in engine: any KeyValueEngine
    ) throws(StorageError) -> Outcome? {
        guard mutations.has(.latestReadSkipsIntent), case .transaction(let read) = command else {
            return .commitStep(.blocked)
        }
        return try EngineRead.atVersion(read, last).run(on: engine, at: .never, tier: .cached)
    }

    /// Only the primary part knows the verdict.
    func decidingPart(of lock: PartLock) -> LockID {
        mutations.has(.resolverAsksWrongPart) ? lock.id : lock.primary
    }

    /// An overdue primary of an async commit is not simply rolled back.
    func carriedOut(_ step: CommitStep) -> CommitStep {
        guard mutations.has(.asyncLockExpires), case .status(let id) = step else { return step }
        return .finish(id, .rolledBack, outcome: [])
    }

    func logsDecision(of step: CommitStep) -> Bool {
        if case .status = step { return !mutations.has(.statusWritesNoRollback) }
        if case .check = step { return !mutations.has(.checkWritesNoRollback) }
        return true
    }

    /// A coordinator learns the recorded verdict, whichever it has asked for, and when the values
    /// expire that a prewrite has read. A resolver learns the `minCommit` that a lock has.
    func reportedOutcome(of step: CommitStep, _ decision: StepDecision) -> StepOutcome {
        if mutations.has(.verdictDropsResults), case .committed(let version, _) = decision.outcome {
            return .finished(.committed(version))
        }
        if case .check(let id) = step, case .locked(let minCommit, _, _) = decision.outcome,
            mutations.has(minCommit == nil ? .fallbackIsForgotten : .minCommitIsForgotten)
        {
            return .locked(minCommit: id.start, secondaries: [])
        }
        if mutations.has(.lockedValuesDoNotExpire), case .prepared(var part) = decision.outcome {
            part.validUntil = nil
            return .prepared(part)
        }
        guard mutations.has(.commitIgnoresRollback), case .finish(_, let wanted, _) = step else {
            return decision.outcome
        }
        return .finished(wanted)
    }
}

// MARK: Cleanup

extension RegionRules {
    /// A read prolongs no hold of an older version.
    func versionHeld(byUseOf version: Timestamp, among holds: RecordedHolds, at now: Instant)
        -> Timestamp
    {
        mutations.has(.holdsAreExtended) ? min(version, holds.oldest(at: now) ?? version) : version
    }

    func pauseBeforeFirstRound(_ settings: CleanupSettings, hasVersions: Bool) -> Duration {
        if mutations.has(.cleanupStartsAtOnce) { return .zero }
        let isLate = mutations.has(.firstCleanupIsLate) && !hasVersions
        return isLate ? Limits.historyKept : settings.firstPause
    }

    /// The pause between two passes over outcomes does not begin again with each leader.
    func mayPassOverOutcomes(ledFor time: Duration, _ settings: CleanupSettings) -> Bool {
        !mutations.has(.outcomeRoundsStartAnew) || time >= settings.outcomePause
    }

    /// A version is compared only with a time of region 1.
    func timeOfRound(_ grant: TimestampGrant, at now: Now) -> WallTime {
        mutations.has(.outcomesAgeByOwnClock) ? now.wall : grant.first.wall
    }

    /// Only versions that no read at the recorded safe point or above can see are removed.
    func removedBelow(_ safePoint: Timestamp, last: Timestamp) -> Timestamp {
        mutations.has(.cleanupPassesSafePoint) ? last : safePoint
    }
}

extension Transaction {
    fileprivate var writtenKeys: [Key] {
        (then + otherwise).filter(\.isWrite).compactMap(\.key)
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
