/// The ways in which the results of steps become that of a query (`QueryRun`).
internal import Base
internal import QueryEngine
internal import QuerySyntax

protocol StepJoiner: Sendable {
    var stepsAtOnce: Int { get }
    /// Whether the result is known, although not all keys may have been read.
    var isComplete: Bool { get }
    var result: QueryResult { get }

    func work(for piece: KeyRange) -> QueryStep.Work
    /// Returns the keys of the piece that need another step.
    mutating func add(_ step: QueryResult, of piece: KeyRange) -> [KeyRange]
    /// Returns the keys that need steps after all earlier ones have ended.
    mutating func nextRound() -> [KeyRange]
}

extension StepJoiner {
    var stepsAtOnce: Int { Limits.regionsCountedAtOnce }
    mutating func nextRound() -> [KeyRange] { [] }
}

/// A page of rows. It passes over a few regions without keys.
struct FirstPage: StepJoiner {
    private let whole: QueryStep
    private(set) var result = QueryResult()
    private(set) var isComplete = false
    private var stepCount = 0
    let stepsAtOnce = 1

    init(_ whole: QueryStep) { self.whole = whole }

    func work(for piece: KeyRange) -> QueryStep.Work { whole.work }

    mutating func add(_ step: QueryResult, of piece: KeyRange) -> [KeyRange] {
        result = step
        stepCount += 1
        isComplete = step.scannedCount > 0 || step.next != nil || stepCount == Limits.stepsPerPage
        if step.next == nil, piece.end != whole.range.end { result.next = piece.end }
        return []
    }
}

/// The groups or the best rows of the whole range.
struct MergedSteps<Merger: StepMerger>: StepJoiner {
    private let evaluation: QueryStep.Work
    private let format: RowFormat
    private var merger: Merger
    private var total = QueryResult()
    /// The rests of pieces that need several steps, which are divided to be read in parallel.
    private var undivided: Set<KeyRange> = []
    private var divided: [KeyRange] = []

    init(_ evaluation: QueryStep.Work, into merger: Merger, as format: RowFormat) {
        self.evaluation = evaluation
        self.format = format
        self.merger = merger
    }

    var isComplete: Bool { total.failure != nil }

    var result: QueryResult {
        var result = total
        do throws(QueryFailure) {
            if !isComplete { result.page = try merger.rows(as: format) }
        } catch {
            result.failure = error
        }
        return result
    }

    func work(for piece: KeyRange) -> QueryStep.Work {
        undivided.contains(piece) ? .divide(count: stepsAtOnce) : evaluation
    }

    mutating func add(_ step: QueryResult, of piece: KeyRange) -> [KeyRange] {
        if undivided.remove(piece) != nil { return step.ranges.map(\.keys) }
        if total.scannedCount == 0 {
            total.missingColumns = step.missingColumns
        } else if step.scannedCount > 0 {
            total.missingColumns.removeAll { !step.missingColumns.contains($0) }
        }
        total.scannedCount += step.scannedCount
        total.failure = step.failure
        do throws(QueryFailure) {
            try merger.merge(step)
        } catch {
            total.failure = error
        }
        guard let next = step.next else { return [] }
        let rest = KeyRange(start: next, end: piece.end)
        if !divided.contains(where: { $0.overlaps(rest) }) {
            divided.append(rest)
            undivided.insert(rest)
        }
        return [rest]
    }
}

/// The members of the first keys. After the last of them, steps only look for a further key.
struct JoinedColumns: StepJoiner {
    private var listing: ColumnListing
    let stepsAtOnce = 1

    init(keyLimit: Int) { listing = ColumnListing(keyLimit: keyLimit) }

    var isComplete: Bool { listing.keysLeft <= 0 && result.next != nil }
    var result: QueryResult { listing.result }

    func work(for piece: KeyRange) -> QueryStep.Work { .listColumns(keyLimit: listing.keysLeft) }

    mutating func add(_ step: QueryResult, of piece: KeyRange) -> [KeyRange] {
        listing.merge(step)
        return step.next.map { [KeyRange(start: $0, end: piece.end)] } ?? []
    }
}

/// Ranges of equal size. The first round measures the piece of each region, and the second one
/// divides the pieces that are larger than a range should be. One that needs more parts than a step
/// makes is first divided by gibibytes, and again in a third round.
struct JoinedRanges: StepJoiner {
    private let count: Int
    private var ranges: [SizedRange] = []
    /// The pieces of the second round in their order, with their numbers of parts.
    private var divided: [(start: Key, count: Int)]?
    /// The pieces that the last round has divided by gibibytes.
    private var large: [KeyRange] = []
    let isComplete = false

    init(count: Int) { self.count = count }

    var result: QueryResult {
        var result = QueryResult()
        result.ranges = ranges.sorted { $0.keys.start < $1.keys.start }
        return result
    }

    /// Both halves of a piece that has split meanwhile get its number of parts.
    func work(for piece: KeyRange) -> QueryStep.Work {
        .divide(count: divided?.last { $0.start <= piece.start }?.count ?? 1)
    }

    mutating func add(_ step: QueryResult, of piece: KeyRange) -> [KeyRange] {
        ranges += step.ranges
        return []
    }

    mutating func nextRound() -> [KeyRange] {
        guard divided == nil || !large.isEmpty, !ranges.isEmpty else { return [] }
        let isSecond = divided == nil
        let unfinished = exchange(&large, with: [])
        let pieces = result.ranges
        let total = UInt128(max(1, pieces.reduce(0) { $0 + $1.byteCount }))
        var again: [KeyRange] = []
        (ranges, divided) = ([], [])
        for piece in pieces {
            let parts = Int((UInt128(piece.byteCount) * UInt128(count) + total / 2) / total)
            let pieceCount = min(
                (parts + Limits.rangesPerRegion - 1) / Limits.rangesPerRegion,
                Int(piece.byteCount / Limits.regionBytesMin) + 1, Limits.rangesPerRegion)
            if isSecond, pieceCount > 1 {
                divided?.append((piece.keys.start, pieceCount))
                again.append(piece.keys)
                large.append(piece.keys)
            } else if parts > 1, isSecond || unfinished.contains(where: piece.keys.overlaps) {
                divided?.append((piece.keys.start, min(parts, Limits.rangesPerRegion)))
                again.append(piece.keys)
            } else {
                ranges.append(piece)
            }
        }
        return again
    }
}
