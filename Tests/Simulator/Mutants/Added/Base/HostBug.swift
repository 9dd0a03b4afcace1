/// The known bugs of the simulated host and its disks.
package enum HostBug: CaseIterable, Sendable {
    /// A write is acknowledged without a sync of the log (docs/dev/bugs-of-other-systems.md
    /// row 70).
    case syncSkipped
    /// One sync in eight is skipped, as if a synced tail of the log were truncated (71).
    case syncSometimesSkipped
    /// A failed sync of the log counts as a success.
    case failedSyncAcknowledged
    /// Tokens are reported when the batch is handed to the disk.
    case reportedBeforeWrite
    /// Readers see a batch as soon as it is handed over.
    case visibleBeforeSync
    /// Merging data batches drops the last one.
    case mergeLosesLast
    /// Merging data batches reverses their order.
    case mergeReversed
    /// No reader thread is kept for short reads.
    case longReadsTakeAllThreads
    /// The applied index is flushed without the entry's data.
    case flushTornApart
    /// A flush writes out the applied position, and not what the newest entries changed in another
    /// column family: it had chosen its families before they were written.
    case flushLeavesFamilyOut
    /// The log is compacted up to the applied index before the data is flushed.
    case flushReportedEarly
    /// A crash leaves the log's last entry with the bytes of the one before it (72).
    case writeGoesAstray
    /// A restart drops the log entries after the applied index.
    case logIsForgotten
    /// A restart recomputes expiry times, as if the replay ordered each write again (79).
    case expiryStartsAnew
    /// Entity tags change at a restart.
    case tagChangesAtRestart
    /// A crash loses the vote of the newest term, which was written apart from it (1).
    case voteWrittenApart
    /// The reported flushed index is one too high (60).
    case flushReportedTooFar
    /// The log records a snapshot before its data is flushed (66).
    case snapshotIsNotFlushed
    /// After a crash, the log still contains entries that a snapshot replaced (56).
    case snapshotLeavesOldLog
    /// A restart treats an incomplete snapshot as installed (61).
    case stagedCountsAsRestored
    /// A snapshot carries a later applied index than its data (62).
    case snapshotIsMislabelled
    /// A snapshot contains the users' data, and not the time and the bound of timestamps.
    case snapshotLacksTime
    /// One store skips some deletes (67).
    case deleteIsLeftOut
    /// A store that lost its disk restarts with its old id (34).
    case wipedKeepsItsName
    /// A store starts with an earlier copy of its directory, and no other store objects.
    case copiesAreAccepted
    /// Such a copy takes part although the stores that would object are absent.
    case copiesSkipAbsentStores
    /// An empty append overtakes the earlier appends whose entries it probes for.
    case probesOvertake
    /// A response is sent twice.
    case respondedTwice
    /// The installation of a snapshot also deletes the keys that a split has moved away (52).
    case snapshotClearsOldRange
    /// Messages are dropped until the receiver has applied the split of their region (53).
    case unknownRegionIsIgnored
    /// A member is reported with the current level although its program is older.
    case levelIsAssumed
    /// The log of a removed replica is deleted before the data with its splits is flushed.
    case destructionSkipsFlush
    /// A cluster with tokens takes the streams of stores without its peer secret.
    case clientsPassAsStores
    /// An erasure leaves out the last of its spans.
    case erasureEndsEarly
    /// Store 1 founds region 1 again after its replica has moved away.
    case firstRegionIsFoundedAgain
    /// Compactions keep their time when a region with an earlier one arrives.
    case expiryIsNotSuspended
    /// A recovery keeps the safe point, so a watch continues after a commit that is lost.
    case recoveryKeepsHistory
    /// Each survivor of a lost majority recovers by its own description alone.
    case survivorsPlanAlone
    /// The cached newest version of a key answers a read at an earlier version.
    case cachedRecordIgnoresVersion
    /// A record that was cached after a write answers a view from before it.
    case laterRecordAnswersView
    /// A view from before a write caches the record that the write has replaced.
    case earlierViewFillsCache
    /// Cached records remain after the deletion of a range, or after a snapshot.
    case cachedRecordOutlastsRange
    /// A record that a write has put into the cache answers a view from before that write.
    case replacedRecordAnswersView
    /// The records of a write that the engine has refused stay in the cache.
    case refusedWriteStaysCached
    /// The cache takes the last operation on any version of a key for its newest record.
    case lastOperationReplacesRecord
}
