/// A page of unsorted rows, in the order of their keys.
///
/// A scan ends the page with the first step that finds a key. Through an index, most regions have
/// few rows or none. So the page goes on to the next regions, and a lookup has one page and no
/// cursor.
///
/// With a named index, regions are asked in parallel, and the page takes their rows while they fit.
/// An index that the regions choose may cost only two scans, so none of its steps is wasted.
internal import Base
internal import QueryEngine
internal import QuerySyntax

struct FirstPage: StepJoiner {
    private var query: Query
    private let format: RowFormat
    private let limit: Int?
    /// The keys that the page does not cover yet.
    private var rest: KeyRange
    /// The steps that have ended before an earlier one, by the starts of their pieces.
    private var early: [Key: (step: QueryResult, end: Key?)] = [:]
    private var stepCount = 0
    private(set) var result = QueryResult()
    private(set) var isComplete = false
    private(set) var uniqueIndex: (name: String, id: UInt64)?

    /// The bytes by which a page may exceed those of one step.
    private static let bytesBeforeFullStep = Limits.bytesPerPage / 16

    init(_ query: Query, as format: RowFormat, limit: Int?, over range: KeyRange) {
        (self.query, self.format, self.limit, rest) = (query, format, limit, range)
    }

    var stepsAtOnce: Int {
        guard result.index != nil, isNamed else { return 1 }
        let wanted = Self.steps(for: rowsLeft, after: stepCount, with: result.page.rowCount)
        return max(1, wanted - early.count)
    }

    private var isNamed: Bool { query.namedIndex != nil }
    private var rowsLeft: Int? { limit.map { $0 - result.page.rowCount } }

    func work(for piece: KeyRange) -> QueryStep.Work {
        let ahead = min(rowsLeft ?? .max, Limits.rowsPerStepAhead)
        return .evaluate(query, format, limit: piece.start == rest.start ? rowsLeft : ahead)
    }

    mutating func add(_ step: QueryResult, of piece: KeyRange) -> [KeyRange] {
        if piece.start != rest.start {
            early[piece.start] = (step, piece.end)
        } else {
            take(step, endingAt: piece.end)
        }
        while !isComplete, !early.isEmpty, let (step, end) = early.removeValue(forKey: rest.start) {
            take(step, endingAt: end)
        }
        return []
    }

    private mutating func take(_ step: QueryResult, endingAt end: Key?) {
        if fits(step) { append(step, endingAt: end) } else { isComplete = true }
    }

    /// A page of Arrow has one record batch. A failure after some rows belongs to the next page.
    private func fits(_ step: QueryResult) -> Bool {
        guard result.page.rowCount > 0 else { return true }
        guard step.failure == nil else { return false }
        return step.page.rowCount == 0 || !isNamed
            || format != .arrow && step.page.rowCount <= rowsLeft ?? .max
                && result.page.bytes.count + step.page.bytes.count <= Limits.bytesPerPage
    }

    private var takesAnyStep: Bool {
        result.page.rowCount == 0
            || format != .arrow && result.page.bytes.count <= Self.bytesBeforeFullStep
    }

    private mutating func append(_ step: QueryResult, endingAt end: Key?) {
        if result.page.rowCount == 0 {
            result.page = step.page
        } else if step.page.rowCount > 0 {
            if format == .elements { result.page.bytes.append(UInt8(ascii: ",")) }
            result.page.bytes += step.page.bytes
            result.page.rowCount += step.page.rowCount
        }
        result.count(step)
        query.scope.likelyIndex = step.index
        if let name = step.index, let id = step.uniqueIndex { uniqueIndex = (name, id) }
        result.next = step.next ?? (end == rest.end ? nil : end)
        rest.start = result.next ?? rest.start
        stepCount += 1
        let stepsMax = result.index == nil ? Limits.stepsPerPage : Limits.indexedStepsPerPage
        isComplete =
            step.failure != nil || step.next != nil || rowsLeft == 0 || stepCount >= stepsMax
            || step.index == nil && step.scannedCount > 0 || !isNamed && !takesAnyStep
    }
}
