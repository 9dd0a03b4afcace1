// Regions merge and split again under load, and every property holds. `make sim` runs many more of
// these worlds.
import Base
import Simulation
import Testing

@Suite struct MergeWorldTests {
    @Test func everyPropertyHoldsWhileRegionsMerge() {
        var changes: [String: Int] = [:]
        for seed in [UInt64(7), 17, 18] {
            var options = WorldOptions(seed: seed, duration: .seconds(4))
            (options.nodes, options.hasPlacement, options.hasMerges) = (4, true, true)
            let report = Report.run(options)
            let again = "martlet-sim --seed \(seed) --seconds 4 --stores 4 --merges"
            #expect(report.isGood, "\(report.text(replay: again))")
            changes.merge(report.changes, uniquingKeysWith: +)
        }
        for change in ["frozen", "merged"] {
            #expect(changes[change, default: 0] > 0, "\(change) of \(changes)")
        }
    }
}
