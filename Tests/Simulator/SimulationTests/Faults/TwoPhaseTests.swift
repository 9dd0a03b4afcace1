// Two-phase commit in whole clusters, with a coordinator that stops at each of its steps.
import Foundation
import Simulation
import Testing

@Suite struct TwoPhaseTests {
    /// The steps of a named transaction with two keys: two timestamps, and two steps for each of
    /// its three parts. The delays let the crash come before, during and after the step.
    @Test(arguments: [(1, 1), (3, 1), (3, 2)])
    func keysAreReadableSoonAfterACrashAtAnyStep(nodes: Int, coordinator: Int) {
        var outcomes: Set<Bool> = []
        for step in 1...8 {
            for delay in ["0", "700us", "2"] {
                let played = Scenario.play(
                    """
                    set part-keys 1
                    set election 900
                    cluster \(nodes)
                    lead 1
                    txn a+1, b+1 as K at \(coordinator)
                    await step \(step)
                    run \(delay)
                    crash \(coordinator)
                    start \(nodes)
                    run 4500
                    locks
                    txn get a, get b at \(nodes)
                    run 500
                    # Five seconds have passed.
                    txn a+1, b+1 as K at \(nodes)
                    await answers
                    txn scan .. at \(nodes)
                    await answers
                    """)
                let text = played.text
                let isCommitted = text.contains("get b: 1, 1\n# Five")
                outcomes.insert(isCommitted)
                #expect(isCommitted || text.contains("get b: nothing, nothing\n# Five"), "\(text)")
                #expect(text.contains("(replayed)") == isCommitted, "\(text)")
                #expect(text.contains("locks: 0") && text.hasSuffix("a=1 b=1"), "\(text)")
                #expect(played.checkers.isEmpty && !text.contains("no step"), "\(text)")
            }
        }
        #expect(outcomes == [true, false])
    }

    /// Each node leads the region of one part, and node 3 coordinates.
    @Test(arguments: ["crash 3", "pause 3", "partition 1 2 | 3", "crash 1", "crash 2"])
    func anAsyncCommitIsAtomicAfterAFaultAtAnyStep(_ fault: String) {
        let splits = ["m", "x"].map { "split kv:\($0)\nawait splits\nawait regions\n" }.joined()
        var outcomes: Set<Bool> = []
        // The first step asks for the spare timestamps of the gateway.
        for step in ["grant 256", "prewrite 2", "commit 0"] {
            for delay in ["0", "700us", "2"] {
                let played = Scenario.play(
                    """
                    cluster 3
                    lead 1
                    run 50
                    \(splits)lead 2 of kv:a
                    lead 3 of kv:n
                    run 50
                    txn a+1, n+1, z+1 at 3
                    await step \(step)
                    run \(delay)
                    \(fault)
                    run 5000
                    locks
                    heal
                    resume 3
                    start \(fault.suffix(1))
                    await answers
                    run 1000
                    txn scan .. at 3
                    await answers
                    """)
                let text = played.text
                let isCommitted = text.hasSuffix("a=1 n=1 z=1")
                outcomes.insert(isCommitted)
                #expect(isCommitted || text.hasSuffix("no entries"), "\(text)")
                #expect(isCommitted || !text.contains("z+1: 1, 1, 1"), "\(text)")
                #expect(text.contains("locks: 0"), "\(text)")
                #expect(played.checkers.isEmpty && !text.contains("no step"), "\(text)")
            }
        }
        #expect(outcomes.contains(true) && (fault != "crash 3" || outcomes.contains(false)))
    }

    /// The keys of the scenarios are in three regions with different leaders.
    @Test(arguments: ["transactions", "isolation", "idempotency"])
    func scenariosAlsoHoldAcrossRegions(_ name: String) throws {
        let file = ClusterScenarioTests.file(name)
        let splits = ["b", "y"].map { "split kv:\($0)\nawait splits\nawait regions\n" }.joined()
        let setup = "lead 1\nrun 50\n" + splits + "lead 3 of kv:a\nlead 2 of kv:x\n"
        for scenario in Scenario.split(file: try String(contentsOf: file, encoding: .utf8)) {
            let played = Scenario.play(scenario.replacingOccurrences(of: "lead 1\n", with: setup))
            #expect(played.text.contains("split at y: done"), "\(played.text)")
            #expect(played.checkers.isEmpty, "\(played.text)")
        }
    }

    @Test(arguments: ["transactions", "isolation", "versions", "idempotency"])
    func scenariosAlsoHoldInTwoPhases(_ name: String) throws {
        let file = ClusterScenarioTests.file(name)
        for scenario in Scenario.split(file: try String(contentsOf: file, encoding: .utf8)) {
            let played = Scenario.play("set part-keys 1\n" + scenario)
            #expect(played.checkers.isEmpty, "\(played.text)")
        }
    }
}
