// Steady worlds: under each load the requests end in time, the cleanup advances, and all sizes stay
// within their bounds.
import Base
import Simulation
import Testing

@Suite struct SteadyWorldTests {
    private func run(seed: UInt64, nodes: Int, _ load: SteadyLoad?) -> Report {
        var options = WorldOptions(seed: seed)
        (options.isSteady, options.nodes, options.load) = (true, nodes, load)
        let report = Report.run(options)
        let only = load.map { " --load \($0)" } ?? ""
        let again = "martlet-sim --steady --seed \(seed) --nodes \(nodes)\(only) --trace"
        #expect(report.isGood, "\(report.text(replay: again))")
        #expect(report.calls > 0, "a run without requests proves nothing")
        return report
    }

    @Test(arguments: SteadyLoad.allCases, [1, 3]) func everyLoadMakesProgress(
        load: SteadyLoad, nodes: Int
    ) {
        let reports = [UInt64(2), 6].map { run(seed: $0, nodes: nodes, load) }
        #expect(reports.contains { $0.simulated > .seconds(3 * 86_400) }, "no world ran for days")
    }

    /// Region 1 can get ahead of the others here, while an undo names the time of a version.
    @Test func threeLoadsMakeProgressAfterAClockWasAhead() {
        let report = run(seed: 10, nodes: 3, nil)
        #expect(report.shape.contains("skewedRestart") && report.shape.contains("anyRequests"))
    }

    @Test func oneSeedHasOneTrace() {
        let hashes = [UInt64(6), 6, 1].map { run(seed: $0, nodes: 1, .anyRequests).traceHash }
        #expect(hashes[0] == hashes[1] && hashes[0] != hashes[2])
    }
}
