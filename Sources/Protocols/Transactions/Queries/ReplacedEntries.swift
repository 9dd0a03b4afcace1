/// Accompanies a forward walk over entries: it reports long runs of replaced ones to the engine,
/// and lets the walk skip those that are known (`DeletedRuns`).
///
/// An entry that a read has found replaced stays so for all later versions. Any other entry ends a
/// run, also one that the walk does not want, because another query may.
internal import Base
internal import Storage

struct ReplacedEntries {
    private let runs: RunsOfView?
    private let version: Timestamp
    /// The run that the walk is passing, and its cost in records. Its end is still open.
    private var run: (found: DeletedRun, cost: Int)?

    /// - Parameter view: nil for a walk that neither skips nor reports.
    init(in view: (any EngineView)?, at version: Timestamp) {
        (runs, self.version) = (view?.deletedRuns, version)
    }

    /// Begins a run at this key unless there is one, and returns the end of a known run from there.
    mutating func skip(from border: Key) -> Key? {
        guard let runs else { return nil }
        var present = run ?? (DeletedRun(start: border, end: border, version: 0), 0)
        let version = version.rawValue
        let known = runs.shared.use {
            $0.run(from: border, reverse: false, at: version, in: runs.state)
        }
        present.found.version = max(present.found.version, known?.version ?? 0)
        run = present
        return known?.end
    }

    /// Adds replaced entries to the run, if there is one.
    mutating func pass(cost: Int) {
        run?.cost += cost
        run?.found.version = version.rawValue
    }

    /// - Parameter savesSeek: whether even an empty run is worth keeping.
    // Hot path: every entry that a query passes, as far as the first condition.
    @inline(__always)
    mutating func end(at border: @autoclosure () -> Key, savesSeek: Bool = false) {
        guard let (found, cost) = run.take(), cost > 0 || savesSeek, let runs else { return }
        let ended = DeletedRun(start: found.start, end: border(), version: found.version)
        runs.shared.use {
            // Each decision that takes a job finds the entry of the one before.
            let isUseful = savesSeek || found.version == Timestamp.newest.rawValue
            guard cost >= $0.recordsPerRun || isUseful && $0.hasSpareRoom else { return }
            $0.report(ended, in: runs.state)
        }
    }
}
