/// What a simulated world needs for a known bug to show, and where
/// docs/dev/bugs-of-other-systems.md lists the bug.
internal import Base

extension NodeBug {
    /// Whether the bug needs several stores to show.
    var isOfCluster: Bool {
        switch self {
        case .failedConditionIsNotAsked, .staleReadsHaveNoBound, .ignoresMinVersion,
            .leaderReadsBehind, .decidesBeforeServing, .decidedOutlivesTerm,
            .refusedChangeStays, .readersKeepTheirLease, .leaderGoesByItsClock, .timeIsNotHeard,
            .timestampsWithoutLead, .lostCommitIsRollback, .readsHaveUnknownOutcome,
            .runningStoresCount, .onlyLinksOfLeadersCount:
            true
        default: isOfPlacement || isOfReplicaReads
        }
    }

    /// Whether the bug needs a replica to move.
    var isOfPlacement: Bool {
        switch self {
        case .destroyedReplicaReturns, .outdatedMapDestroys, .erasureMeetsSnapshot,
            .splitRevivesChild, .skippedKeysStay, .staleReplicasAreNotNamed, .ordersAreUnchecked,
            .otherStoresHaveNoLocks, .leaderIgnoresClusterTime, .arrivalKeepsFilterTime,
            .frozenRegionServesReads, .laggingStorePlantsSeed,
            .lateCallsJoinGrant, .joinedCallsShareTimestamps:
            true
        default: false
        }
    }

    /// Whether the bug needs a restore to show.
    var isOfRestores: Bool {
        switch self {
        case .cutBackupIsRestored, .restoreClosesNothing, .childForgetsRestore, .lateBlockIsLoaded,
            .lostVersionsAreRead, .futureBackupIsRestored, .chainIsNotChecked,
            .archiveJoinsHistories, .archivePassesRestore:
            true
        default: false
        }
    }

    /// Whether it shows only where values expire or versions are removed, which takes a second at
    /// least.
    var isOfExpiry: Bool {
        switch self {
        case .expiredIsPresent, .expiredIsShown, .expiredIsShownFromDisk, .timeStartsAnew,
            .expiryIsNotRecorded, .expiryIsNoConflict, .boundIsNotRecorded, .boundIsForgotten,
            .holdsAreForgotten, .cleanupStartsAtOnce, .safePointIsNotRecorded,
            .cleanupPassesSafePoint, .cleanupNeedsSpace, .commitPassesSafePoint:
            true
        default: needsLongCleanup
        }
    }

    private var needsLongCleanup: Bool {
        switch self {
        case .holdsAreExtended, .firstCleanupIsLate,
            .outcomesAgeByOwnClock, .outcomeRoundsStartAnew, .expiryRecordIsConflict:
            true
        default: false
        }
    }

    /// Whether it shows only where clients use versions and transactions.
    var isOfVersions: Bool {
        switch self {
        case .readKeysAreNotReserved, .rangesAreNotReserved, .expiryIsNoConflict,
            .timestampsWithoutLead, .boundIsNotRecorded, .boundIsForgotten,
            .readVersionsAreForgotten,
            .futureIsRead, .conflictsAreIgnored, .phantomsAreIgnored, .commitPassesSafePoint,
            .outcomeIsNotRecorded, .questionIsNotRecorded, .versionReadsDoNotWait,
            .holdsAreForgotten,
            .cleanupStartsAtOnce,
            .safePointIsNotRecorded, .cleanupPassesSafePoint, .cleanupNeedsSpace,
            .regionsIssueTimestamps, .lateWaitersShareGrant, .latestReadPassesWrite,
            .splitsDivideLocks, .childForgetsSafePoint, .entriesAreUnbounded,
            .expiriesRestartForever, .inlineWorkIsUnbounded, .lateCallsJoinGrant,
            .joinedCallsShareTimestamps,
            .readsHaveUnknownOutcome:
            true
        default: needsTwoPhases || needsLongCleanup
        }
    }

    /// Whether it shows only where transactions commit in two phases.
    var needsTwoPhases: Bool {
        switch self {
        case .locksAreForgotten, .writesPassLocks, .readsSkipLocks, .latestReadSkipsIntent,
            .readKeysAreNotLocked, .rangesAreNotLocked, .nameIsNotLocked, .locksNeverExpire,
            .resolverAsksWrongPart, .finishNeedsSpace, .statusWritesNoRollback,
            .commitIgnoresRollback, .verdictIsNotKept, .lostCommitIsRollback,
            .reverseScansSkipLocks, .lockedValuesDoNotExpire, .safePointPassesLocks,
            .finishIsDiscarded, .prewritesWaitForAll, .waitersReserveNothing,
            .replacedIntentsAreCommitted:
            true
        default: isOfAsyncCommit
        }
    }

