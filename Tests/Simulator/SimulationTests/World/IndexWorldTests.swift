// Indexes are built, split, used and removed, and every property holds. `make sim` runs many more
// of these worlds.
import Base
import Simulation
import Testing

@Suite struct IndexWorldTests {
    @Test func everyPropertyHoldsWithIndexes() {
        var seen: Set<String> = []
        for seed in UInt64(1)...8 {
            var options = WorldOptions(seed: seed)
            (options.hasIndexes, options.splits) = (true, 3)
            let report = Report.run(options)
            let replay = "martlet-sim --seed \(seed) --indexes --splits 3"
            #expect(report.isGood, "\(report.text(replay: replay))")
            seen.formUnion(report.indexes.keys)
        }
        let wanted = [
            "ready", "ready and unique", "violated", "removed", "splits", "queries by index",
            "duplicates refused", "sections compared", "joint writes",
        ]
        #expect(seen.isSuperset(of: wanted), "\(seen)")
    }
}
