/// The totals of many simulations, which `martlet-sim` prints at the end.
internal import Base

package struct Totals: Sendable {
    package private(set) var worlds = 0
    package private(set) var bad = 0
    private var simulated = Duration.zero
    private var events = 0
    private var calls = 0
    private var crashes = 0
    private var undecided = 0
    private var twoPhaseCommits = 0
    private var asyncCommits = 0
    private var coordinatorStops = 0
    private var watches = WatchCounts()
    private var openEnds: [String: Int] = [:]
    private var indexes: [String: Int] = [:]
    private var backups = 0
    private var restores = 0
    private var partitions = 0
    private var leaders = 0
    private var snapshots = 0
    private var changes: [String: Int] = [:]
    package private(set) var coverage = FaultCoverage()
    /// The trace hash of a single run, or the chained hashes of several.
    private var traceHash: UInt64 = 0
    private var finalDraws: UInt64 = 0

    package init() {}

    package mutating func add(_ report: Report) {
        worlds += 1
        if !report.isGood { bad += 1 }
        simulated += report.simulated
        events += report.events
        calls += report.calls
        crashes += report.crashes
        undecided += report.undecided
        twoPhaseCommits += report.twoPhaseCommits
        asyncCommits += report.asyncCommits
        coordinatorStops += report.coordinatorStops
        watches.add(report.watches)
        openEnds.merge(report.openEnds, uniquingKeysWith: +)
        indexes.merge(report.indexes, uniquingKeysWith: +)
        backups += report.backups
        restores += report.restores
        partitions += report.partitions
        leaders += report.leaders
        snapshots += report.snapshots
        changes.merge(report.changes, uniquingKeysWith: +)
        coverage.add(report.coverage)
        traceHash = Totals.chain(worlds == 1 ? nil : traceHash, report.traceHash)
        finalDraws ^= report.finalDraws
    }

    /// Adds one run to a chained hash.
    static func chain(_ before: UInt64?, _ next: UInt64) -> UInt64 {
        guard let before else { return next }
        var hash = TraceHash(before)
        hash.mix(next)
        return hash.value
    }

    private func listed(_ counts: [String: Int]) -> String {
        counts.sorted { $0.key < $1.key }.map { "\($0.value) \($0.key)" }.joined(separator: ", ")
    }

    /// A line each for watches, backups, open transactions and indexes, if the worlds have them.
    private var services: String {
        (watches.calls > 0 ? "\n" + watches.shown : "")
            + (backups > 0 ? "\n\(backups) backups, \(restores) files restored" : "")
            + (openEnds.isEmpty ? "" : "\nopen transactions: \(listed(openEnds))")
            + (indexes.isEmpty ? "" : "\nindexes: \(listed(indexes))")
    }

    /// The trace hash is alone on the last line, so that two processes can be compared.
    /// - Parameter time: processor time, which does not depend on other programs.
    package func lines(after time: Duration) -> [String] {
        [
            "\(worlds) worlds, \(bad) bad, \(calls) calls, \(crashes) crashes, \(events) events, "
                + "\(undecided) undecided",
            "\(leaders) leaders, \(partitions) partitions, \(snapshots) snapshots, members: "
                + (changes.isEmpty ? "no changes" : listed(changes)),
            "\(twoPhaseCommits) two-phase commits, \(asyncCommits) of them async, "
                + "\(coordinatorStops) coordinators stopped" + services,
            "\(simulated) simulated in \(time) of one core: "
                + "\(Int(simulated / time)) times real time",
            "final draws: \(finalDraws.hex)",
            "trace hash: \(traceHash.hex)",
        ]
    }
}
