// Scenarios of whole clusters: commands, each followed by the observable results.
//
// Lines at the margin are commands and remarks; an empty line begins a scenario with a cluster of
// its own (`Simulation.Scenario` has the syntax). No scenario violates a property.
// `REWRITE_SCENARIOS=1 make test-pure CASE=ClusterScenarioTests` rewrites the results for review.
import Foundation
import Simulation
import Testing

@Suite struct ClusterScenarioTests {
    private static let folder = URL(filePath: #filePath).deletingLastPathComponent()
        .appending(path: "Scenarios")

    static func file(_ name: String) -> URL { folder.appending(path: Scenario.path(of: name)) }

    @Test func everyFileIsPlayed() throws {
        let found = try FileManager.default.subpathsOfDirectory(atPath: Self.folder.path)
        let listed = Scenario.names.map { Scenario.path(of: $0) }
        #expect(found.filter { $0.hasSuffix(".txt") }.sorted() == listed.sorted())
    }

    @Test(arguments: Scenario.names) func scenario(_ name: String) throws {
        let file = Self.file(name)
        let written = try String(contentsOf: file, encoding: .utf8)
        let scenarios = Scenario.split(file: written)
        let played = scenarios.map { Scenario.play($0) }
        let text = played.map(\.text).joined(separator: "\n\n") + "\n"
        if ProcessInfo.processInfo.environment["REWRITE_SCENARIOS"] != nil {
            try text.write(to: file, atomically: true, encoding: .utf8)
        }
        for (expected, actual) in zip(scenarios, played) { #expect(expected == actual.text + "\n") }
        #expect(text == written)
        #expect(played.filter { !$0.checkers.isEmpty }.isEmpty)
        #expect(!text.contains("no such command"))
    }

    /// As in `make sim`, which plays thousands.
    @Test func generatedScenariosViolateNothing() {
        for seed in UInt64(1)...40 {
            let played = Scenario.play(GeneratedScenario.text(seed: seed))
            #expect(played.checkers.isEmpty, "\(played.text)")
            #expect(!played.text.contains("no such command"), "\(played.text)")
        }
    }

    @Test func generatedSplitsViolateNothing() {
        for seed in UInt64(1)...10 {
            let played = Scenario.play(GeneratedSplits.text(seed: seed))
            #expect(played.checkers.isEmpty, "\(played.text)")
            #expect(!played.text.contains("no such command"), "\(played.text)")
        }
    }

    /// Scenarios detect the known bugs that random simulations rarely trigger.
    #if MARTLET_MUTATIONS
        @Test(arguments: [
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
        ])
        func aBugIsFound(_ name: String, _ fileName: String) throws {
            let bug = try #require(KnownBug.all.first { "\($0)" == name })
            let file = Self.file(fileName)
            let scenarios = Scenario.split(file: try String(contentsOf: file, encoding: .utf8))
            #expect(scenarios.contains { !Scenario.play($0, bug: bug).checkers.isEmpty })
        }
    #endif
}
