/// Decides which world runs next when all kinds take turns, and collects the results.
///
/// The kind that has had the least time goes next, so that slow kinds do not crowd out fast ones.
/// The caller runs the worlds, any number at once, and measures the time.
package struct Campaign {
    package enum Seeds {
        /// The same worlds on every machine.
        case fixed
        /// Consecutive seeds until the time is over, and at least one of each kind.
        case from(UInt64, for: Duration)
    }

    package struct Turn {
        fileprivate let kind: Int
        /// The arguments of `martlet-sim` that run this world.
        package let arguments: String
    }

    private struct Progress {
        var started: UInt64 = 0
        var running = 0
        var bad = 0
        var spent = Duration.zero
    }

    private let kinds: [WorldKind]
    private let seeds: Seeds
    private var progress: [Progress]
    package private(set) var bad: [Turn] = []

    package init(_ kinds: [WorldKind], seeds: Seeds) {
        self.kinds = kinds
        self.seeds = seeds
        progress = kinds.map { _ in Progress() }
    }

    /// Returns nil when no further world is to begin.
    package mutating func next(after elapsed: Duration) -> Turn? {
        let kind = kinds.indices.filter { isWanted($0, after: elapsed) }.min {
            (progress[$0].running, progress[$0].spent) < (progress[$1].running, progress[$1].spent)
        }
        guard let kind else { return nil }
        let first: UInt64 = if case .from(let seed, _) = seeds { seed } else { 1 }
        let seed = first &+ progress[kind].started
        progress[kind].started += 1
        progress[kind].running += 1
        return Turn(kind: kind, arguments: "\(kinds[kind].arguments) \(seed)")
    }

    package mutating func finish(_ turn: Turn, after time: Duration, isGood: Bool) {
        progress[turn.kind].running -= 1
        progress[turn.kind].spent += time
        guard !isGood else { return }
        progress[turn.kind].bad += 1
        bad.append(turn)
    }

    /// A row for each kind, the commands that repeat the bad worlds, and the totals.
    package var summary: [String] {
        let rows = zip(kinds, progress).map { kind, done in
            ["\(done.started)", "\(done.bad)", "\(done.spent.components.seconds)"]
                .map { String(repeating: " ", count: max(1, 8 - $0.count)) + $0 }.joined()
                + "  \(kind.arguments) N"
        }
        let worlds = progress.map(\.started).reduce(0, +)
        return ["  worlds     bad seconds  kind"] + rows
            + bad.map { "again: martlet-sim \($0.arguments)" }
            + ["\(worlds) worlds of \(kinds.count) kinds, \(bad.count) bad"]
    }

    private func isWanted(_ kind: Int, after elapsed: Duration) -> Bool {
        switch seeds {
        case .fixed: progress[kind].started < kinds[kind].fixedSeeds
        case .from(_, let duration): elapsed < duration || progress[kind].started == 0
        }
    }
}
