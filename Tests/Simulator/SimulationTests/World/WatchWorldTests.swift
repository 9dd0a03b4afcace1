// Worlds with watches: each equals the committed history of its range, and catches up in the end.
import Simulation
import Testing

@Suite struct WatchWorldTests {
    @Test(arguments: [1, 3, 4]) func watchesSurviveFaultsSplitsAndMoves(nodes: Int) {
        var counts = WatchCounts()
        var splits = 0
        let hasPlacement = nodes > 3
        for seed in UInt64(1)...(hasPlacement ? 2 : nodes == 1 ? 4 : 8) {
            var options = WorldOptions(seed: seed, duration: .seconds(3))
            (options.nodes, options.hasPlacement, options.watchers) = (nodes, hasPlacement, 4)
            (options.splits, options.versionedSplits) = (4, 4)
            let report = Report.run(options)
            let again =
                "martlet-sim --seed \(seed) --seconds 3 --\(hasPlacement ? "stores" : "nodes") "
                + "\(nodes) --watchers 4 --splits 4 --versioned-splits 4"
            #expect(report.isGood, "\(report.text(replay: again))")
            counts.add(report.watches)
            splits += report.changes["splits", default: 0]
        }
        #expect(counts.commits > 30 && counts.calls > 20 && splits > 3, "\(counts), \(splits)")
    }

    /// In this world a deposed leader gets a commit at a version that its successor has issued.
    @Test func aDeposedLeaderCallsNoVersionUnknown() {
        var options = WorldOptions(seed: 46, duration: .seconds(4))
        (options.nodes, options.watchers) = (3, 4)
        let report = Report.run(options)
        let again = "martlet-sim --seed 46 --seconds 4 --nodes 3 --watchers 4"
        #expect(report.isGood, "\(report.text(replay: again))")
    }

    @Test func oneSeedHasOneTrace() {
        var options = WorldOptions(seed: 7, duration: .seconds(1))
        (options.nodes, options.watchers) = (3, 6)
        #expect(Report.run(options).traceHash == Report.run(options).traceHash)
    }
}
