/// Evaluates the rows of one step in the order of their keys, and skips to those of an index.
///
/// No estimate can tell what an index will cost: its entries may all be replaced, or another
/// condition may exclude their rows. So an index spends only *credit*: the work that a plain scan
/// is known to need. Without credit, this scan advances and so earns more. It never passes a row
/// twice, so both together cost at most two scans, whichever ends first.
internal import Base
internal import QueryEngine
internal import QuerySyntax
internal import Storage

struct QueryScan {
    private let reader: VersionReader
    private let range: KeyRange
    private var evaluation: QueryEvaluation
    var progress: ScanProgress
    /// While this is not nil, the scan adds its rows to it instead of evaluating them.
    private var held: HeldRows?
    /// The candidates that were found among them.
    private var heldCount = 0
    private var isStopped = false
    /// The cost that the scan may still pass without skipping, before the step ends.
    private var costLeft: Int
    /// The credit at the start; nil if the query names its index or its keys, and needs none.
    private var freeLooks: Int?
    /// The `RowFloor` of earlier steps, once it applies.
    private var knownRows: Int?
    /// Whether the `RowFloor` of earlier steps may give credit. A step that ranks groups may end
    /// before the floor, whose rows would then earn credit twice.
    private let mayRecall: Bool
    /// The rows that it has read, once a search for replaced entries may follow.
    private(set) var seen: SeenVersions?
    /// During that search: whether it may advance the scan, and its most `extraLooks` in the end.
    private var search: (isAhead: Bool, looksMax: Int)?

    /// The rows that one seek passes in search of further candidates.
    private static let windows = 2 * Limits.costPerSeek...64 * Limits.costPerSeek
    /// Up to this many candidates are read one by one, because they are not worth a window.
    private static let pointReadsMin = 4
    /// The rows of a slice that earns credit, if they are evaluated or only held.
    private static let sliceMin = 4 * Limits.costPerSeek
    private static let heldSlices = 16 * Limits.costPerSeek...128 * Limits.costPerSeek
    /// The credit that the windows between point reads usually take.
    private static let looksOfWindows = 6
    /// The least budget of records for a slice. With less it would never report a deleted run.
    private static let sliceRecordsMin = 2 * Limits.recordsPerDeletedRun

    init(
        _ query: Query, as format: RowFormat, limit: Int?, over range: KeyRange,
        by reader: VersionReader, steps: Int = 1
    ) {
        (self.reader, self.range) = (reader, range)
        if let paused = query.scope.paused {
            (evaluation, progress) = (paused.evaluation, paused.progress)
        } else {
            evaluation = reader.evaluation(of: query, as: format, limit: limit)
            progress = ScanProgress(rest: range)
            progress.extraLooks = query.scope.spentLooks
        }
        mayRecall = !query.isGrouped || !query.isSorted
        costLeft = steps * reader.limits.versionsPerQueryStep
    }

    var rest: KeyRange { progress.rest }
    var isReverse: Bool { evaluation.isReverse }
    var firstMatch: Key? { evaluation.firstMatch }
    var matchedCount: Int { evaluation.matchedCount }
    var spentLooks: Int { progress.sharedCost / Limits.costPerSeek + progress.extraLooks }
    var hasEnded: Bool { held == nil && !canAdvance }
    private var canAdvance: Bool { !isStopped && costLeft > 0 && !rest.isEmpty }

    var result: QueryResult {
        var result = evaluation.result
        if let index = progress.index {
            result.index = index
            result.scannedCount -= progress.excludedCount
            // The few rows that were read may well lack an optional member.
            result.missingColumns = []
        }
        let unread = isStopped ? result.next.take().map(keys(from:)) : rest
        guard let unread, !unread.isEmpty else { return result }
        if isReverse { result.unreadEnd = unread.end } else { result.next = unread.start }
        return result
    }

    /// Scans to the end of the step.
    mutating func finish() throws(Interruption) -> QueryResult {
        release()
        guard !hasEnded else { return result }
        guard reader.tier == .disk else { throw .ruling(.notCached) }
        guard !reader.limits.isShortRead else { return pause() }
        costLeft -= try pass(rest, rows: .max, records: costLeft) { _, _ in true }
        return result
    }

    // MARK: Short reads

    /// Whether the step has to `pause`.
    var isOverdue: Bool { reader.limits.isShortRead && spentLooks > Limits.looksOfShortQueryStep }

