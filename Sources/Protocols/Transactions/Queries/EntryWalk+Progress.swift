/// Where a walk stands among the entries, and where it is heading.
internal import Base

extension EntryWalk {
    /// The state of one call of `pass`.
    struct Progress {
        var wanted: WantedEntries
        var rest: KeyRange
        var replaced: ReplacedEntries
        /// Whether it has met replaced entries, so that a known run is likely to follow.
        var expectsRuns = false
        var ending: Ending?
        /// The last wanted entry, the number of earlier entries with the same cells and row, and
        /// whether that row has had its candidate.
        var last = Bytes()
        var adjacentCount = 0
        var isDecided = false
        /// Backwards the newest entry of a row comes last, so its candidate waits for the next row.
        var pending: Candidate?
        /// Backwards: the cells and the row whose entries are too many to step over.
        var crowded: Key?
        /// Where the next wanted entry may stand, and the entries that may still be stepped over
        /// before a seek.
        var goal: Key?
        var stepsLeft = 0

        /// Takes one step towards the goal, and forgets it if this entry is there.
        mutating func hasReachedGoal(_ key: UnsafeRawBufferPointer) -> Bool {
            let isBelow = goal?.bytes.withUnsafeBytes { compareBytes(key, $0) < 0 }
            stepsLeft -= 1
            if isBelow == wanted.isReverse { goal = nil }
            return goal == nil
        }

        /// Heads for the far border of a known run, if there is one.
        mutating func skipsRun(from border: Key) -> Bool {
            guard let far = replaced.skip(from: border) else { return false }
            (goal, stepsLeft, expectsRuns) = (far, EntryWalk.stepsBeforeSeek, true)
            return true
        }
    }
}
