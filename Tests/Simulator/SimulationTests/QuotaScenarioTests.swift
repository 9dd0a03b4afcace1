// Quotas under random faults, and the scenarios that find their known bugs.
import Foundation
import Simulation
import Testing

@Suite struct QuotaScenarioTests {
    @Test(arguments: UInt64(1)...5) func aGeneratedScenarioViolatesNothing(_ seed: UInt64) {
        let played = Scenario.play(GeneratedQuotas.text(seed: seed))
        #expect(played.checkers.isEmpty, "\(played.text)")
        #expect(!played.text.contains("no such command"), "\(played.text)")
    }

    @Test(arguments: KnownBug.all.filter(\.isOfQuotas)) func aScenarioFinds(_ bug: KnownBug) throws
    {
        let file = ClusterScenarioTests.file("quotas")
        let scenarios = Scenario.split(file: try String(contentsOf: file, encoding: .utf8))
        #expect(scenarios.contains { !Scenario.play($0, bug: bug).checkers.isEmpty })
    }
}
