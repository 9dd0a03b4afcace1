/// The known bugs of gateways, shards and regions. The numbers in parentheses are those of
/// docs/dev/bugs-of-other-systems.md.
package enum NodeBug: CaseIterable, Sendable {
    /// A stale read ignores its age bound.
    case staleReadsHaveNoBound
    /// A leader reads under its lease though others may have applied more.
    case leaderReadsBehind
    /// A read does not wait for the version that it names.
    case ignoresMinVersion
    /// The answer leaves when the write is decided, not when it is durable.
    case answeredBeforeDurable
    /// Conditional writes take their latch shared.
    case conditionalIsShared
    /// The latch is released when the write is decided.
    case latchReleasedEarly
    /// A range delete does not wait for older writes.
    case rangeDoesNotWait
    /// Writes do not wait for a range delete.
    case writesPassRange
    /// A write that waited for its latch does not look for a range delete again.
    case latchedPassesRange
    /// A condition takes an expired value for a present one.
    case expiredIsPresent
    /// A read that memory answers shows expired values.
    case expiredIsShown
    /// A read that a reader thread answers shows expired values.
    case expiredIsShownFromDisk
    /// A new leader's time is that of its own wall clock.
    case leaderGoesByItsClock
    /// A new leader's time does not begin at the record.
    case timeStartsAnew
    /// Reads decide by the clock what has expired, and have nothing recorded.
    case expiryIsNotRecorded
    /// A follower goes by its own wall clock, as does the next leader.
    case timeIsNotHeard
    /// The first completion of the disk stands for all that were handed over
    /// (docs/dev/bugs-of-other-systems.md row 20).
    case firstCompletionForAll
    /// A write at the disk whose deadline has passed is reported as not done (row 95).
    case timeoutMeansNotDone
    /// A write whose condition failed keeps its latch.
    case failedConditionKeepsLatch
    /// A withdrawn write keeps a latch that it was given in the same step.
    case withdrawnKeepsLatch
    /// The next page begins behind everything that the last entry's key is a prefix of.
    case cursorSkips
    /// The next page begins with the last entry.
    case cursorRepeats
    /// Backwards, the next page begins with the last entry.
    case reverseCursorRepeats
    /// A range delete takes the key at its end as well.
    case rangeTakesItsEnd
    /// A range delete spares the key at its start.
    case rangeSparesItsStart
    /// A range delete that is withdrawn keeps its range closed.
    case withdrawnDeleteKeepsRange
    /// A write that is refused, for a full disk or a full queue, is carried out nevertheless.
    case refusedIsWritten
    /// Each read of a batch sees the newest state at the time at which it runs.
    case readsHaveNoOrder
    /// The bound on unsynced bytes is not checked.
    case unsyncedIsUnbounded
    /// The bound on waiting reads is not checked.
    case readsAreUnbounded
    /// The disk's error is taken for success.
    case failureIsSuccess
    /// A new leader accepts requests before it has applied the entries of earlier terms.
    case servesTooEarly
    /// A write that has waited is decided by a replica that leads again, before it has applied what
    /// was acknowledged meanwhile.
    case decidesBeforeServing
    /// A batch that was decided in one term is proposed in a later one.
    case decidedOutlivesTerm
    /// A request that has expired is carried out nevertheless.
    case expiredIsCarriedOut
    /// A change of the members that is refused stays in progress (row 33).
    case refusedChangeStays
    /// The shards of other cores read without asking for ever (row 44).
    case readersKeepTheirLease
    /// A failed condition is reported without confirming the leadership.
    case failedConditionIsNotAsked
    /// A transaction reserves the keys that it writes, and not those that it reads (row 94).
    case readKeysAreNotReserved
    /// A transaction does not reserve ranges.
    case rangesAreNotReserved
    /// A transaction commits although a value that it has read has expired.
    case expiryIsNoConflict
    /// Timestamps are issued without asking whether this replica still leads (row 76).
    case timestampsWithoutLead
    /// Timestamps are returned before the log contains their bound (row 75).
    case boundIsNotRecorded
    /// The timestamps of a new leader do not begin at the recorded bound (row 80).
    case boundIsForgotten
    /// A commit may get the timestamp of an earlier snapshot (row 55).
    case readVersionsAreForgotten
    /// A snapshot is read at a version that was not issued yet.
    case futureIsRead
    /// A snapshot is read before the commits up to its version are applied.
    case versionReadsDoNotWait
    /// The cleanup removes versions that clients still read (row 98).
    case holdsAreForgotten
    /// A new leader removes versions that its predecessor has promised to keep.
    case cleanupStartsAtOnce
    /// Versions are removed, and reads below them are not refused (row 99).
    case safePointIsNotRecorded
    /// The cleanup removes versions above the safe point.
    case cleanupPassesSafePoint
    /// A full disk stops the cleanup.
    case cleanupNeedsSpace
    /// Each read prolongs the oldest hold, so steady reads stop the cleanup.
    case holdsAreExtended
    /// The first round of a new cluster comes after ten minutes, whatever the history is.
    case firstCleanupIsLate
    /// A region compares the versions of outcomes with its own clock.
    case outcomesAgeByOwnClock
    /// Each leader waits for a whole pause before its first pass over outcomes.
    case outcomeRoundsStartAnew
    /// The expiry record of a value that had expired at the read version is a conflict.
    case expiryRecordIsConflict
    /// Another region than region 1 counts its own timestamps.
    case regionsIssueTimestamps
    /// A request uses timestamps that were asked for before it arrived.
    case lateWaitersShareGrant
    /// A latest read ignores a write that has its timestamp and is not applied.
    case latestReadPassesWrite
    /// A split does not wait for a lock across its border.
    case splitsDivideLocks
    /// A new region begins without a safe point.
    case childForgetsSafePoint
    /// A region serves keys that it has given to its child.
    case staleRouteIsServed
    /// A read that waited while its region split is answered by the parent.
    case readsIgnoreSplit
    /// A write of the child's keys follows the split in the parent's log.
    case writesPassSplit
    /// A snapshot is installed although another local region has some of its keys.
    case overlappingSnapshotIsInstalled
    /// A new region does not inherit its parent's recorded time.
    case childForgetsTime
    /// Region 1 removes a store without waiting for the other regions.
    case storeLeavesFirstRegionFirst
    /// A follower serves keys that a range delete across regions has closed.
    case followersIgnoreIntent
    /// A write enters keys that a range delete across regions has counted.
    case writesPassIntent
    /// A new leader does not load the intent of a range delete.
    case intentIsForgotten
    /// An overdue range delete is cancelled although it was committed.
    case decidedDeleteExpires
    /// A region splits while it has the intent of a range delete.
    case splitIgnoresIntent
    /// A count or scan does not notice a range delete between two of its regions.
    case bordersAreNotMarked
    /// A range delete is decided although one of its regions has not stored an intent.
    case failedPrepareIsIgnored
    /// The intent of a range delete whose coordinator is gone is never resolved.
    case intentsAreNotResolved
    /// A new leader does not load the stored locks.
    case locksAreForgotten
    /// A one-phase commit ignores locks.
    case writesPassLocks
    /// A snapshot read ignores locks.
    case readsSkipLocks
    /// A latest read returns the value below an intent.
    case latestReadSkipsIntent
    /// A prewrite does not lock the keys that it only reads.
    case readKeysAreNotLocked
    /// A prewrite does not lock ranges.
    case rangesAreNotLocked
    /// A prewrite does not lock the `Idempotency-Key` of its request.
    case nameIsNotLocked
    /// The leader does not resolve overdue locks.
    case locksNeverExpire
    /// A resolver takes the overdue part for the primary.
    case resolverAsksWrongPart
    /// A full disk refuses commits and rollbacks.
    case finishNeedsSpace
    /// A status check reports a rollback without recording it.
    case statusWritesNoRollback
    /// A commit succeeds although its primary was rolled back.
    case commitIgnoresRollback
    /// The verdict of a part is deleted together with its lock.
    case verdictIsNotKept
    /// A coordinator treats a lost reply to its commit as a rollback.
    case lostCommitIsRollback
    /// A reverse scan ignores locks.
    case reverseScansSkipLocks
    /// A two-phase commit relies on a value that has expired since its prewrite.
    case lockedValuesDoNotExpire
    /// The safe point passes a transaction that still has locks.
    case safePointPassesLocks
    /// The primary lock of an async commit is rolled back after its time to live.
    case asyncLockExpires
    /// A prewrite takes the timestamp after the last one that its leader knows.
    case minCommitIsNotFromOracle
    /// A resolver takes the start timestamp for the `minCommit` of a secondary part.
    case minCommitIsForgotten
    /// A snapshot read ignores a lock that has its `minCommit` and is not stored yet.
    case readsSkipLocksInMemory
    /// A latest read ignores such a lock.
    case latestReadPassesPrewrite
    /// A latest read ignores a stored lock whose keys have no intents.
    case latestReadNeedsIntent
    /// A new leader gives an async commit the full time to live, although its notice is lost.
    case newLeaderAwaitsNotice
    /// A resolver finishes a part while the finish of its notice is in the log.
    case finishesOverlap
    /// A resolver takes a lock without a `minCommit` for one of an async commit.
    case fallbackIsForgotten
    /// The check of a secondary part reports a rollback without recording it.
    case checkWritesNoRollback
    /// A coordinator treats a lost reply to a prewrite as a rollback.
    case lostPrewriteIsRollback
    /// The finish of a revised part commits what its first prewrite has written.
    case replacedIntentsAreCommitted
    /// An operation fails on a value that has expired after a spare start timestamp.
    case oldStartDecidesFailure
    /// The verdict of a committed secondary part is deleted while the primary is locked.
    case secondaryVerdictGoesEarly
    /// A finish skips the index of changes, because that was off at an earlier timestamp.
    case finishTrustsOldGrant
    /// The prewrite of an async commit names only its own keys to region 1.
    case asyncPartNamesOnlyItself
    /// A new leader of region 1 takes its empty `RecentWrites` for complete.
    case recentWritesBeginEmpty
    /// A watch that joins an earlier round gets its commits again.
    case mergedWatchRepeats
    /// The child of a split uses its index for versions from before it.
    case childTrustsEmptyIndex
    /// The cleanup removes an expired value that has no expiry record yet.
    case cleanupPassesExpiry
    /// A watch may begin below the safe point.
    case watchIgnoresSafePoint
    /// A read of changes does not wait for the timestamps that its leader has requested.
    case changesPassGrant
    /// A read of changes does not wait for locks.
    case changesPassLocks
    /// The finish of a lock closes the version of a write that waits for its timestamp.
    case closingPassesGrant
    /// A replica reads at a version that is not closed.
    case replicaReadsOpenVersion
    /// A replica reads past the locks in its data.
    case replicaSkipsLocks
    /// A replica reads a key past its lock, because it finds no intent.
    case replicaNeedsIntent
    /// A stale read returns the closed version although the data has later commits or locks.
    case replicaHidesNewerCommits
    /// An optimistic transaction writes in spite of a conflict.
    case conflictsAreIgnored
    /// The read ranges of an optimistic transaction are not checked.
    case phantomsAreIgnored
    /// An optimistic transaction commits although the history since its read is gone.
    case commitPassesSafePoint
    /// The outcome of a request with an `Idempotency-Key` is not recorded.
    case outcomeIsNotRecorded
    /// A request is reported as not committed without a record that refuses it later.
    case questionIsNotRecorded
    /// The commit of a part is discarded if its sender has stopped waiting.
    case finishIsDiscarded
    /// A log entry takes every write of its turn.
    case entriesAreUnbounded
    /// A transaction begins again whenever a value that it has read expires.
    case expiriesRestartForever
    /// A prewrite waits for all running transactions of its region.
    case prewritesWaitForAll
    /// Later transactions pass one that waits.
    case waitersReserveNothing
    /// A decision on the event loop has no limit of work.
    case inlineWorkIsUnbounded
    /// A read whose reply has found no room is reported with an unknown outcome.
    case readsHaveUnknownOutcome
    /// A restore succeeds although its file lacks the last line.
    case cutBackupIsRestored
    /// Clients read and write keys that a restore has closed.
    case restoreClosesNothing
    /// A split opens the child's keys, which a restore has closed.
    case childForgetsRestore
    /// A leader loads the blocks of any attempt of a restore.
    case lateBlockIsLoaded
    /// Versions of a lost cluster, and from the middle of a restore, can be read after it.
    case lostVersionsAreRead
    /// A backup is restored although its version lies in the future of the cluster.
    case futureBackupIsRestored
    /// An incremental backup is restored after any other file.
    case chainIsNotChecked
    /// An archive continues in any cluster that could have issued the version of its cursor.
    case archiveJoinsHistories
    /// An archive gets the blocks of a restore within its cluster as ordinary commits.
    case archivePassesRestore
    /// A node that restarts allows everything until region 1 has sent it the tokens.
    case restartForgetsTokens
    /// The first token does not wait for stores that are absent or run an earlier program.
    case firstTokenPassesStores
    /// All tokens share the names of recorded outcomes.
    case outcomesAreShared
    /// A stream is checked only when it begins.
    case streamsOutliveTokens
    /// A node that has lost region 1 goes on with its copy of the tokens.
    case tokenCopiesNeverAge
    /// Only the first branch of a transaction is checked.
    case otherwiseIsUnchecked
    /// All subjects of a token share its recorded outcomes.
    case subjectsShareOutcomes
    /// A recorded outcome belongs to one JWT, so a repetition with the next one runs again.
    case renewalChangesOwner
    /// An open transaction commits writes that only an earlier JWT allowed.
    case commitKeepsOldRights
    /// A stream goes on after its JWT has expired.
    case streamsOutliveJWTs
    /// A JWT that was accepted once stays valid without its key or its token.
    case knownJWTsOutliveKeys
    /// A failure is called tolerated although a copy does not keep up with its leader.
    case runningStoresCount
    /// A failure is called tolerated although the followers cannot reach each other.
    case onlyLinksOfLeadersCount
    /// An exceeded quota also refuses the second phase of a commit.
    case quotaStopsCommit
    /// A survey without the answer of a store lowers the usage of a quota.
    case partialSurveyClearsQuota
    /// A delayed message creates a destroyed replica again.
    case destroyedReplicaReturns
    /// A membership from before a replica was added counts as proof of its removal.
    case outdatedMapDestroys
    /// A snapshot is admitted for keys that are being erased.
    case erasureMeetsSnapshot
    /// A split starts a child whose replica was destroyed before.
    case splitRevivesChild
    /// The keys that a region gives up by a snapshot are never erased.
    case skippedKeysStay
    /// Reports name no local replicas, so one that has missed its removal stays.
    case staleReplicasAreNotNamed
    /// A leader carries out an order that was decided on another membership or range.
    case ordersAreUnchecked
    /// Verdicts are deleted without a proof from the regions of other stores.
    case otherStoresHaveNoLocks
    /// A leader that has heard no time from its region goes by its own clock.
    case leaderIgnoresClusterTime
    /// Compactions keep their time when a region with an earlier one arrives.
    case arrivalKeepsFilterTime
    /// The replicas of a region that is frozen for a merge go on answering reads.
    case frozenRegionServesReads
    /// A merge does not wait for a voter, which passes its keys on although it lacks the freeze.
    case laggingStorePlantsSeed
    /// A call for timestamps joins a request that was sent before it arrived.
    case lateCallsJoinGrant
    /// The calls of one request for timestamps all begin at its first timestamp.
    case joinedCallsShareTimestamps
    /// An open transaction does not check a key that it has read before it locked it.
    case lockHidesEarlierRead
    /// A commit does not check the keys that it has read with a lock.
    case lockedReadsAreTrusted
    /// A transaction commits although another one has its lock.
    case commitNeedsNoLocks
    /// A two-phase commit keeps its locks while it waits for an open transaction.
    case prewritesWaitForKeyLocks
    /// A commit waits for the locks of keys that it has only read.
    case keyLocksStopReads
    /// A step whose reply was lost is reported as not carried out.
    case lostStepIsRefusal
    /// A watch cannot pass a commit that is larger than one request.
    case eventsHoldOneRequest
    /// A commit leaves no trace of a lock whose key it has not written.
    case unwrittenLocksLeaveNoTrace
    /// A transfer, a split or a merge drops the locks of open transactions.
    case changesDropLocks
    /// Such a change keeps the holders, and forgets the order of the waiters.
    case changesDropQueues
    /// New transactions lock keys in a range for which a write waits.
    case rangeWritesReserveNothing
    /// A commit leaves no trace of a `shared` or `exists` lock.
    case sharedLocksLeaveNoTrace
    /// A holder gets a stronger mode without waiting for the other holders.
    case upgradesPassHolders
    /// A delete passes an `exists` lock, as a put does.
    case deletesCountAsUpdates
    /// A search for deadlocks follows only the first holder of a key.
    case searchFollowsOneHolder
    /// A transfer, a split or a merge keeps only one holder of each key.
    case changesKeepOneHolder
    /// When one write of a run is cancelled, the others are reported as not carried out.
    case runSharesCancellation
    /// When one write of a run is refused, all of them are sent again.
    case wholeRunIsRepeated
}
