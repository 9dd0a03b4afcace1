// Open transactions end in every way, and every property holds. `make sim` runs many more of these
// worlds.
import Base
import Simulation
import Testing

@Suite struct OpenWorldTests {
    @Test func everyPropertyHoldsWithOpenTransactions() {
        var ends: Set<String> = []
        for seed in UInt64(1)...8 {
            var options = WorldOptions(seed: seed)
            options.openClients = 5
            let report = Report.run(options)
            #expect(report.isGood, "\(report.text(replay: "martlet-sim --seed \(seed) --open 5"))")
            ends.formUnion(report.openEnds.keys)
        }
        let wanted = ["committed", "not_committed", "txn_conflict", "txn_deadlock", "txn_expired"]
        #expect(ends.isSuperset(of: wanted), "\(ends)")
    }
}
