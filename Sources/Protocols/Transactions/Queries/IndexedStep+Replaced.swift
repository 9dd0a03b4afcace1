/// Searches the entries of a step's routes for runs of replaced ones, which later steps skip.
///
/// A walk that reads the row of each entry reports such runs by itself. But it pays a look for each
/// entry, and a walk that only collects candidates never learns their fate. This search asks the
/// rows that the step has read anyway (`SeenVersions`), so an entry costs a sixteenth of a look.
/// It spends only credit, and ends soon where it finds no run.
internal import Base
internal import QueryEngine
internal import Storage

extension IndexedStep {
    /// Runs before the routes are tried, if they have already failed in the short read or in the
    /// previous step. The search then has the whole credit, which they would waste again.
    mutating func searchAhead() throws(Interruption) {
        guard reader.tier == .disk, query.namedIndex == nil,
            let first = routes.first
        else { return }
        var looks = query.isResumed ? walk.scan.spentLooks : 0
        if !query.stopsAtLimit, range.start > requestedRows(of: first.choices[0]).start {
            looks += reader.limits.versionsPerQueryStep / Limits.costPerSeek
        }
        guard looks > 0 else { return }
        try search(routes.filter { !$0.hasKeyOrder }, after: looks, isAhead: true)
    }

    /// Runs when the routes are done, if they have proposed many candidates in vain.
    /// - Parameter foundCount: the rows that they have given.
    mutating func searchBehind(foundCount: Int = 0) throws(Interruption) {
        guard walk.candidateCount - foundCount >= Limits.candidatesBeforeSearch else { return }
        // The read that continues a paused step searches the other routes first.
        let isPausing = reader.limits.isShortRead && !walk.scan.hasEnded
        let chosen = routes.filter { $0.hasKeyOrder || !isPausing }
        try search(chosen, after: walk.scan.spentLooks, isAhead: false)
    }

    /// Entries with fixed cells have the order of their rows, so their runs need no search: they
    /// lie between the candidates that the scan has not found replaced.
    /// - Parameter later: the first entry that is newer than the query, in the scan's direction.
    func reportRuns(
        among candidates: [Candidate], of keys: KeyRange, in choice: IndexChoice, before later: Key?
    ) {
        var judged = KeyRange.all
        if let later {
            let row = KeyRange(prefix: Key(Bytes(later.bytes.dropLast(VersionGroup.orderCount))))
            judged = judged.rest(after: row, reverse: !walk.scan.isReverse)
        }
        var (rows, count) = (keys, 0)
        func report(before end: Key?) {
            guard count > 0 else { return }
            let entries = choice.entries(of: rows.intersection(KeyRange(end: end))).span
            walk.report(replaced: entries.intersection(judged), count: count)
        }
        for candidate in Candidate.ascending(candidates, within: keys) {
            if walk.scan.seen?.isReplaced(candidate) == true {
                count += 1
            } else {
                report(before: candidate.row)
                (rows.start, count) = (candidate.row.successor, 0)
            }
        }
        report(before: nil)
    }

    /// - Parameter looks: the work so far, of which the search may add a small part in vain.
    private mutating func search(
        _ routes: [IndexRoute], after looks: Int, isAhead: Bool
    ) throws(Interruption) {
        let useful = routes.filter { !$0.isDoubtful }
        let count = useful.reduce(0) { $0 + $1.choices.count }
        guard count > 0, case let patience = looks / Limits.looksPerVainLook / count, patience > 1
        else { return }
        walk.scan.beginSearch(isAhead: isAhead)
        defer { walk.scan.endSearch() }
        for route in useful {
            for choice in route.choices {
                for entries in entries(of: choice, in: route) {
                    guard try walk.search(entries, patience: patience) else { return }
                }
            }
        }
    }

    private func entries(of choice: IndexChoice, in route: IndexRoute) -> [WantedEntries] {
        guard !route.hasKeyOrder else {
            return [choice.entries(of: walk.scan.passedKeys, isReverse: walk.scan.isReverse)]
        }
        // The rows of other steps lie between those of this one, and would end every run.
        let rows = requestedRows(of: choice)
        guard let legs = choice.plan.order?.legs else { return [choice.entries(of: rows)] }
        return legs.map { choice.entries(of: rows, leg: $0) }
    }

    private func requestedRows(of choice: IndexChoice) -> KeyRange {
        // At the newest version, only the rows of the step are known to have no intents.
        let rows = reader.version == .newest ? range : query.scope.origin ?? range
        return rows.intersection(choice.rows)
    }
}
