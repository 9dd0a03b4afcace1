// Known bugs, switched on: each is found, and by whom. `make mutants` prints the whole table.
import Foundation
import Simulation
import Testing

@Suite struct MutantTests {
    /// What the simulated host does wrong can be switched on in every build.
    static let hostBugs = KnownBug.ofOneHost

    /// Bugs of the node itself exist only where `MARTLET_MUTATIONS` is defined: not in the release
    /// build, whose node is the one that ships.
    static let nodeBugs = KnownBug.all.filter {
        switch $0 {
        case .node, .shortcut, .index: true
        default: false
        }
    }

    /// Most are found by the first seeds, `flushReportedTooFar` by one in some hundred. The test
    /// ends with the first seed that finds the bug.
    @Test(arguments: hostBugs) func aBugOfTheHostIsFound(bug: KnownBug) throws {
        try expectFound(bug, seeds: bug == .host(.flushReportedTooFar) ? 1...2_000 : 1...120)
    }

    @Test(
        .enabled(
            if: !nodeBugs.isEmpty,
            "this build has no bugs of the node: `make mutants` builds one that has"),
        arguments: nodeBugs)
    func aBugOfTheNodeIsFound(bug: KnownBug) throws {
        try expectFound(bug, seeds: bug.hasSlowWorlds ? 1...20 : 1...500)
    }

    /// Over slow links; see `Resends`.
    @Test func aProbeThatOvertakesIsFound() throws {
        try expectFound(.hostOfCluster(.probesOvertake), seeds: 1...500)
    }

    private func expectFound(_ bug: KnownBug, seeds: ClosedRange<UInt64>) throws {
        var verdict = BugSearch(of: bug)
        for seed in seeds where !verdict.isKilled {
            verdict.add(Trial.run(bug, seed: seed))
        }
        verdict.tryScripts()
        for name in bug.scenarioNames where !verdict.isKilled {
            let file = ClusterScenarioTests.file(name)
            for text in Scenario.split(file: try String(contentsOf: file, encoding: .utf8)) {
                verdict.add(script: name, Scenario.play(text, bug: bug).checkers)
            }
        }
        #expect(verdict.isKilled, "\(verdict.row)")
    }

    /// The scripted worlds that find what random ones rarely meet are good without a bug.
    @Test func theOverloadIsNoViolation() {
        let report = Report.run(Overload.options)
        #expect(report.isGood, "\(report.text(replay: "no seed: see Overload"))")
    }
}
