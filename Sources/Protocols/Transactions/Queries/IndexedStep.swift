/// One step of a query through an index. The index only proposes rows, and the evaluation of a
/// scan judges them.
internal import Base
internal import QueryEngine
internal import QuerySyntax

struct IndexedStep {
    private let choice: IndexChoice
    private let query: Query
    private let blank: QueryEvaluation
    private let range: KeyRange
    private let reader: VersionReader
    private var walk: EntryWalk

    /// The candidates of an exact plan that are read together, and how fast their number grows.
    private static let batches = 8...4_096
    private static let batchFactor = 8
    /// The memory of a remembered row, besides the bytes of its key.
    private static let bytesPerRow = 48
    /// The number of entries for which point reads leave credit. Otherwise the point reads would
    /// use up the credit of a small table, whose rows are soon held anyway.
    private static let reservedEntries = 128

    init(
        _ query: Query, _ blank: QueryEvaluation, over range: KeyRange, through choice: IndexChoice,
        by reader: VersionReader
    ) {
        (self.query, self.blank, self.range) = (query, blank, range)
        (self.choice, self.reader) = (choice, reader)
        let steps = query.isGrouped || query.isSorted ? Limits.stepsBesideIndex : 1
        walk = EntryWalk(
            choice.section, isNamed: query.text.index != nil,
            beside: QueryScan(query, blank, over: range, by: reader, steps: steps), by: reader)
    }

    /// Whether a scan may end before its range does.
    private var stopsEarly: Bool { !query.isGrouped && (!query.isSorted || query.keyOrder != nil) }

    mutating func run() throws(Interruption) -> QueryResult {
        if query.text.index == nil {
            walk.scan.limitCredit(isFirst: range.start == query.scope.origin?.start)
        }
        if !stopsEarly { walk.scan.recallRows() }
        defer { walk.scan.reportRows() }
        guard !stopsEarly,
            choice.plan.givesOrder || query.text.index != nil && !choice.plan.isExact
        else { return query.scope.position == nil ? try readInKeyOrder() : .lostPosition }
        return try readInIndexOrder()
    }

    // MARK: The order of the keys

    /// Collects candidates, and lets the scan skip to them. So no row is read twice.
    private mutating func readInKeyOrder() throws(Interruption) -> QueryResult {
        // One more row shows whether there is a next page.
        let wanted = min(stopsEarly ? blank.rowLimit : .max, Self.batches.upperBound - 1) + 1
        var batch = max(wanted, Self.batches.lowerBound)
        repeat {
            guard let (candidates, keys) = try collect(batch: batch) else {
                return try walk.scan.finish()
            }
            if keys.overlaps(walk.scan.rest) {
                walk.scan.progress.index = choice.section.definition.name
            }
            try walk.scan.read(candidates, of: keys)
            batch = min(batch * Self.batchFactor, Self.batches.upperBound)
        } while !walk.scan.hasEnded && walk.entryCount < reader.limits.versionsPerQueryStep
        return walk.scan.isOverdue ? try walk.scan.finish() : walk.scan.result
    }

    /// Returns some next keys of the scan with all their candidates; nil if the scan has to answer.
    private mutating func collect(batch: Int) throws(Interruption) -> ([Candidate], KeyRange)? {
        var keys = walk.scan.rest
        var candidates: [Candidate] = []
        let isAscending = choice.plan.isExact && !walk.scan.isReverse
        let countMax = isAscending ? batch : reader.limits.versionsPerQueryStep
        for (isOdd, bounds) in [(false, choice.plan.bounds), (true, [.all])] {
            var (count, byteCount) = (0, 0)
            walk.extend()
            for bound in bounds {
                let entries =
                    isOdd ? choice.oddEntries(of: keys) : choice.entries(within: bound, of: keys)
                let ending = try walk.pass(entries, of: keys) { candidate, _ in
                    guard count < countMax, byteCount < Limits.candidateBytes else { return false }
                    count += 1
                    byteCount += candidate.row.bytes.count + Self.bytesPerRow
                    candidates.append(candidate)
                    return true
                }
                switch ending {
                case .complete: break
                case .paused(_, let row) where isAscending: keys.end = row
                case .paused, .overtaken: return nil
                }
            }
        }
        return (candidates, keys)
    }

    // MARK: The order of the index

