/// The safety rules of a region that a known bug leaves out, by name.
///
/// Every rule is the constant `true` in the released program. The simulator switches one off at a
/// time (`Mutation`, which describes the resulting bug) to show that its checks notice. Wrong
/// values are in RegionRules+WrongValues and +Values, and wrong steps in Region+WrongSteps.
internal import KnownBugs

struct RegionRules {
    let mutations: Mutations

    // MARK: Writes

    var dropsExpiredWrites: Bool { !mutations.has(.expiredIsCarriedOut) }
    var dropsRefusedWrites: Bool { !mutations.has(.refusedIsWritten) }
    var boundsUnsyncedBytes: Bool { !mutations.has(.unsyncedIsUnbounded) }
    var completesCommandsOnce: Bool {
        dropsRefusedWrites && !mutations.has(.firstCompletionForAll)
            && !mutations.has(.answeredBeforeDurable)
    }

    // MARK: Latches and ranges

    var conditionsLatchExclusively: Bool { !mutations.has(.conditionalIsShared) }
    var rangeWaitsForOlderWrites: Bool { !mutations.has(.rangeDoesNotWait) }
    var writesWaitForRange: Bool { !mutations.has(.writesPassRange) }
    var rechecksRangeAfterLatch: Bool { writesWaitForRange && !mutations.has(.latchedPassesRange) }

    // MARK: Bounds and progress

    var completesBegunSteps: Bool { !mutations.has(.finishIsDiscarded) }
    var boundsEntries: Bool { !mutations.has(.entriesAreUnbounded) }
    var boundsInlineWork: Bool { !mutations.has(.inlineWorkIsUnbounded) }
    var outrunsExpiries: Bool { !mutations.has(.expiriesRestartForever) }
    var prewritesPassOtherKeys: Bool { !mutations.has(.prewritesWaitForAll) }
    var waitersReserve: Bool { !mutations.has(.waitersReserveNothing) }

    // MARK: Leadership

    /// With the bug, a batch also waits without a limit.
    var dropsBatchWithLeadership: Bool { !mutations.has(.decidedOutlivesTerm) }
    var confirmsFailedConditions: Bool { !mutations.has(.failedConditionIsNotAsked) }
    var revokesDirectReads: Bool { !mutations.has(.readersKeepTheirLease) }

    // MARK: Reads

    var leaseReadsWaitForApply: Bool { !mutations.has(.leaderReadsBehind) }
    var ordersReadsOfRequest: Bool { !mutations.has(.readsHaveNoOrder) }
    var boundsWaitingReads: Bool { !mutations.has(.readsAreUnbounded) }
    var boundsStaleness: Bool { !mutations.has(.staleReadsHaveNoBound) }
    var waitsForMinVersion: Bool { !mutations.has(.ignoresMinVersion) }

    // MARK: Splits

    var checksKeysOfRequests: Bool { !mutations.has(.staleRouteIsServed) }
    var rechecksKeysAfterReading: Bool { !mutations.has(.readsIgnoreSplit) }
    var rechecksKeysBeforeWriting: Bool { !mutations.has(.writesPassSplit) }
    var refusesOverlappingSnapshots: Bool { !mutations.has(.overlappingSnapshotIsInstalled) }
    var leavesOtherRegionsFirst: Bool { !mutations.has(.storeLeavesFirstRegionFirst) }
    var splitsWaitForLocks: Bool { !mutations.has(.splitsDivideLocks) }
    var childInheritsSafePoint: Bool { !mutations.has(.childForgetsSafePoint) }

    // MARK: Range deletes across regions

    var followersCheckIntents: Bool { !mutations.has(.followersIgnoreIntent) }
    var writesWaitForIntent: Bool { !mutations.has(.writesPassIntent) }
    var loadsIntents: Bool { !mutations.has(.intentIsForgotten) }
    var keepsDecisions: Bool { !mutations.has(.decidedDeleteExpires) }
    var splitsWaitForIntent: Bool { !mutations.has(.splitIgnoresIntent) }
    var resolvesIntents: Bool { !mutations.has(.intentsAreNotResolved) }
    var marksBorders: Bool { !mutations.has(.bordersAreNotMarked) }

    // MARK: Restores

    var restoresCloseKeys: Bool { !mutations.has(.restoreClosesNothing) }
    var childInheritsRestores: Bool { !mutations.has(.childForgetsRestore) }
    var fencesBlocks: Bool { !mutations.has(.lateBlockIsLoaded) }
    var refusesLostVersions: Bool { !mutations.has(.lostVersionsAreRead) }

    // MARK: Time

    var adoptsLeaderTime: Bool { !mutations.has(.timeIsNotHeard) }
    var startsAtRecordedTime: Bool { !mutations.has(.timeStartsAnew) }
    var recordsBound: Bool { !mutations.has(.boundIsNotRecorded) }
    var refusesFutureVersions: Bool { !mutations.has(.futureIsRead) }

    // MARK: Transactions and locks

    var expiriesAreConflicts: Bool { !mutations.has(.expiryIsNoConflict) }
    var readsWaitForEntries: Bool { !mutations.has(.versionReadsDoNotWait) }
    var loadsLocks: Bool { !mutations.has(.locksAreForgotten) }
    var writesWaitForLocks: Bool { !mutations.has(.writesPassLocks) }
    var readsWaitForClaims: Bool { !mutations.has(.readsSkipLocksInMemory) }
    var latestReadsWaitForClaims: Bool { !mutations.has(.latestReadPassesPrewrite) }
    var resolvesLocks: Bool { !mutations.has(.locksNeverExpire) }
    var finishesOnFullDisk: Bool { !mutations.has(.finishNeedsSpace) }

    // MARK: Cleanup

    var keepsHeldVersions: Bool { !mutations.has(.holdsAreForgotten) }
    var inheritsHolds: Bool { !mutations.has(.cleanupStartsAtOnce) }
    var safePointWaitsForLocks: Bool { !mutations.has(.safePointPassesLocks) }
    var cleansUpOnFullDisk: Bool { !mutations.has(.cleanupNeedsSpace) }
}

extension Region {
    var rules: RegionRules { RegionRules(mutations: settings.mutations) }
}