    private mutating func pause() -> QueryResult {
        // The read that continues the step is charged the fixed work of a read again.
        progress.extraLooks += Limits.looksOfEmptyScan - 1
        var result = QueryResult()
        result.paused = PausedScan(evaluation, progress)
        return result
    }

    // MARK: Credit

    /// Limits the work in the index to the credit. The first step of a request may also spend the
    /// work of the request itself, and the decision about a write that of its log entry.
    mutating func limitCredit(isFirst: Bool) {
        freeLooks =
            Limits.looksOfEmptyScan + (isFirst ? Limits.workPerRequest : 0)
            + (reader.version == .newest ? Limits.looksOfWrite : 0)
    }

    /// The looks that may be spent. The one seek of a plain scan is kept in reserve besides.
    private var credit: Int {
        guard let freeLooks else { return Int(Int32.max) }
        return freeLooks + knownLooks - withheldLooks - progress.extraLooks
    }

    /// The least work of a plain scan. It earns nothing below the floor, so one more seek has to be
    /// left for it.
    private var knownLooks: Int {
        max(progress.sharedCost, (knownRows ?? 0) - Limits.costPerSeek) / Limits.costPerSeek
    }
    private var withheldLooks: Int { max(0, knownLooks - Limits.looksDoubled) / 4 }

    /// All work of the step, if it ends now and another step has to begin again.
    var lostLooks: Int { progress.extraLooks + lostScanLooks }
    private var lostScanLooks: Int {
        Limits.looksOfEmptyScan + progress.sharedCost / Limits.costPerSeek
    }

    /// Whether the credit covers `lostLooks` after this much more work.
    func mayBeRepeated(after looks: Int) -> Bool { credit >= looks + lostScanLooks }

    /// Adds the credit of earlier steps. Only for a query whose scan would pass the whole range.
    mutating func recallRows() {
        guard mayRecall, freeLooks != nil, knownRows == nil else { return }
        let stored = VersionedSpace.range(range)
        knownRows = reader.view.deletedRuns?.shared.use { $0.leastRows(in: stored) }
    }

    /// Spares later steps the scan with which this one has earned its credit.
    func reportRows() {
        guard let knownRows, progress.passedRows > knownRows else { return }
        let floor = RowFloor(rowCount: progress.passedRows, version: reader.version.rawValue)
        let stored = VersionedSpace.range(range)
        reader.view.deletedRuns?.shared.use { $0.report(floor, of: stored) }
    }

    /// Pays for work in an index. Returns false if the step has to `finish` instead.
    mutating func pay(looks: Int) throws(Interruption) -> Bool {
        guard search == nil else { return try payForSearch(looks: looks) }
        while credit < looks, !hasEnded, !isOverdue { try earn() }
        guard !hasEnded, !isOverdue else { return false }
        progress.extraLooks += looks
        return true
    }

    /// Earns credit by scanning a slice. Each slice needs a seek, so the slices grow.
    private mutating func earn() throws(Interruption) {
        let least = held == nil ? Self.sliceMin : Self.heldSlices.lowerBound
        let belowFloor = max(0, (knownRows ?? 0) - progress.sharedCost)
        let rows = belowFloor + max(least, progress.sharedCost / 8)
        if !canAdvance || held?.isFull == true || rows > Self.heldSlices.upperBound { release() }
        guard canAdvance else { return }
        rememberRows()
        let records = min(max(rows, Self.sliceRecordsMin), costLeft)
        let before = evaluation.excludedCount
        var kept = held.take()
        costLeft -= try pass(rest, rows: rows, records: records) { key, entry in
            kept?.append(key, entry) == nil
        }
        held = kept
        progress.excludedCount += evaluation.excludedCount - before
        // The reserve has paid for the last seek.
        if !canAdvance { progress.extraLooks -= 1 }
    }

    // MARK: The search for replaced entries

    private mutating func rememberRows() { seen = seen ?? SeenVersions(isReverse: isReverse) }

    /// The keys that the step has read or skipped.
    var passedKeys: KeyRange {
        let unread = seen?.spans.last.map { rest.rest(after: $0, reverse: isReverse) } ?? rest
        return unread.isEmpty ? range : range.rest(after: unread, reverse: !isReverse)
    }

    /// A named index needs no credit, so its search may double the work of the step.
    mutating func beginSearch(isAhead: Bool) {
        rememberRows()
        search = (isAhead, freeLooks == nil ? progress.extraLooks + spentLooks : .max)
    }