    /// Reads the row of each entry at once, and stops at the limit if that is the query's order.
    private mutating func readInIndexOrder() throws(Interruption) -> QueryResult {
        guard let start = IndexPosition(query.scope.position, in: choice.section) else {
            return .lostPosition
        }
        let limit = choice.plan.givesOrder ? blank.rowLimit : .max
        // A short read cannot take a large limit, because a pause would lose the rows found so far.
        if reader.limits.isShortRead, limit > Limits.looksOfShortQueryStep {
            throw .ruling(.notCached)
        }
        var rows = ProposedRows(
            evaluation: blank, foundCount: start.foundCount,
            reserve: 2 * min(limit, Self.reservedEntries / 2) / Limits.costPerSeek)
        walk.scan.holdRows()
        var unread = KeyRange(start: start.entry)
        // Odd rows may stand anywhere in the order, so they do not count towards the limit.
        var ending = try walk.pass(choice.oddEntries(of: range).intersection(unread), of: range) {
            (candidate, scan) throws(Interruption) in
            try rows.add(candidate, isCounted: false, by: &scan)
        }
        if let (cells, row) = choice.plan.after {
            unread.start = max(unread.start, choice.section.key(cells: cells, row: row, at: .zero))
        }
        for bound in choice.plan.bounds {
            guard case .complete = ending else { break }
            let entries = choice.entries(within: bound, of: range).intersection(unread)
            ending = try walk.pass(entries, of: range) { (candidate, scan) throws(Interruption) in
                try rows.add(candidate, isCounted: true, by: &scan) && rows.foundCount < limit
            }
        }
        var position: IndexPosition?
        switch ending {
        case .overtaken: return try walk.scan.finish()
        case .paused(let entry, _) where rows.foundCount < limit && !rows.evaluation.hasFailed:
            // A later scan could not tell which rows the index has already given.
            if query.text.index == nil || walk.scan.isOverdue { return try walk.scan.finish() }
            position = IndexPosition(entry: entry, foundCount: rows.foundCount)
        case .paused, .complete: break
        }
        var result = rows.evaluation.result
        (result.index, result.next) = (choice.section.definition.name, nil)
        result.position = position?.encoded(in: choice.section)
        return result
    }

    private struct ProposedRows {
        var evaluation: QueryEvaluation
        /// The counted rows that have met the conditions.
        var foundCount: Int
        let reserve: Int
        /// The visible version of each row with replaced entries. A row that is a counter has
        /// thousands of such entries.
        var versions: [Key: Timestamp] = [:]
        var byteCount = 0

        /// An `EntryWalk.Visitor`.
        mutating func add(
            _ candidate: Candidate, isCounted: Bool, by scan: inout QueryScan
        ) throws(Interruption) -> Bool {
            if let visible = versions[candidate.row], visible != candidate.version { return true }
            let before = evaluation.matchedCount
            let read = try scan.evaluate(candidate, in: &evaluation, leaving: reserve)
            guard let read, read.goesOn else { return false }
            if read.visible != candidate.version, byteCount < Limits.candidateBytes {
                versions[candidate.row] = read.visible
                byteCount += candidate.row.bytes.count + IndexedStep.bytesPerRow
            }
            if isCounted { foundCount += evaluation.matchedCount - before }
            return true
        }
    }
}

/// Where a walk in the order of an index has paused. It is valid in every section of that index.
/// Frozen: another store may continue.
///
///     index id | rows found so far | the entry without the section's prefix
private struct IndexPosition {
    var entry = Key.least
    var foundCount = 0

    func encoded(in section: IndexSection) -> Bytes {
        var bytes = Bytes()
        bytes.appendUInt64(section.definition.id.rawValue)
        bytes.appendUInt64(UInt64(foundCount))
        return bytes + entry.bytes.dropFirst(section.prefix.count)
    }
}

extension IndexPosition {
    /// The start if there are no bytes, and nil if they are no position in this index.
    init?(_ bytes: Bytes?, in section: IndexSection) {
        guard let bytes else { return }
        var cursor = ByteCursor(bytes)
        // The query begins again if its position is damaged.
        guard let (id, count) = try? (cursor.readUInt64(), cursor.readUInt64()),
            id == section.definition.id.rawValue
        else { return nil }
        entry = Key(section.prefix + bytes.dropFirst(cursor.offset))
        foundCount = Int(UInt32(clamping: count))
    }
}

extension QueryResult {
    static var lostPosition: QueryResult {
        var result = QueryResult()
        result.isPositionLost = true
        return result
    }
}
