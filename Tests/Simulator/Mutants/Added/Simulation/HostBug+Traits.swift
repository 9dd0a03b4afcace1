/// What a simulated world needs for a known bug of the host to show, and where
/// docs/dev/bugs-of-other-systems.md lists the bug.
internal import Base

extension HostBug {
    /// The bugs of the cache of records.
    static let ofRecords: [HostBug] = [
        .cachedRecordIgnoresVersion, .laterRecordAnswersView, .earlierViewFillsCache,
        .cachedRecordOutlastsRange, .replacedRecordAnswersView, .lastOperationReplacesRecord,
        .refusedWriteStaysCached,
    ]

    /// The bugs that need a replica to move.
    static let ofPlacement: [HostBug] = [
        .destructionSkipsFlush, .erasureEndsEarly, .firstRegionIsFoundedAgain,
        .expiryIsNotSuspended, .survivorsPlanAlone,
    ]

    /// The bugs that need several nodes and a split.
    static let ofRegions: [HostBug] = [
        .snapshotClearsOldRange, .unknownRegionIsIgnored, .levelIsAssumed,
    ]

    /// The bugs that need several nodes.
    static let ofClusters: [HostBug] =
        [
            .voteWrittenApart, .snapshotIsNotFlushed, .snapshotLeavesOldLog,
            .stagedCountsAsRestored, .clientsPassAsStores,
            .snapshotIsMislabelled, .snapshotLacksTime, .deleteIsLeftOut, .wipedKeepsItsName,
            .probesOvertake, .recoveryKeepsHistory, .copiesAreAccepted, .copiesSkipAbsentStores,
        ] + ofRegions + ofPlacement

    /// Single-node bugs that replication could hide or spread.
    static let alsoInClusters: [HostBug] = [
        .syncSkipped, .syncSometimesSkipped, .failedSyncAcknowledged, .mergeLosesLast,
        .flushTornApart, .flushLeavesFamilyOut, .flushReportedEarly, .flushReportedTooFar,
        .logIsForgotten,
    ]

    /// The row in docs/dev/bugs-of-other-systems.md, if there is one.
    var row: Int? {
        switch self {
        case .voteWrittenApart: 1
        case .reportedBeforeWrite: 2
        case .visibleBeforeSync: 18
        case .wipedKeepsItsName: 34
        case .flushTornApart, .flushLeavesFamilyOut: 58
        case .flushReportedEarly: 59
        case .flushReportedTooFar: 60
        case .snapshotLeavesOldLog: 56
        case .stagedCountsAsRestored: 61
        case .snapshotIsMislabelled: 62
        case .writeGoesAstray: 72
        case .snapshotIsNotFlushed: 66
        case .deleteIsLeftOut: 67
        case .failedSyncAcknowledged: 69
        case .syncSkipped: 70
        case .syncSometimesSkipped: 71
        case .logIsForgotten: 73
        case .snapshotClearsOldRange: 52
        case .unknownRegionIsIgnored: 53
        case .levelIsAssumed, .mergeLosesLast, .longReadsTakeAllThreads, .mergeReversed,
            .expiryStartsAnew,
            .tagChangesAtRestart, .clientsPassAsStores,
            .probesOvertake, .respondedTwice, .snapshotLacksTime, .destructionSkipsFlush,
            .erasureEndsEarly, .firstRegionIsFoundedAgain, .expiryIsNotSuspended,
            .recoveryKeepsHistory, .survivorsPlanAlone, .copiesAreAccepted, .copiesSkipAbsentStores,
            .cachedRecordIgnoresVersion, .laterRecordAnswersView, .earlierViewFillsCache,
            .cachedRecordOutlastsRange, .replacedRecordAnswersView, .lastOperationReplacesRecord,
            .refusedWriteStaysCached:
            nil
        }
    }
}