    mutating func endSearch() { search = nil }

    /// The search also gets most of the withheld credit, because later steps do not repeat it.
    private mutating func payForSearch(looks: Int) throws(Interruption) -> Bool {
        guard let search, progress.extraLooks < search.looksMax else { return false }
        while search.isAhead, credit < looks, !hasEnded, !isOverdue { try earn() }
        guard !search.isAhead || !isOverdue, credit + withheldLooks * 7 / 8 >= looks
        else { return false }
        progress.extraLooks += looks
        return true
    }

    /// Returns nil if the search has no credit to find that out.
    mutating func isReplaced(_ candidate: Candidate) throws(Interruption) -> Bool? {
        guard let seen, let search else { return nil }
        // Point reads leave three quarters of the credit for the rows that the scan will pass.
        let reserve = 3 * max(0, seen.readCount - Limits.candidatesBeforeSearch)
        while search.isAhead, credit <= reserve, !hasEnded, !isOverdue {
            if let known = seen.isReplaced(candidate) { return known }
            try earn()
        }
        if let known = seen.isReplaced(candidate) { return known }
        guard try payForSearch(looks: 1) else { return nil }
        // No value has the version zero, so the row is not evaluated.
        let row = Candidate(row: candidate.row, version: .zero)
        let reading = try reader.evaluate(row, in: &evaluation)
        progress.extraLooks += reading.looks - 1
        return seen.note(reading.visible, of: candidate)
    }

    // MARK: Candidates in the order of an index

    /// Begins to hold the passed rows. Only for a forward scan that would pass the whole range.
    mutating func holdRows() { if rest == range { held = HeldRows() } }

    private mutating func release() {
        if let rows = held.take() { isStopped = !rows.evaluateAll(in: &evaluation) }
    }

    /// Adds a row to another evaluation. Returns nil if the step has to `finish` instead.
    ///
    /// - Parameter reserve: the credit that a point read must leave for further entries.
    mutating func evaluate(
        _ candidate: Candidate, in other: inout QueryEvaluation, leaving reserve: Int
    ) throws(Interruption) -> Candidate.Reading? {
        while !hasEnded, !isOverdue {
            if candidate.row < rest.start || rest.isEmpty, let held {
                heldCount += 1
                return held.evaluate(candidate, in: &other)
            }
            // The next query has only the `RowFloor`, which must also pay for the held candidates.
            if credit > reserve + (progress.passedRows > knownRows ?? .max ? heldCount + 1 : 0) {
                let reading = try reader.evaluate(candidate, in: &other)
                progress.extraLooks += reading.looks
                return reading
            }
            try earn()
        }
        return nil
    }

    // MARK: Candidates in the order of the keys

    /// Evaluates the candidates among the next keys, and skips the other rows there.
    ///
    /// Neighbours share a seek, so that many candidates cost no more than a scan. After a window
    /// with too few of them come point reads, twice as many each time, while there is credit.
    mutating func read(_ candidates: [Candidate], of next: KeyRange) throws(Interruption) {
        release()
        var left = Candidate.ascending(candidates, within: next.intersection(rest))[...]
        if isReverse { left.reverse() }
        if candidates.count >= Limits.candidatesBeforeSearch { rememberRows() }
        // No scan follows the last candidates of a step, so they may use its seek.
        let reserve = next.covers(rest) ? 1 : 0
        if reserve > 0, left.count > credit,
            evaluation.matchedCount + left.count < evaluation.rowLimit
        {
            recallRows()
        }
        // The credit for all candidates is earned first, so that the reported `RowFloor` suffices
        // for the next query.
        let needsFloor = knownRows != nil && left.count > credit + reserve
        var goal = needsFloor ? left.count + Self.looksOfWindows : 0
        var (window, pointReads, nextPointReads) = (Self.windows.lowerBound, 0, Self.pointReadsMin)
        while let first = left.first, !hasEnded, !isOverdue {
            let (count, spare) = (left.count, credit + reserve)
            if spare >= goal { goal = 0 }
            let isSparse = goal == 0 && pointReads > 0
            if spare < 1 {
                try earn()
            } else if count <= min(spare, Self.pointReadsMin) || isSparse && spare > 1 {
                try read(first)
                pointReads -= 1
            } else {
                let lacking = (max(count, goal) - spare + 2) * Limits.costPerSeek
                window = max(window, min(lacking, Self.windows.upperBound))
                try pass(&left, within: window)
                if (count - left.count) * Limits.costPerSeek > window {
                    window = min(2 * window, Self.windows.upperBound)
                    (pointReads, nextPointReads) = (0, Self.pointReadsMin)
                } else {
                    pointReads = max(nextPointReads, window / Limits.costPerSeek)
                    (window, nextPointReads) = (Self.windows.lowerBound, min(2 * pointReads, count))
                }
            }
            left = left.drop { !rest.contains($0.row) }
        }
        if left.isEmpty, !isStopped { skip(next) }
    }

