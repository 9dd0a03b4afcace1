// Scenarios and sweeps detect the known bugs for which they were written, whatever the seeds find.
import Base
import Foundation
import Simulation
import Testing

// Swift Testing has a `Bug` too.
import enum Base.Bug

@Suite struct ScenarioMutantTests {
    /// The bugs that random worlds rarely trigger, each with its file of scenarios.
    static let rare: [(String, String)] = [
        ("raft.forgetsPromises", "reads"), ("raft.keepsLeaseInTransfer", "reads"),
        ("raft.overstaysLease", "reads"), ("raft.confirmsByEarlierRound", "reads"),
        ("cluster.failedConditionIsNotAsked", "reads"),
        ("cluster.decidesBeforeServing", "reads"),
        ("cluster.decidedOutlivesTerm", "reads"),
        ("cluster.runningStoresCount", "partitions"),
        ("cluster.onlyLinksOfLeadersCount", "partitions"),
        ("cluster.leaderGoesByItsClock", "clocks"), ("cluster.timeIsNotHeard", "clocks"),
        ("expiryIsNotRecorded", "clocks"), ("timeStartsAnew", "clocks"),
        ("readKeysAreNotReserved", "transactions"), ("rangesAreNotReserved", "transactions"),
        ("readVersionsAreForgotten", "transactions"), ("versionReadsDoNotWait", "transactions"),
        ("expiryIsNoConflict", "versions"), ("cluster.timestampsWithoutLead", "versions"),
        ("boundIsNotRecorded", "versions"), ("boundIsForgotten", "versions"),
        ("futureIsRead", "versions"), ("holdsAreForgotten", "versions"),
        ("cleanupStartsAtOnce", "versions"), ("safePointIsNotRecorded", "versions"),
        ("cleanupPassesSafePoint", "versions"), ("cleanupNeedsSpace", "versions"),
        ("cluster.snapshotLacksTime", "versions"),
        ("regionsIssueTimestamps", "distributed"), ("lateWaitersShareGrant", "distributed"),
        ("latestReadPassesWrite", "distributed"), ("splitsDivideLocks", "distributed"),
        ("childForgetsSafePoint", "distributed"),
        ("shortcut.restartJumpsToReserve", "syncs"), ("shortcut.keyReadPassesLatch", "syncs"),
        ("shortcut.keyReadPassesWideWrite", "syncs"),
        ("shortcut.unsplitReadPassesWrite", "syncs"),
        ("shortcut.comparisonPrecedesLock", "syncs"),
        ("asyncLockExpires", "async"), ("minCommitIsNotFromOracle", "async"),
        ("minCommitIsForgotten", "async"), ("readsSkipLocksInMemory", "async"),
        ("latestReadPassesPrewrite", "async"), ("fallbackIsForgotten", "async"),
        ("checkWritesNoRollback", "async"), ("lostPrewriteIsRollback", "async"),
        ("replacedIntentsAreCommitted", "shortcuts"), ("oldStartDecidesFailure", "shortcuts"),
        ("finishTrustsOldGrant", "shortcuts"), ("secondaryVerdictGoesEarly", "placement"),
        ("locksAreForgotten", "commits"), ("writesPassLocks", "commits"),
        ("readsSkipLocks", "commits"), ("latestReadSkipsIntent", "commits"),
        ("readKeysAreNotLocked", "commits"), ("rangesAreNotLocked", "commits"),
        ("locksNeverExpire", "commits"), ("resolverAsksWrongPart", "commits"),
        ("finishNeedsSpace", "commits"), ("statusWritesNoRollback", "commits"),
        ("commitIgnoresRollback", "commits"), ("verdictIsNotKept", "commits"),
        ("cluster.lostCommitIsRollback", "commits"), ("reverseScansSkipLocks", "commits"),
        ("lockedValuesDoNotExpire", "commits"), ("safePointPassesLocks", "commits"),
        ("conflictsAreIgnored", "isolation"), ("phantomsAreIgnored", "isolation"),
        ("commitPassesSafePoint", "isolation"), ("nameIsNotLocked", "idempotency"),
        ("outcomeIsNotRecorded", "idempotency"), ("questionIsNotRecorded", "idempotency"),
        ("staleRouteIsServed", "regions"), ("readsIgnoreSplit", "regions"),
        ("writesPassSplit", "regions"), ("storeLeavesFirstRegionFirst", "regions"),
        ("raft.snapshotDiscardsSplit", "regions"), ("decidedDeleteExpires", "regions"),
        ("splitIgnoresIntent", "regions"), ("cluster.snapshotClearsOldRange", "regions"),
        ("cluster.unknownRegionIsIgnored", "regions"), ("cluster.levelIsAssumed", "regions"),
        ("asyncPartNamesOnlyItself", "watches"), ("recentWritesBeginEmpty", "watches"),
        ("mergedWatchRepeats", "watches"), ("childTrustsEmptyIndex", "watches"),
        ("cleanupPassesExpiry", "watches"), ("watchIgnoresSafePoint", "watches"),
        ("changesPassGrant", "watches"), ("changesPassLocks", "watches"),
        ("cluster.recoveryKeepsHistory", "watches"),
        ("cluster.survivorsPlanAlone", "placement"),
        ("planner.mergesDuringRepair", "merges"), ("planner.seedCountsAsCopy", "merges"),
        ("planner.removalOvertakesSeed", "merges"), ("planner.seedIsNotFlushed", "merges"),
        ("planner.sourcesOutliveMerge", "merges"), ("newLeaderAwaitsNotice", "async"),
        ("cluster.replicaNeedsIntent", "followers"), ("index.comparedRangeIsNotHeld", "conditions"),
        ("index.matchOutlivesRow", "conditions"), ("writesPassSplit", "conditions"),
        ("cutBackupIsRestored", "backups"), ("restoreClosesNothing", "backups"),
        ("childForgetsRestore", "backups"), ("lateBlockIsLoaded", "backups"),
        ("lostVersionsAreRead", "backups"), ("futureBackupIsRestored", "backups"),
        ("chainIsNotChecked", "backups"), ("archiveJoinsHistories", "backups"),
        ("archivePassesRestore", "backups"),
        ("cluster.replicaReadsOpenVersion", "followers"),
        ("cluster.replicaSkipsLocks", "followers"),
        ("cluster.closingPassesGrant", "followers"),
        ("cluster.replicaHidesNewerCommits", "followers"),
        ("raft.snapshotKeepsMembership", "snapshots"),
        ("cluster.flushReportedTooFar", "snapshots"),
        ("raft.ignoresOutgoingVoters", "membership"), ("raft.sleepsWithMajority", "membership"),
        ("raft.leavesJointEarly", "membership"), ("raft.changesEarly", "membership"),
        ("raft.removedNeverCampaigns", "membership"), ("raft.commitsOldTerms", "partitions"),
    ]

