/// Accompanies a walk over entries: it reports long runs of replaced ones to the engine, and lets
/// the walk skip those that are known (`DeletedRuns`).
///
/// An entry that a read has found replaced stays so for all later versions. Any other entry ends a
/// run, also one that the walk does not want, because another query may.
///
/// Backwards, a row is judged only when the walk has passed its entries. So a run then grows only
/// by `skip`, and ends where the last call has left it.
internal import Base
internal import Storage

struct ReplacedEntries {
    private let runs: RunsOfView?
    private let version: Timestamp
    private let isReverse: Bool
    /// The run that the walk is passing, and its cost in records. Forwards its end is still open.
    private var run: (found: DeletedRun, cost: Int, hasKnownPart: Bool)?

    init(in view: any EngineView, at version: Timestamp, isReverse: Bool = false) {
        (runs, self.version, self.isReverse) = (view.deletedRuns, version, isReverse)
    }

    /// The cost of the present run, without the parts that were known.
    var cost: Int { run?.cost ?? 0 }
    /// Whether the present run is worth remembering, or is remembered in part.
    var isLong: Bool { cost >= Limits.recordsPerDeletedRun || run?.hasKnownPart == true }

    /// Begins a run at this key unless there is one, and returns the far border of a known run from
    /// there.
    mutating func skip(from border: Key) -> Key? {
        guard let runs else { return nil }
        var present = run ?? (DeletedRun(start: border, end: border, version: 0), 0, false)
        let (version, isReverse) = (version.rawValue, isReverse)
        let known = runs.shared.use {
            $0.run(from: border, reverse: isReverse, at: version, in: runs.state)
        }
        present.found.version = max(present.found.version, known?.version ?? 0)
        if isReverse { present.found.start = known?.start ?? border }
        if known != nil { present.hasKnownPart = true }
        run = present
        return isReverse ? known?.start : known?.end
    }

    /// Adds replaced entries to the run, if there is one.
    mutating func pass(cost: Int) {
        run?.cost += cost
        run?.found.version = version.rawValue
    }

    /// - Parameters:
    ///   - border: the end of a forward run.
    ///   - savesSeek: whether even an empty run is worth keeping.
    // Hot path: every entry that a query passes, as far as the first condition.
    @inline(__always)
    mutating func end(at border: @autoclosure () -> Key, savesSeek: Bool = false) {
        guard let (found, cost, _) = run.take(), cost > 0 || savesSeek, let runs else { return }
        let ended = DeletedRun(
            start: found.start, end: isReverse ? found.end : border(), version: found.version)
        runs.shared.use {
            // Each decision that takes a job finds the entry of the one before.
            let isUseful = savesSeek || found.version == Timestamp.newest.rawValue
            let isWorthRoom = isUseful || $0.overlaps(ended)
            guard cost >= $0.recordsPerRun || isWorthRoom && $0.hasSpareRoom else { return }
            $0.report(ended, in: runs.state)
        }
    }
}
