/// Carries out a query as bounded steps, each within one region, and joins their results.
///
/// Region 1 names the version first. The state at a version never changes, so the steps may run in
/// any order, and a step whose region has split is cut again. A `StepJoiner` decides which steps
/// are needed, and how many of them run at a time.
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
    private var isReverse = false
    /// Whether the page may skip some keys of the request, and no `MemberSearch` examines those.
    private var skipsKeys = false
    private var isAskingForVersion = false
    /// See `Transaction.isIssued`.
    private var isIssued = false
    private var failure: Outcome?

    /// Returns nil unless the command is a query.
    init?(_ command: Command) {
        guard case .transaction(let transaction) = command, var whole = transaction.query else {
            return nil
        }
        (asOf, use) = (transaction.asOf, transaction.useOfParts)
        switch whole.work {
        case .divide(let count): joiner = JoinedRanges(count: count)
        case .listColumns(let limit): joiner = JoinedColumns(keyLimit: limit)
        case .evaluate(var query, let format, let limit):
            query.scope.origin = query.scope.origin ?? whole.range
            let searches = exchange(&query.scope.searchesMembers, with: false)
            let keys = whole.range.intersection(query.keyBounds)
            isReverse = query.keyOrder == .descending
            skipsKeys = query.keyOrder != nil || keys != whole.range || query.listedKeys != nil
            if skipsKeys, searches {
                skipsKeys = false
                joiner = MemberSearch(query, over: whole.range) { [query] in
                    Self.page(of: query, as: format, limit: limit, over: $0)
                }
            } else {
                joiner = Self.page(of: query, as: format, limit: limit, over: keys)
            }
            whole.range = keys
        }
        pieces = RangePieces(whole.isEmpty ? [] : [whole.range], in: .versioned)
        // A step checks the version itself.
        if case .version(let named) = asOf, !whole.isEmpty { version = named }
    }

    private static func page(
        of query: Query, as format: RowFormat, limit: Int?, over keys: KeyRange
    ) -> any StepJoiner {
        query.isGrouped || query.isSorted
            ? MergedSteps(query, as: format, limit: limit, over: keys)
            : FirstPage(query, as: format, limit: limit, over: keys)
    }

    /// Nil until the query has ended.
    var outcome: Outcome? {
        guard pieces.isDone, !isAskingForVersion else { return nil }
        guard failure == nil, let version else { return failure }
        var result = joiner.result
        // History: (1) the few rows that are read lack an optional member, (2) the client reports
        // a misspelt name.
        if skipsKeys || result.index != nil { result.missingColumns = [] }
        return .transaction(TransactionOutcome(version: version, results: [.queried(result)]))
    }

    /// A transaction for one region that may be sent now.
    mutating func nextStep(by map: RegionMap) -> (command: Command, piece: KeyRange)? {
        guard let version else {
            guard !isAskingForVersion, failure == nil else { return nil }
            isAskingForVersion = true
            return (.transaction(Transaction(then: [], asOf: asOf)), .empty)
        }
        guard let piece = pieces.next(by: map, limit: joiner.stepsAtOnce, reverse: isReverse) else {
            return nil
        }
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
            if failure == nil, !joiner.isComplete {
                let rests = joiner.add(result, of: piece)
                pieces.add(isReverse ? rests.reversed() : rests)
            }
        } else if let outcome {
            pieces.finishPiece()
            if case .notUnderstood? = outcome.refusal { joiner.meetOutdatedStore() }
            if !joiner.isComplete { failure = failure ?? outcome }
        } else {
            pieces.putBack(piece)
        }
        if failure != nil || joiner.isComplete { pieces.stop() }
        if failure == nil, pieces.isDone { pieces.add(joiner.nextRound()) }
    }
}