    /// Whether a scenario of the file makes one of these checkers report the bug.
    private func finds(
        _ bug: Bug, in name: String, by checkers: [CheckerName] = CheckerName.allCases
    ) throws -> Bool {
        let text = try String(contentsOf: ClusterScenarioTests.file(name), encoding: .utf8)
        return bug.whileOn {
            Scenario.split(file: text).contains {
                !Scenario.play($0).checkers.isDisjoint(with: checkers)
            }
        }
    }

    @Test(arguments: rare) func aRareBugIsFound(_ name: String, _ file: String) throws {
        let bug = try #require(Bug.all.first { "\($0)" == name })
        #expect(try finds(bug, in: file))
    }

    @Test(arguments: Bug.all.filter(\.isOfQuotas)) func aBugOfQuotasIsFound(_ bug: Bug) throws {
        #expect(try finds(bug, in: "quotas"))
    }

    @Test(arguments: Bug.all.filter(\.isOfTokens)) func aBugOfTokensIsFound(_ bug: Bug) throws {
        #expect(try finds(bug, in: "tokens", by: [.access]))
    }

    @Test(arguments: Bug.all.filter(\.isOfSignIn)) func aBugOfSignInIsFound(_ bug: Bug) throws {
        #expect(try finds(bug, in: "sign-in", by: [.access, .exactlyOnce]))
    }

    @Test func aWrongPromiseOfACancellationIsFound() {
        let text = CancellationTests().scenario({ "write a=\($0)" }, check: "read a", at: 1)
        let played = Bug.node(.timeoutMeansNotDone).whileOn { Scenario.play(text) }
        #expect(!played.checkers.isEmpty)
    }

    /// A sweep that finds nothing proves something only if it can find something.
    @Test(arguments: [HostBug.syncSkipped, .flushTornApart]) func aSweepFinds(_ bug: HostBug) {
        let result = Bug.host(bug).whileOn { CrashSweep.run(seed: 1) }
        #expect(!result.bad.isEmpty)
    }
}
