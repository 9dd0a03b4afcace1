/// The safety rules of raw reads and writes, by name.
///
/// Every rule is the constant `true` in the released program. The simulator switches one off at a
/// time (`Mutation`, which describes the resulting bug) to show that its checks notice.
struct RegionRules {
    let mutations: Mutations

    // MARK: Writes

    var dropsExpiredWrites: Bool { !mutations.has(.expiredIsCarriedOut) }
    var dropsRefusedWrites: Bool { !mutations.has(.refusedIsWritten) }
    var answersAfterApply: Bool { !mutations.has(.answeredBeforeDurable) }
    var settlesEachProposal: Bool { !mutations.has(.firstCompletionForAll) }
    var reportsUnknownOutcomes: Bool { !mutations.has(.timeoutMeansNotDone) }
    var reportsStorageFailures: Bool { !mutations.has(.failureIsSuccess) }
    var boundsUnsyncedBytes: Bool { !mutations.has(.unsyncedIsUnbounded) }
    var keepsVerdicts: Bool { !mutations.has(.verdictIsNotKept) }
    var completesCommandsOnce: Bool { dropsRefusedWrites && settlesEachProposal }

    // MARK: Latches and ranges

    var conditionsLatchExclusively: Bool { !mutations.has(.conditionalIsShared) }
    var holdsLatchUntilApplied: Bool { !mutations.has(.latchReleasedEarly) }
    var failedConditionReleasesLatch: Bool { !mutations.has(.failedConditionKeepsLatch) }
    var withdrawalReleasesLatch: Bool { !mutations.has(.withdrawnKeepsLatch) }
    var withdrawalOpensRange: Bool { !mutations.has(.withdrawnDeleteKeepsRange) }
    var rangeWaitsForOlderWrites: Bool { !mutations.has(.rangeDoesNotWait) }
    var writesWaitForRange: Bool { !mutations.has(.writesPassRange) }
    var rechecksRangeAfterLatch: Bool { !mutations.has(.latchedPassesRange) }

    // MARK: Bounds and progress

    var completesBegunSteps: Bool { !mutations.has(.finishIsDiscarded) }
    var boundsEntries: Bool { !mutations.has(.entriesAreUnbounded) }
    var boundsInlineWork: Bool { !mutations.has(.inlineWorkIsUnbounded) }
    var outrunsExpiries: Bool { !mutations.has(.expiriesRestartForever) }
    var prewritesPassOtherKeys: Bool { !mutations.has(.prewritesWaitForAll) }
    var waitersReserve: Bool { !mutations.has(.waitersReserveNothing) }

    // MARK: Leadership

    var appliesBeforeServing: Bool { !mutations.has(.servesTooEarly) }
    var appliesBeforeDeciding: Bool { !mutations.has(.decidesBeforeServing) }
    var dropsBatchWithLeadership: Bool { !mutations.has(.decidedOutlivesTerm) }
    var confirmsFailedConditions: Bool { !mutations.has(.failedConditionIsNotAsked) }
    var endsRefusedChanges: Bool { !mutations.has(.refusedChangeStays) }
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
    var childInheritsTime: Bool { !mutations.has(.childForgetsTime) }
    var leavesOtherRegionsFirst: Bool { !mutations.has(.storeLeavesFirstRegionFirst) }

    // MARK: Range deletes across regions

    var followersCheckIntents: Bool { !mutations.has(.followersIgnoreIntent) }
    var writesWaitForIntent: Bool { !mutations.has(.writesPassIntent) }
    var loadsIntents: Bool { !mutations.has(.intentIsForgotten) }
    var keepsDecisions: Bool { !mutations.has(.decidedDeleteExpires) }
    var splitsWaitForIntent: Bool { !mutations.has(.splitIgnoresIntent) }
    var resolvesIntents: Bool { !mutations.has(.intentsAreNotResolved) }
    var marksBorders: Bool { !mutations.has(.bordersAreNotMarked) }

    // MARK: Time

    var continuesGroupTime: Bool { !mutations.has(.leaderGoesByItsClock) }
    var adoptsLeaderTime: Bool { !mutations.has(.timeIsNotHeard) }
    var startsAtRecordedTime: Bool { !mutations.has(.timeStartsAnew) }
    var recordsExpiries: Bool { !mutations.has(.expiryIsNotRecorded) }
    var cachedReadsHideExpired: Bool { !mutations.has(.expiredIsShown) }
    var diskReadsHideExpired: Bool { !mutations.has(.expiredIsShownFromDisk) }
    var conditionsIgnoreExpired: Bool { !mutations.has(.expiredIsPresent) }
}

extension Region {
    var rules: RegionRules { RegionRules(mutations: settings.mutations) }
}
