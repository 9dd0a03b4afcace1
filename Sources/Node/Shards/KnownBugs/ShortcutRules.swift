/// The rules of a region that a `ShortcutBug` breaks, each named after the correct rule.
internal import Base
internal import Commands
internal import KnownBugs
internal import Messages
internal import Replication
internal import Storage
internal import Transactions

extension RegionRules {
    var waitsForEndOfReserve: Bool { !mutations.has(.clockJumpsToReserve) }
    var onlyVoterWaitsForReserve: Bool { !mutations.has(.restartJumpsToReserve) }
    var closesOnlyIssuedVersions: Bool { !mutations.has(.reserveIsClosed) }
    var checksReadVersionAtGrant: Bool { !mutations.has(.futureReadVersionCommits) }
    var issuedReadsWaitForGrant: Bool { !mutations.has(.issuedReadPassesGrant) }
    var keyReadsWaitForLatches: Bool { !mutations.has(.keyReadPassesLatch) }
    var keyReadsWaitForWideWrites: Bool { !mutations.has(.keyReadPassesWideWrite) }
    var otherCoresSeeLatches: Bool { !mutations.has(.otherCoreReadPassesLatch) }
    var otherCoresSeeWideWrites: Bool { !mutations.has(.otherCoreReadPassesWideWrite) }
    var takersWaitForVerdicts: Bool { !mutations.has(.takerPassesVerdict) }
    var writersWaitForAllReaders: Bool { !mutations.has(.writerPassesSecondReader) }
    var writersStopLaterReaders: Bool { !mutations.has(.readersStarveWriter) }
    var groupsShareOneEntry: Bool { !mutations.has(.groupSpansEntries) }
    var failuresWaitForGroup: Bool { !mutations.has(.failureLeavesGroup) }
    var repetitionsEndGroups: Bool { !mutations.has(.repetitionJoinsGroup) }
    var membersSeePredecessors: Bool { !mutations.has(.membersSeeStoredState) }
    var boundsStoredResults: Bool { !mutations.has(.storedResultsAreUnbounded) }
    var joinedPrimariesTakeTimestamps: Bool { !mutations.has(.joinedPrimaryKeepsStart) }
    var groupsNameAllKeys: Bool { !mutations.has(.groupNamesFirstMember) }
    var turnsEndSharedView: Bool { !mutations.has(.sharedViewOutlastsTurn) }
    var writesEndSharedView: Bool { !mutations.has(.sharedViewOutlastsWrite) }

    @inline(__always)
    func latestReadsWaitForWrites(in range: @autoclosure () -> RegionRange) -> Bool {
        if mutations.has(.latestReadPassesWrite) { return range().hasAllVersions }
        if mutations.has(.unsplitReadPassesWrite) { return range().isSplit }
        guard mutations.has(.placedReadPassesWrite) else { return true }
        return !range().hasAllVersions || range().descriptor.route.region == .first
    }

    /// Every answer without an entry needs the lease or a read index, also a grant.
    func needsLease(toAnswer outcome: Outcome) -> Bool {
        if case .commitStep(.granted) = outcome, mutations.has(.reserveNeedsNoLease) {
            return false
        }
        return confirmsFailedConditions
    }

    /// The view for a decision on a reader thread; nil lets the thread choose one.
    @inline(__always)
    func wrongView(of engine: any KeyValueEngine) -> (any EngineView)? {
        mutations.has(.gapContainsDeletion) ? SeeksPassDeletions(engine.view()) : nil
    }

    @inline(__always)
    func injectBug(
        beforeStoring decision: TransactionDecision, at version: Timestamp,
        in changes: inout GroupView.Changes
    ) {
        guard mutations.has(.refusedMemberIsSeen) else { return }
        var batch = WriteBatch()
        decision.writes.store(at: version, into: &batch)
        changes.add(batch, from: 0)
    }
}

extension Region {
    @inline(__always)
    mutating func injectBug(afterFinish step: CommitStep) {
        guard settings.mutations.has(.primaryRecordsNoOutcome),
            case .finishLater(let id, let version, _) = step,
            let name = admission.locks.all.first(where: { $0.id == id })?.name
        else { return }
        var key = name.bytes
        key.appendUInt64(~version.rawValue)
        proposals.add { $0.delete(.raw, Key(key)) }
    }
}

/// The known bug `gapContainsDeletion`.
private final class SeeksPassDeletions: EngineView {
    private let base: any EngineView

    init(_ base: any EngineView) { self.base = base }

    func get(_ family: ColumnFamily, _ key: Key, tier: ReadTier) throws(StorageError) -> Lookup {
        try base.get(family, key, tier: tier)
    }

    func scan(
        _ family: ColumnFamily, _ range: KeyRange, reverse: Bool, tier: ReadTier,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) -> ScanOutcome {
        try base.scan(family, range, reverse: reverse, tier: tier, visit)
    }

    func scan(
        _ range: KeyRange, reverse: Bool, deletionsMax: Int?,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) -> ScanOutcome {
        var deleted = Bytes()
        return try base.scan(range, reverse: reverse, deletionsMax: deletionsMax) { key, record in
            let group = VersionGroup.shared(by: key)
            if record.elementsEqual(VersionRecord.deletion) { deleted = Bytes(group) }
            return group.elementsEqual(deleted) ? .more : visit(key, record)
        }
    }
}