    private var isOfAsyncCommit: Bool {
        switch self {
        case .asyncLockExpires, .minCommitIsNotFromOracle, .minCommitIsForgotten,
            .readsSkipLocksInMemory, .latestReadPassesPrewrite, .fallbackIsForgotten,
            .checkWritesNoRollback, .lostPrewriteIsRollback, .oldStartDecidesFailure,
            .secondaryVerdictGoesEarly, .latestReadNeedsIntent, .newLeaderAwaitsNotice,
            .finishesOverlap:
            true
        default: false
        }
    }

    /// Whether it shows only where clients watch keys.
    var isOfWatches: Bool {
        switch self {
        case .asyncPartNamesOnlyItself, .recentWritesBeginEmpty, .mergedWatchRepeats,
            .childTrustsEmptyIndex, .cleanupPassesExpiry, .watchIgnoresSafePoint, .changesPassGrant,
            .changesPassLocks, .finishTrustsOldGrant:
            true
        default: false
        }
    }

    /// Whether the bug needs a split to show.
    var isOfRegions: Bool {
        switch self {
        case .staleRouteIsServed, .readsIgnoreSplit, .writesPassSplit,
            .overlappingSnapshotIsInstalled, .childForgetsTime, .storeLeavesFirstRegionFirst,
            .followersIgnoreIntent, .writesPassIntent, .intentIsForgotten, .decidedDeleteExpires,
            .splitIgnoresIntent, .bordersAreNotMarked, .regionsIssueTimestamps,
            .lateWaitersShareGrant, .latestReadPassesWrite, .splitsDivideLocks,
            .childForgetsSafePoint, .failedPrepareIsIgnored, .intentsAreNotResolved,
            .outcomesAgeByOwnClock, .wholeRunIsRepeated:
            true
        default: isOfAsyncCommit
        }
    }

    /// The matching row of docs/dev/bugs-of-other-systems.md, if there is one.
    var row: Int? {
        switch self {
        case .staleRouteIsServed: 43
        case .readsIgnoreSplit: 44
        case .overlappingSnapshotIsInstalled: 49
        case .writesPassSplit: 54
        case .childForgetsTime: 55
        case .answeredBeforeDurable: 2
        case .firstCompletionForAll: 20
        case .timeoutMeansNotDone, .lostCommitIsRollback, .lostPrewriteIsRollback: 95
        case .refusedChangeStays: 33
        case .readersKeepTheirLease: 44
        case .failureIsSuccess: 69
        case .servesTooEarly, .decidesBeforeServing: 36
        case .readVersionsAreForgotten: 55
        case .boundIsNotRecorded: 75
        case .timestampsWithoutLead: 76
        case .boundIsForgotten, .timeStartsAnew: 80
        case .leaderGoesByItsClock: 81
        case .commitIgnoresRollback: 83
        case .statusWritesNoRollback, .questionIsNotRecorded, .checkWritesNoRollback: 85
        case .verdictIsNotKept: 86
        case .resolverAsksWrongPart: 87
        case .asyncLockExpires: 88
        case .minCommitIsNotFromOracle: 89
        case .reverseScansSkipLocks, .readsSkipLocksInMemory, .minCommitIsForgotten: 90
        case .fallbackIsForgotten: 91
        case .readKeysAreNotReserved, .readKeysAreNotLocked: 94
        case .outcomeIsNotRecorded: 96
        case .conflictsAreIgnored: 97
        case .holdsAreForgotten: 98
        case .safePointIsNotRecorded, .commitPassesSafePoint: 99
        default: Self.ofOpenTransactions.firstIndex(of: self).map { 124 + $0 }
        }
    }

    /// Whether it shows only where replicas serve versioned reads.
    var isOfReplicaReads: Bool {
        switch self {
        case .closingPassesGrant, .replicaReadsOpenVersion, .replicaSkipsLocks,
            .replicaHidesNewerCommits, .replicaNeedsIntent:
            true
        default: false
        }
    }

    /// The bugs that need open transactions, in the order of their rows.
    static let ofOpenTransactions: [NodeBug] = [
        .lockHidesEarlierRead, .lockedReadsAreTrusted, .commitNeedsNoLocks,
        .prewritesWaitForKeyLocks, .keyLocksStopReads, .lostStepIsRefusal, .eventsHoldOneRequest,
        .unwrittenLocksLeaveNoTrace, .changesDropLocks, .changesDropQueues,
        .rangeWritesReserveNothing, .sharedLocksLeaveNoTrace, .upgradesPassHolders,
        .deletesCountAsUpdates, .searchFollowsOneHolder, .changesKeepOneHolder,
    ]

    /// Whether the bug shows only in a cluster with tokens.
    var isOfTokens: Bool {
        switch self {
        case .restartForgetsTokens, .firstTokenPassesStores, .outcomesAreShared,
            .streamsOutliveTokens, .tokenCopiesNeverAge, .otherwiseIsUnchecked:
            true
        default: false
        }
    }

    /// Whether the bug shows only where clients sign in with JWTs.
    var isOfSignIn: Bool {
        switch self {
        case .subjectsShareOutcomes, .renewalChangesOwner, .commitKeepsOldRights,
            .streamsOutliveJWTs, .knownJWTsOutliveKeys:
            true
        default: false
        }
    }
}
