/// Runs one simulation and summarizes its result.
internal import Base
package import Failpoints

package struct Report: Sendable {
    package var seed: UInt64
    package var shape: String
    package var violations: [Violation]
    package var traceHash: UInt64
    /// The next draw of all streams together.
    package var finalDraws: UInt64
    package var simulated: Duration
    package var events: Int
    package var calls: Int
    package var crashes: Int
    package var failpointHits: [Failpoint: Int]
    package var syncs: Int
    package var clearSteps: Int
    package var acknowledgedWrites: Int
    package var undecided: Int
    package var twoPhaseCommits: Int
    package var asyncCommits: Int
    package var coordinatorStops: Int
    package var watches: WatchCounts
    package var openEnds: [String: Int]
    /// How often indexes were built, used and checked.
    package var indexes: [String: Int]
    /// The complete backups, and the requests that have restored a file.
    package var backups: Int
    package var restores: Int
    /// This count and the next three describe clusters of several nodes.
    package var partitions: Int
    package var leaders: Int
    package var snapshots: Int
    package var changes: [String: Int]
    package var coverage: FaultCoverage
    /// The last events of each node, and of the world.
    package var lastLines: [(title: String, lines: [String])]

    package var isGood: Bool { violations.isEmpty }

    package init(of world: World) {
        seed = world.options.seed
        shape = world.shape.summary
        violations = world.violations
        traceHash = world.trace.hash
        finalDraws = world.finalDraws
        simulated = world.simulatedTime
        events = world.tally.events
        calls = world.history.calls.count
        crashes = world.tally.crashes
        failpointHits = world.tally.failpointHits
        syncs = world.tally.syncs
        clearSteps = world.tally.clearSteps
        acknowledgedWrites =
            world.history.calls.filter { $0.isAcknowledged && $0.mayHaveWritten }.count
        undecided = world.tally.undecided
        twoPhaseCommits = world.versions.twoPhaseCommitCount
        asyncCommits = world.versions.asyncCommitCount
        coordinatorStops = world.coordinatorStops.count
        watches = world.watchers.counts
        openEnds = world.tally.openEnds
        indexes = world.indexes.history.counts.merging(world.sections.counts, uniquingKeysWith: +)
        backups = world.backups.taken.count { $0.archiveCursor == nil }
        restores = world.backups.restores.count { $0.version != nil }
        partitions = world.network.partitionCount
        leaders = world.groups.leaderCount
        snapshots = world.tally.snapshots
        changes = world.tally.changes
        coverage = FaultCoverage(of: world)
        lastLines = []
        guard !violations.isEmpty else { return }
        lastLines = world.nodes.map { node in
            ("node \(node.id)", world.trace.last(40, ofNode: node.id))
        }
        lastLines.append(("clients and world", world.trace.last(20, ofNode: -1)))
    }

    /// The violations, the last events, and the command that replays the run.
    package func text(replay: String) -> String {
        var lines = ["seed \(seed): \(violations.count) violations", "  shape: \(shape)"]
        for violation in violations.prefix(5) { lines.append("  \(violation)") }
        for (title, last) in lastLines {
            lines.append("  last events, \(title):")
            lines += last.map { "  " + $0 }
        }
        lines.append("  again: \(replay)")
        return lines.joined(separator: "\n")
    }

    /// Runs a simulation. A failed one is repeated to collect its trace.
    package static func run(
        _ options: WorldOptions, trace: ((String) -> Void)? = nil
    ) -> Report {
        let report = runOnce(options, trace: trace)
        guard !report.isGood, trace == nil else { return report }
        var kept = options
        kept.traceLines = Trace.linesOfReport
        var told = runOnce(kept)
        if told.traceHash != report.traceHash {
            let seed = options.seed
            told.violations.append(
                Violation(checker: .determinism, message: "two runs of seed \(seed) differ"))
        }
        return told
    }

    /// Adds the result of the world that has restored the backups of this one.
    private func continued(by restored: Report) -> Report {
        var report = self
        report.shape += "; restored in: " + restored.shape
        report.traceHash = Totals.chain(traceHash, restored.traceHash)
        (report.violations, report.lastLines) = (restored.violations, restored.lastLines)
        report.restores = restored.restores
        report.watches.add(restored.watches)
        report.indexes.merge(restored.indexes, uniquingKeysWith: +)
        return report
    }

    /// - Parameter sink: receives each violation immediately, in case the run ends in a trap.
    static func runOnce(
        _ options: WorldOptions, trace: ((String) -> Void)? = nil,
        sink: ((CheckerName) -> Void)? = nil
    ) -> Report {
        let steady = options.isSteady ? SteadyWorld(options) : nil
        let world = steady?.world ?? World(options)
        world.trace.sink = trace
        world.violationSink = sink
        guard let steady else {
            world.run()
            let report = Report(of: world)
            guard report.isGood, case let chain = world.backups.chain, !chain.isEmpty else {
                return report
            }
            return report.continued(by: runOnce(options.restoring(chain), trace: trace, sink: sink))
        }
        steady.run()
        var report = Report(of: world)
        (report.shape, report.calls) = (steady.shape.summary, steady.requestCount)
        return report
    }
}
