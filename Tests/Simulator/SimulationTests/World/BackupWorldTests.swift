// Worlds whose clients take backups under faults, each followed by one that restores them.
import Simulation
import Testing

@Suite struct BackupWorldTests {
    @Test(arguments: [1, 3]) func aRestoredClusterEqualsItsSource(nodes: Int) {
        var (backups, restores) = (0, 0)
        for seed in UInt64(1)...5 {
            var options = WorldOptions(seed: seed, duration: .seconds(2))
            (options.nodes, options.takesBackups) = (nodes, true)
            (options.splits, options.versionedSplits) = (4, 4)
            let report = Report.run(options)
            let again =
                "martlet-sim --seed \(seed) --nodes \(nodes) --backups --splits 4 "
                + "--versioned-splits 4"
            #expect(report.isGood, "\(report.text(replay: again))")
            backups += report.backups
            restores += report.restores
        }
        #expect(backups > 10 && restores > 3, "\(backups) backups, \(restores) restores")
    }
}
