// Known bugs, switched on one by one: a random run or a scenario detects each.
#if MARTLET_MUTATIONS
    import Foundation
    import Raft
    import Testing

    @Suite struct MutationTests {
        /// Found by the checks of random runs, in the first few dozen seeds.
        static let foundByRandomRuns: [RaftMutation] = [
            .acknowledgesEarly, .countsItselfEarly, .readsBeforeCommitting, .leaksUncommittedBytes,
            .neverProbes, .claimsUnconfirmedViews, .datesViewsByArrival,
        ]

        /// Bugs that need a rare order of events, each with the scenario whose output it changes.
        static let foundByStories: [(RaftMutation, String)] = [
            (.commitsOldTerms, "figure-8"), (.asksForVotesEarly, "elections"),
            (.forgetsPromises, "elections"), (.ignoresOutgoingVoters, "membership"),
            (.changesEarly, "membership"), (.removedNeverCampaigns, "bugs"),
            (.confirmsByEarlierRound, "reads"), (.keepsLeaseInTransfer, "transfer"),
            (.overstaysLease, "reads"), (.promisesEndWithTerm, "reads"),
            (.leadsAloneTooEarly, "reads"), (.sleepsWithMajority, "sleep"),
        ]

        /// Found in whole clusters, by `make mutants`.
        static let foundBySimulation: [RaftMutation] = [
            .anyReplyGrants, .anyoneCampaigns, .votesForOlderLogs,
            .commitsOnMinority, .commitsUnseen, .mixesUpWrites,
            .acceptsWithoutMatch, .truncatesWhatMatches, .leavesBlankOut,
            .installsOldSnapshots, .leavesJointEarly, .snapshotKeepsMembership,
            .learnersGetNothing, .learnersDenyVotes, .leavesOldTermsUnanswered,
            .ignoresTermOfRefusals, .readsOutliveLeadership, .readsDuringSnapshot,
            .keepsOldRecords, .snapshotDiscardsSplit,
        ]

        @Test(arguments: foundByRandomRuns) func randomRunsFind(_ mutation: RaftMutation) {
            for seed in 1...60 as ClosedRange<UInt64> {
                var run = RandomRun(seed: seed, mutations: RaftMutations(mutation))
                run.play(turns: 200)
                if !run.cluster.checks.violations.isEmpty || run.failure != nil { return }
            }
            Issue.record("\(mutation) lives through all seeds")
        }

        @Test(arguments: foundByStories) func aStoryFinds(
            _ mutation: RaftMutation, _ name: String
        ) throws {
            let file = RaftScenarioTests.folder.appending(path: name + ".txt")
            let chapters = try String(contentsOf: file, encoding: .utf8)
                .trimmingCharacters(in: .newlines).components(separatedBy: "\n\n")
            #expect(chapters.contains { Script.play($0, RaftMutations(mutation)) != $0 })
        }

        @Test func everyMutationIsLookedFor() {
            let looked =
                Self.foundByRandomRuns + Self.foundByStories.map(\.0) + Self.foundBySimulation
            #expect(Set(looked) == Set(RaftMutation.allCases))
        }
    }
#endif