    private mutating func read(_ candidate: Candidate) throws(Interruption) {
        let reading = try reader.evaluate(candidate, in: &evaluation)
        seen?.note(reading.visible, of: candidate)
        // A scan would read the value too.
        progress.extraLooks += 1
        progress.sharedCost += (reading.looks - 1) * Limits.costPerSeek
        if reading.goesOn { skip(KeyRange(only: candidate.row)) } else { isStopped = true }
    }

    /// Scans from the first candidate on, and removes those that it passes.
    private mutating func pass(
        _ left: inout ArraySlice<Candidate>, within window: Int
    ) throws(Interruption) {
        guard let first = left.first?.row, let last = left.last?.row else { return }
        let span = KeyRange(start: min(first, last), end: max(first, last).successor)
        let direction = isReverse ? -1 : 1
        _ = try pass(span, rows: window, records: window) { key, entry in
            while let next = left.first {
                let order = direction * next.row.bytes.withUnsafeBytes { compareBytes($0, key) }
                guard order <= 0 else { break }
                left.removeFirst()
                if order == 0 { return next.counts(at: entry.version) }
            }
            return false
        }
        left = left.drop { !rest.contains($0.row) }
    }

    // MARK: Passing keys

    /// Scans the span, evaluates the chosen rows and returns the cost. A large row counts as
    /// several.
    // Hot path: every row of a query without an index.
    @inline(__always)
    private mutating func pass(
        _ span: KeyRange, rows: Int, records: Int,
        evaluating isChosen: (UnsafeRawBufferPointer, VersionReader.Entry) -> Bool
    ) throws(Interruption) -> Int {
        let (reader, isReverse, seen) = (reader, isReverse, seen)
        var budget = VersionReader.Budget(versionCount: records)
        var (rowCost, sizeCost) = (0, 0)
        var (unread, stoppedAt) = (Key?.none, Key?.none)
        let ending: VersionReader.Ending
        do throws(StorageError) {
            ending = try reader.scan(span, reverse: isReverse, within: &budget) { key, entry in
                guard rowCost < rows else {
                    unread = Key(Bytes(key))
                    return .stop
                }
                rowCost &+= 1
                seen?.add(key, at: entry.version)
                if entry.value.count >= Limits.bytesPerCost {
                    rowCost += entry.value.count / Limits.bytesPerCost
                    sizeCost += entry.value.count / Limits.bytesPerCost
                }
                // A full page ends at the next row, like that of a plain scan.
                if isChosen(key, entry) ? evaluation.add(key, entry) : evaluation.reach(key: key) {
                    return .more
                }
                isStopped = true
                if seen != nil { stoppedAt = Key(Bytes(key)) }
                return .stop
            }
        } catch {
            throw .storage(error)
        }
        guard ending != .unwanted else { throw .ruling(.unwanted) }
        guard ending != .notCached else { throw .ruling(.notCached) }
        let next = unread ?? budget.next
        let passed = max(records - budget.versionCount - (next == nil ? 0 : 1), rowCost - sizeCost)
        let cost = passed + sizeCost
        progress.passedRows += rowCost - sizeCost
        progress.sharedCost += cost
        progress.extraLooks += 1
        seen?.endSpan(span, before: stoppedAt ?? next)
        guard !isStopped else { return cost }
        if let next { progress.rest = keys(from: next) } else { skip(span) }
        return cost
    }

    /// The rest from this key on, in the direction of the scan.
    private func keys(from key: Key) -> KeyRange {
        rest.intersection(isReverse ? KeyRange(end: key.successor) : KeyRange(start: key))
    }

    /// Continues behind these keys.
    private mutating func skip(_ keys: KeyRange) {
        progress.rest = rest.rest(after: keys, reverse: isReverse)
    }
}
