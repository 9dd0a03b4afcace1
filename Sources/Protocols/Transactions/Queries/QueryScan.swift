/// Evaluates the rows of one step in the order of their keys, forwards or backwards.
///
/// It can pause and continue, and it can skip to the rows that an index proposes.
internal import Base
internal import QueryEngine
internal import Storage

/// A row that an index proposes. It counts only if the query sees exactly this version.
struct Candidate {
    let row: Key
    /// `newest` for a key that the query lists, which counts with any version.
    let version: Timestamp

    func counts(at visible: Timestamp) -> Bool { version == visible || version == .newest }
}

struct QueryScan {
    private let reader: VersionReader
    let isReverse: Bool
    private var evaluation: QueryEvaluation
    /// The keys that have been neither passed nor skipped.
    private(set) var rest: KeyRange
    private var isStopped = false
    /// The cost of `keepPace` so far, and the cost at which the step ends.
    private var cost = 0
    private let costMax: Int
    /// The rows that `keepPace` has evaluated in vain.
    private(set) var excludedCount = 0

    /// The records that one seek passes in search of further candidates.
    private static let windows = 2 * Limits.costPerSeek...64 * Limits.costPerSeek
    /// So few candidates are not worth a window.
    private static let pointReadsMin = 4

    init(_ evaluation: QueryEvaluation, over range: KeyRange, by reader: VersionReader, steps: Int)
    {
        (self.evaluation, self.reader, rest) = (evaluation, reader, range)
        isReverse = evaluation.isReverse
        costMax = steps * reader.limits.versionsPerQueryStep
    }

    var hasEnded: Bool { isStopped || cost >= costMax || rest.isEmpty }

    var result: QueryResult {
        var result = evaluation.result
        let unread = isStopped ? result.next.take().map(keys(from:)) : rest
        guard let unread, !unread.isEmpty else { return result }
        if isReverse { result.unreadEnd = unread.end } else { result.next = unread.start }
        return result
    }

    /// Scans to the end of the step.
    mutating func finish() throws(Interruption) -> QueryResult {
        if !hasEnded { try advance(by: costMax - cost) }
        return result
    }

    /// Scans until it has cost at least so much. Each slice needs a seek, so the slices grow.
    mutating func keepPace(with target: Int) throws(Interruption) {
        while cost < target, !hasEnded {
            let before = evaluation.excludedCount
            try advance(by: min(max(Limits.indexAllowance, cost / 4), costMax - cost))
            excludedCount += evaluation.excludedCount - before
        }
    }

    private mutating func advance(by slice: Int) throws(Interruption) {
        cost += slice
        guard !reader.limits.isShortRead || cost <= Limits.scanOfShortQueryStep else {
            throw .ruling(.notCached)
        }
        try pass(rest, within: slice) { _, _ in true }
    }

    // MARK: Candidates

    /// Evaluates the candidates among the next keys, and skips the other rows there.
    ///
    /// Neighbours share a seek, so that many candidates cost no more than a scan. After a window
    /// with too few of them come point reads, twice as many each time.
    mutating func read(_ candidates: [Candidate], of next: KeyRange) throws(Interruption) {
        var left = inOrder(candidates, within: next.intersection(rest))[...]
        var (window, pointReads) = (Self.windows.lowerBound, Self.pointReadsMin)
        while !left.isEmpty, !isStopped {
            let count = left.count
            if count > Self.pointReadsMin { try pass(&left, within: window) }
            if (count - left.count) * Limits.costPerSeek > window {
                window = min(2 * window, Self.windows.upperBound)
                pointReads = Self.pointReadsMin
                continue
            }
            for candidate in left.prefix(pointReads) where !isStopped {
                isStopped = try !reader.evaluate(candidate, in: &evaluation).goesOn
            }
            left = left.dropFirst(pointReads)
            (window, pointReads) = (Self.windows.lowerBound, 2 * pointReads)
        }
        if !isStopped { skip(next) }
    }

