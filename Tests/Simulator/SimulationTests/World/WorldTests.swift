// Whole nodes in simulated time, under faults: every property holds for each seed, and a seed is a
// replay.
import Base
import Foundation
import ProcessSupport
import Simulation
import Testing

@Suite struct WorldTests {
    @Test(arguments: UInt64(1)...24) func everyPropertyHolds(seed: UInt64) {
        let report = Report.run(WorldOptions(seed: seed, duration: .seconds(2)), trace: nil)
        #expect(
            report.isGood,
            "\(report.text(replay: "martlet-sim --seed \(seed) --seconds 2 --trace"))")
        #expect(report.calls > 0, "a run without requests proves nothing")
    }

    /// Several nodes with one group: leaders change, links are cut, snapshots are sent.
    @Test(arguments: [3, 5]) func everyPropertyHoldsOf(nodes: Int) {
        var (leaders, partitions, snapshots) = (0, 0, 0)
        var changes: [String: Int] = [:]
        // Every change of the node gives a seed another course, so more worlds may be needed.
        for seed in UInt64(7)..<40 {
            let hasAll = ["remove done", "wiped", "yield done"].allSatisfy { changes[$0] != nil }
            if seed > 12, hasAll { break }
            var options = WorldOptions(seed: seed, duration: .seconds(6))
            options.nodes = nodes
            options.splits = 0
            let report = Report.run(options)
            let again = "martlet-sim --seed \(seed) --seconds 6 --nodes \(nodes) --splits 0 --trace"
            #expect(report.isGood, "\(report.text(replay: again))")
            leaders += report.leaders
            partitions += report.partitions
            snapshots += report.snapshots
            changes.merge(report.changes, uniquingKeysWith: +)
        }
        #expect(leaders > 6 && partitions > 0 && snapshots > 0)
        for change in ["add done", "remove done", "wiped"] {
            #expect(changes[change, default: 0] > 0, "\(change) of \(changes)")
        }
        let handedOver = ["transfer done", "yield done"].reduce(0) { $0 + changes[$1, default: 0] }
        #expect(handedOver > 0, "\(changes)")
    }

    @Test(arguments: [1, 2, 3]) func everyPropertyHoldsAcrossSplits(nodes: Int) {
        var splits = 0
        for seed in UInt64(1)...6 {
            var options = WorldOptions(seed: seed, duration: .seconds(4))
            options.nodes = nodes
            options.splits = 4
            let report = Report.run(options)
            let again = "martlet-sim --seed \(seed) --seconds 4 --nodes \(nodes) --splits 4"
            #expect(report.isGood, "\(report.text(replay: again))")
            splits += report.changes["splits", default: 0]
        }
        #expect(splits >= 6)
    }

    /// In this world a new leader reads its locks while the only place for a read is taken.
    @Test func theReadOfLocksNeedsNoRoom() {
        var options = WorldOptions(seed: 48, duration: .seconds(4))
        options.nodes = 3
        let report = Report.run(options)
        #expect(
            report.isGood, "\(report.text(replay: "martlet-sim --seed 48 --seconds 4 --nodes 3"))")
    }

    /// So many clients that their transactions meet.
    @Test(arguments: [1, 3]) func transactionsAreSerializable(nodes: Int) {
        var (commits, stops) = (0, 0)
        for seed in UInt64(100)...105 {
            var options = WorldOptions(seed: seed, duration: .seconds(3))
            options.nodes = nodes
            options.versionedClients = 12
            let report = Report.run(options)
            let again =
                "martlet-sim --seed \(seed) --seconds 3 --nodes \(nodes) --versioned-clients 12"
            #expect(report.isGood, "\(report.text(replay: again))")
            stops += report.coordinatorStops
            commits += report.twoPhaseCommits
        }
        #expect(commits > 30 && stops > 2, "\(commits) commits, \(stops) stops")
    }

    @Test func transactionsAcrossRegionsCommitAsync() {
        var (commits, stops) = (0, 0)
        for seed in UInt64(100)...107 {
            var options = WorldOptions(seed: seed, duration: .seconds(3))
            (options.nodes, options.versionedClients) = (3, 6)
            (options.splits, options.versionedSplits) = (5, 5)
            let report = Report.run(options)
            let again =
                "martlet-sim --seed \(seed) --seconds 3 --nodes 3 --versioned-clients 6 "
                + "--splits 5 --versioned-splits 5"
            #expect(report.isGood, "\(report.text(replay: again))")
            stops += report.coordinatorStops
            commits += report.asyncCommits
        }
        #expect(commits > 5 && stops > 0, "\(commits) commits, \(stops) stops")
    }

    @Test(arguments: [1, 3]) func oneSeedHasOneTrace(nodes: Int) {
        var options = WorldOptions(seed: 7, duration: .seconds(1))
        options.nodes = nodes
        let first = Report.run(options, trace: nil)
        let second = Report.run(options, trace: nil)
        #expect(first.traceHash == second.traceHash)
        #expect(first.finalDraws == second.finalDraws)
        options.seed = 8
        let other = Report.run(options, trace: nil)
        #expect(other.traceHash != first.traceHash)
    }

    /// Hash seeds differ from process to process, so an order that comes from a `Dictionary` shows
    /// here.
    @Test(arguments: ["1", "3"]) func twoProcessesHaveOneTrace(nodes: String) throws {
        let found = Program.builtFolder.appending(path: "martlet-sim")
        try #require(
            FileManager.default.isExecutableFile(atPath: found.path),
            "martlet-sim is built beside the tests")
        let traces = try (0..<2).map { _ in
            var program = Program("--seed", "7", "--seconds", "1", "--nodes", nodes)
            program.executable = found
            let text = try program.run(within: .seconds(120)).text
            return text.split(separator: "\n").filter {
                $0.hasPrefix("trace hash: ") || $0.hasPrefix("final draws: ")
            }
        }
        #expect(traces[0].count == 2)
        #expect(traces[0] == traces[1])
    }
}
