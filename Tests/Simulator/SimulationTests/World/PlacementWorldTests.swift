// Clusters whose regions are on a subset of the stores: replicas move under load, and every
// property holds. `make sim` runs hundreds of these worlds.
import Base
import Simulation
import Testing

@Suite struct PlacementWorldTests {
    @Test(arguments: [false, true]) func everyPropertyHoldsWhileReplicasMove(isCalm: Bool) {
        var changes: [String: Int] = [:]
        for (stores, seed) in [(4, UInt64(18)), (4, 30), (5, 7), (6, 14), (6, 37)] {
            var options = WorldOptions(seed: seed, duration: .seconds(3))
            (options.nodes, options.hasPlacement) = (stores, true)
            options.isCalm = isCalm ? true : nil
            let report = Report.run(options)
            let again = "martlet-sim --seed \(seed) --seconds 3 --stores \(stores)"
            #expect(report.isGood, "\(report.text(replay: again + (isCalm ? " --calm" : "")))")
            changes.merge(report.changes, uniquingKeysWith: +)
        }
        for change in ["joined", "promoted", "destroyed", "moved by hand"] {
            #expect(changes[change, default: 0] > 0, "\(change) of \(changes)")
        }
    }

    /// In this world a read insists on a follower, and all of them lack its version.
    @Test func followersThatLagAreNotCalledMissing() {
        var options = WorldOptions(seed: 1_798_331_402_003, duration: .seconds(3))
        (options.nodes, options.hasPlacement, options.readsReplicas) = (5, true, true)
        (options.splits, options.versionedSplits) = (4, 4)
        let report = Report.run(options)
        let again = "martlet-sim --seed \(options.seed) --seconds 3 --stores 5 --replica-reads"
        #expect(report.isGood, "\(report.text(replay: again + " --splits 4 --versioned-splits 4"))")
    }

    /// In this world the leader changes just after it has recorded its own removal.
    @Test func aWorldDoesNotRestBeforeARecordedRemoval() {
        var options = WorldOptions(seed: 1_798_710_002_019, duration: .seconds(4))
        (options.nodes, options.watchers) = (3, 3)
        (options.readsReplicas, options.isDistant) = (true, true)
        (options.splits, options.versionedSplits) = (4, 4)
        let report = Report.run(options)
        let again =
            "martlet-sim --seed \(options.seed) --seconds 4 --nodes 3 --watchers 3 "
            + "--replica-reads --distant --splits 4 --versioned-splits 4"
        #expect(report.isGood, "\(report.text(replay: again))")
    }

    @Test func everyStepOfADestructionMayBeTheLast() {
        let result = CrashSweep.runDestruction(seed: 1)
        for report in result.bad {
            Issue.record("\(report.text(replay: "martlet-sim sweep --moves"))")
        }
        #expect(result.clearSteps >= 15 && result.worlds == 1 + 2 * result.clearSteps)
    }
}
