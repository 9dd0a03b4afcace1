/// The known bugs that falsify a value after a region has computed the correct one.
///
/// Each `injectBug` does nothing in the released program. `Mutation` describes the bugs.
internal import Base
internal import Commands
internal import KnownBugs
internal import Messages
internal import Raft
internal import Raw
internal import Replication
internal import Storage
internal import Transactions

// MARK: Time

extension RegionRules {
    @inline(__always)
    func injectBug(in part: inout GroupClock.Part) {
        if mutations.has(.leaderGoesByItsClock), part != .follower { part = .wallClock }
    }

    @inline(__always)
    func injectBug(in time: inout ReadTime) {
        if mutations.has(.expiryIsNotRecorded) { time.rule = .clock }
    }

    @inline(__always)
    func injectBug(inStartOfLeader start: inout WallTime) {
        if mutations.has(.boundIsForgotten) { start = WallTime(milliseconds: 0) }
    }

    @inline(__always)
    func injectBug(inTimeOfGrant now: inout Now, recorded: @autoclosure () -> WallTime) {
        guard mutations.has(.reserveNeedsNoLease) else { return }
        now = Now(instant: now.instant, wall: min(now.wall, recorded()))
    }

    @inline(__always)
    func injectBug(in timestamps: inout TimestampOracle, beforeRead before: TimestampOracle) {
        if mutations.has(.readVersionsAreForgotten) { timestamps = before }
    }

    @inline(__always)
    func injectBug(in asked: inout [OracleClient.Waiter], later: inout [OracleClient.Waiter]) {
        if mutations.has(.lateWaitersShareGrant) { (asked, later) = (asked + later, []) }
    }
}

// MARK: Transactions

extension RegionRules {
    @inline(__always)
    func injectBug(inRefusalAtDisk refusal: inout Refusal) {
        if mutations.has(.timeoutMeansNotDone) { refusal = .deadlineExceeded }
    }

    @inline(__always)
    func injectBug(in footprint: inout Transaction.Footprint, of transaction: Transaction) {
        if mutations.has(.readKeysAreNotReserved) { footprint.keys = transaction.writtenKeys }
        if mutations.has(.rangesAreNotReserved) { footprint.ranges = [] }
    }

    @inline(__always)
    func injectBug(inNames names: inout [Key], of transaction: Transaction) {
        if mutations.has(.questionPassesName), transaction.isQuestion { names = [] }
    }

    @inline(__always)
    func injectBug(inReadsOf work: inout Transaction, safePoint: @autoclosure () -> Timestamp) {
        if mutations.has(.conflictsAreIgnored) { work.readSet = nil }
        if mutations.has(.phantomsAreIgnored) { work.readSet?.ranges = [] }
        if mutations.has(.commitPassesSafePoint), let version = work.readSet?.version {
            work.readSet?.version = max(version, safePoint())
        }
    }

    @inline(__always)
    func injectBug(in view: inout any EngineView) {
        if mutations.has(.expiryRecordIsConflict) { view = ExpiriesAsDeletions(view) }
    }
}

// MARK: Locks of open transactions

extension RegionRules {
    @inline(__always)
    func injectBug(in demand: inout LockDemand, of work: Transaction) {
        if mutations.has(.keyLocksStopReads) {
            demand.keys = work.footprint.keys.map { ($0, .update) }
            demand.ranges = work.footprint.ranges
        }
        if mutations.has(.deletesCountAsUpdates) {
            demand.keys = demand.keys.map { ($0.key, .update) }
        }
    }

    @inline(__always)
    func injectBug(in hold: inout KeyHold) {
        guard mutations.has(.upgradesPassHolders) else { return }
        hold = KeyHold(
            .take, hold.keys.filter { $0.upgradedFrom == nil }, by: hold.holder, wait: hold.wait)
    }

    @inline(__always)
    func injectBug(in line: inout LockHandover.Line) {
        if mutations.has(.changesDropLocks) { line = LockHandover.Line(line.key) }
        if mutations.has(.changesDropQueues) { line.waiters = [] }
        if mutations.has(.changesKeepOneHolder) { line.grants = line.grants.suffix(1) }
    }
}

// MARK: Two-phase commit

extension RegionRules {
    @inline(__always)
    func injectBug(in claim: inout PartLock, of prewrite: Prewrite) {
        if mutations.has(.readKeysAreNotLocked) { claim.footprint.keys = prewrite.work.writtenKeys }
        if mutations.has(.rangesAreNotLocked) { claim.footprint.ranges = [] }
        if mutations.has(.nameIsNotLocked) { claim.name = nil }
    }

    @inline(__always)
    func injectBug(in step: inout CommitStep) {
        guard mutations.has(.asyncLockExpires), case .status(let id) = step else { return }
        step = .finish(id, .rolledBack, outcome: [])
    }

    @inline(__always)
    func injectBug(in outcome: inout StepOutcome, of step: CommitStep) {
        if mutations.has(.verdictDropsResults), case .committed(let version, _) = outcome {
            outcome = .finished(.committed(version))
        }
        if case .check(let id) = step, case .locked(let minCommit, _, _) = outcome,
            mutations.has(minCommit == nil ? .fallbackIsForgotten : .minCommitIsForgotten)
        {
            outcome = .locked(minCommit: id.start, secondaries: [])
        }
        if mutations.has(.lockedValuesDoNotExpire), case .prepared(var part) = outcome {
            part.validUntil = nil
            outcome = .prepared(part)
        }
        if mutations.has(.commitIgnoresRollback), case .finish(_, let wanted, _) = step {
            outcome = .finished(wanted)
        }
    }

    @inline(__always)
    func injectBug(
        in intents: inout KeptIntents?, of prewrite: Prewrite,
        among locks: @autoclosure () -> LockTable
    ) {
        guard mutations.has(.replacedIntentsAreCommitted), prewrite.revisedAt != nil else { return }
        intents = locks().intents(of: prewrite.id)
    }

    @inline(__always)
    func injectBug(inRangesOf decision: inout StepDecision, of prewrite: Prewrite) {
        guard mutations.has(.asyncPartNamesOnlyItself), let own = prewrite.work.extent else {
            return
        }
        decision.namedRanges = [own]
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