    /// Keeps the newest candidate of each row, because no other one can be visible.
    private func inOrder(_ candidates: [Candidate], within keys: KeyRange) -> [Candidate] {
        var distinct: [Candidate] = []
        for next in candidates.filter({ keys.contains($0.row) }).sorted(by: { $0.row < $1.row }) {
            if let last = distinct.last, last.row == next.row {
                if last.version < next.version { distinct[distinct.count - 1] = next }
            } else {
                distinct.append(next)
            }
        }
        return isReverse ? distinct.reversed() : distinct
    }

    /// Scans from the first candidate on, and removes those that it passes.
    private mutating func pass(
        _ left: inout ArraySlice<Candidate>, within window: Int
    ) throws(Interruption) {
        guard let first = left.first?.row, let last = left.last?.row else { return }
        let span = KeyRange(start: min(first, last), end: max(first, last).successor)
        let direction = isReverse ? -1 : 1
        try pass(span, within: window) { key, version in
            while let next = left.first {
                let order = direction * next.row.bytes.withUnsafeBytes { compareBytes($0, key) }
                guard order <= 0 else { break }
                left.removeFirst()
                if order == 0 { return next.counts(at: version) }
            }
            return false
        }
        left = left.drop { !rest.contains($0.row) }
    }

    // MARK: Passing keys

    // Hot path: every row of a query without an index.
    @inline(__always)
    private mutating func pass(
        _ span: KeyRange, within cost: Int,
        evaluating isChosen: (UnsafeRawBufferPointer, Timestamp) -> Bool
    ) throws(Interruption) {
        let (reader, isReverse) = (reader, isReverse)
        var budget = VersionReader.Budget(versionCount: cost)
        var costOfBytes = 0
        var unread: Key?
        let ending: VersionReader.Ending
        do throws(StorageError) {
            ending = try reader.scan(span, reverse: isReverse, within: &budget) { key, entry in
                guard costOfBytes <= cost else {
                    unread = Key(Bytes(key))
                    return .stop
                }
                costOfBytes &+= entry.value.count / Limits.bytesPerCost
                guard isChosen(key, entry.version),
                    !evaluation.add(key: key, value: entry.value, version: entry.version.rawValue)
                else { return .more }
                isStopped = true
                return .stop
            }
        } catch {
            throw .storage(error)
        }
        guard ending != .unwanted else { throw .ruling(.unwanted) }
        guard !isStopped else { return }
        if let next = unread ?? budget.next { rest = keys(from: next) } else { skip(span) }
    }

    /// The rest from this key on, in the direction of the scan.
    private func keys(from key: Key) -> KeyRange {
        rest.intersection(isReverse ? KeyRange(end: key.successor) : KeyRange(start: key))
    }

    /// Continues behind these keys.
    private mutating func skip(_ keys: KeyRange) {
        let behind = isReverse ? KeyRange(end: keys.start) : keys.end.map { KeyRange(start: $0) }
        rest = rest.intersection(behind ?? KeyRange(end: .least))
    }
}

extension VersionReader {
    /// Reads the row of a candidate without a copy, and evaluates it if it has that version.
    ///
    /// - Returns: the visible version or zero, the cost, and the result of `QueryEvaluation.add`.
    func evaluate(
        _ candidate: Candidate, in evaluation: inout QueryEvaluation
    ) throws(Interruption) -> (visible: Timestamp, cost: Int, goesOn: Bool) {
        guard isWanted() else { throw .ruling(.unwanted) }
        var found = (visible: Timestamp.zero, cost: Limits.costPerSeek, goesOn: true)
        do throws(StorageError) {
            try show(candidate.row) { key, entry in
                found.visible = entry.version
                found.cost += entry.value.count / Limits.bytesPerCost
                found.goesOn =
                    !candidate.counts(at: entry.version)
                    || evaluation.add(key: key, value: entry.value, version: entry.version.rawValue)
                return .stop
            }
        } catch {
            throw .storage(error)
        }
        return found
    }
}
