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

    func needsLease(_ request: RegionRequest) -> Bool {
        !mutations.has(.timestampsWithoutLead) || !request.needsTimestamp
    }
}

// MARK: Transactions

extension RegionRules {
    /// The outcome of a named request is recorded, and so is the answer that it has not committed.
    func recordsOutcome(of identity: TransactionIdentity) -> Bool {
        !mutations.has(identity.fingerprint == nil ? .questionIsNotRecorded : .outcomeIsNotRecorded)
    }
}

// MARK: Two-phase commit

extension RegionRules {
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

    func logsDecision(of step: CommitStep) -> Bool {
        if case .status = step { return !mutations.has(.statusWritesNoRollback) }
        if case .check = step { return !mutations.has(.checkWritesNoRollback) }
        return true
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
