/// Reads the row of each entry at once, until no further entry can change the result.
internal import Base
internal import QueryEngine
internal import QuerySyntax

extension IndexedStep {
    /// The number of entries for which point reads leave credit. Otherwise the point reads would
    /// use up the credit of a small table, whose rows are soon held anyway.
    private static let reservedEntries = 128

    /// - Parameter budget: the rows that a rival of other routes may read.
    /// - Returns: nil if that is not enough, or if the scan has to finish the step.
    mutating func readInIndexOrder(
        through route: IndexRoute, budget: Int?
    ) throws(Interruption) -> QueryResult? {
        // The gateway may ask again, and both steps together must stay within the credit.
        if let few = query.scope.rowsAtFirst, route.isOrdered, query.scope.position == nil,
            walk.scan.mayBeRepeated(after: few + Limits.looksOfEmptyScan)
        {
            guard var result = try read(few, through: route, budget: budget) else { return nil }
            guard result.sortedRows.count == few else { return result }
            if result.position == nil, walk.scan.mayBeRepeated(after: 0) {
                result.looksUntilCut = walk.scan.lostLooks
                return result
            }
        }
        let asPage = query.scope.isOnlyStep && route.plan?.givesPage == true
        let limit = route.isOrdered ? wantedCount : .max
        return try read(limit, through: route, budget: budget, asPage: asPage)
    }

    /// - Parameter asPage: whether the rows are written at once, unless an odd one is among them.
    private mutating func read(
        _ limit: Int, through route: IndexRoute, budget: Int?, asPage: Bool = false
    ) throws(Interruption) -> QueryResult? {
        let section = route.choices[0].section
        // The step that continues at a position must find the same route again.
        let hasPositions =
            query.namedIndex != nil && budget == nil && route.choices[0] === routes[0].choices[0]
            && route.plan.map { $0.order?.isBackwards != true } == true
        guard let start = IndexPosition(query.scope.position, in: section),
            hasPositions || query.scope.position == nil
        else { return .lostPosition }
        var rows = ProposedRows(
            evaluation: reader.evaluation(of: query, as: format, limit: rowLimit),
            foundCount: start.foundCount, readsLeft: budget ?? .max,
            reserve: 2 * min(limit, Self.reservedEntries / 2) / Limits.costPerSeek,
            seen: route.plan == nil ? [] : nil, writesPage: asPage)
        if route.isOrdered { rows.evaluation.expectOrder(limit: limit) }
        walk.allow(looks: budget.map(Self.looksInEntries))
        var ending = EntryWalk.Ending.complete
        for choice in route.choices {
            guard case .complete = ending else { break }
            let count = route.plan?.givesOrder == true ? limit : nil
            ending = try pass(choice, from: start.entry, into: &rows, stoppingAt: count)
        }
        var position: IndexPosition?
        switch ending {
        case .overtaken: return nil
        case .paused where rows.writesPage && (hasPositions || rows.evaluation.isFull):
            // Only sorted rows can be merged with those of a further step.
            return try read(limit, through: route, budget: budget)
        case .paused(let entry) where !rows.evaluation.hasFailed:
            // A later scan could not tell which rows the index has already given.
            guard hasPositions, !walk.scan.isOverdue else { return nil }
            position = IndexPosition(entry: entry, foundCount: rows.foundCount)
        case .paused, .complete: break
        }
        var result = rows.evaluation.result
        (result.index, result.next) = (route.name, nil)
        result.position = position?.encoded(in: section)
        return result
    }

    /// - Parameter count: the rows after which the walk ends, if they come exactly in their order.
    private mutating func pass(
        _ choice: IndexChoice, from start: Key, into rows: inout ProposedRows,
        stoppingAt count: Int?
    ) throws(Interruption) -> EntryWalk.Ending {
        // Odd rows may stand anywhere in the order, so they do not count towards the limit.
        var ending = try walk.passOddEntries(of: range, in: choice, from: start) {
            (candidate, scan) throws(Interruption) in try rows.add(candidate, by: &scan)
        }
        rows.writesPage = rows.writesPage && rows.evaluation.matchedCount == 0
        if rows.writesPage { rows.evaluation.expectPage() }
        for leg in choice.plan.order?.legs ?? [.forwards] {
            guard case .complete = ending else { break }
            let entries = choice.entries(of: range, leg: leg, before: rows.evaluation.cutoff)
            ending = try walk.pass(entries, from: start) { (candidate, scan) throws(Interruption) in
                let before = rows.evaluation.matchedCount
                let verdict = try rows.add(candidate, by: &scan)
                guard case .taken = verdict, rows.evaluation.matchedCount > before else {
                    return verdict
                }
                rows.foundCount += 1
                if let count { return rows.foundCount < count ? .taken : .suffices }
                guard choice.plan.order != nil, let cutoff = rows.evaluation.cutoff else {
                    return .taken
                }
                return .narrows(choice.window(of: leg, before: cutoff))
            }
        }
        return ending
    }
}

private struct ProposedRows {
    var evaluation: QueryEvaluation
    /// The rows of ordinary entries that have met the conditions.
    var foundCount: Int
    var readsLeft: Int
    let reserve: Int
    /// The evaluated rows, if several choices may propose the same.
    var seen: Set<Key>?
    var writesPage: Bool
    /// The visible version of each row with replaced entries. A row that is a counter has
    /// thousands of such entries.
    var versions: [Key: Timestamp] = [:]
    var byteCount = 0

    /// An `EntryWalk.Visitor`.
    mutating func add(
        _ candidate: Candidate, by scan: inout QueryScan
    ) throws(Interruption) -> EntryWalk.Verdict {
        if let visible = versions[candidate.row], visible != candidate.version { return .replaced }
        guard seen?.contains(candidate.row) != true else { return .taken }
        let hasRoom = byteCount < Limits.candidateBytes
        guard readsLeft > 0, seen == nil || hasRoom,
            let read = try scan.evaluate(candidate, in: &evaluation, leaving: reserve), read.goesOn
        else { return .refused }
        readsLeft -= 1
        let isReplaced = read.visible != candidate.version
        if isReplaced ? hasRoom : seen != nil {
            byteCount += candidate.row.bytes.count + IndexedStep.bytesPerRow
            if isReplaced {
                versions[candidate.row] = read.visible
            } else {
                seen?.insert(candidate.row)
            }
        }
        return isReplaced ? .replaced : .taken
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
