/// Carries out a query as bounded steps, each within one region, and joins their results.
///
/// Region 1 names the version first. The state at a version never changes, so the steps may run in
/// any order, and a step whose region has split is cut again. A page of rows is the first step that
/// finds a key. Groups, sorted rows and sizes need the whole range, so several regions work at
/// a time.
internal import Base
internal import Commands
internal import QueryEngine
internal import Replication
internal import Transactions

struct QueryRun: Sendable {
    private let asOf: Transaction.AsOf
    private let use: VersionUse.Kind
    private var version: Timestamp?
    private var joiner: any StepJoiner
    private var pieces: RangePieces
    private var isAskingForVersion = false
    /// See `Transaction.isIssued`.
    private var isIssued = false
    private var failure: Outcome?

    /// Returns nil unless the command is a query.
    init?(_ command: Command) {
        guard case .transaction(let transaction) = command, let whole = transaction.query else {
            return nil
        }
        (asOf, use) = (transaction.asOf, transaction.useOfParts)
        pieces = RangePieces(whole.isEmpty ? [] : [whole.range], in: .versioned)
        // A step checks the version itself.
        if case .version(let named) = asOf, !whole.isEmpty { version = named }
        switch whole.work {
        case .divide(let count): joiner = JoinedRanges(count: count)
        case .listColumns(let limit): joiner = JoinedColumns(keyLimit: limit)
        case .evaluate(let query, let format, let limit) where query.isGrouped:
            joiner = MergedSteps(whole.work, into: Groups(query, limit: limit), as: format)
        case .evaluate(let query, let format, let limit) where query.isSorted:
            joiner = MergedSteps(whole.work, into: SortedRows(query, limit: limit), as: format)
        case .evaluate: joiner = FirstPage(whole)
        }
    }

    /// Nil until the query has ended.
    var outcome: Outcome? {
        guard pieces.isDone, !isAskingForVersion else { return nil }
        return failure
            ?? version.map {
                .transaction(TransactionOutcome(version: $0, results: [.queried(joiner.result)]))
            }
    }

    /// A transaction for one region that may be sent now.
    mutating func nextStep(by map: RegionMap) -> (command: Command, piece: KeyRange)? {
        guard let version else {
            guard !isAskingForVersion, failure == nil else { return nil }
            isAskingForVersion = true
            return (.transaction(Transaction(then: [], asOf: asOf)), .empty)
        }
        guard let piece = pieces.next(by: map, limit: joiner.stepsAtOnce) else { return nil }
        let step = QueryStep(joiner.work(for: piece), over: piece)
        var read = Transaction(then: [.query(step)], asOf: .version(version), use: use)
        read.isIssued = isIssued
        return (.transaction(read), piece)
    }

    /// - Parameter outcome: nil if the region has split, so that the piece has to be cut again.
    mutating func receive(_ outcome: Outcome?, of piece: KeyRange) {
        if case .transaction? = outcome { isIssued = true }
        if isAskingForVersion {
            isAskingForVersion = false
            if case .transaction(let found)? = outcome {
                version = found.version
            } else {
                failure = outcome
            }
        } else if case .transaction(let found)? = outcome,
            case .queried(let result)? = found.results.first
        {
            pieces.finishPiece()
            if failure == nil, !joiner.isComplete { pieces.add(joiner.add(result, of: piece)) }
        } else if let outcome {
            pieces.finishPiece()
            failure = failure ?? outcome
        } else {
            pieces.putBack(piece)
        }
        if failure != nil || joiner.isComplete {
            pieces.stop()
        } else if pieces.isDone {
            pieces.add(joiner.nextRound())
        }
    }
}
