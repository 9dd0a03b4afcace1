/// One step of a query through indexes. An index only proposes rows, and the evaluation of a scan
/// judges them.
///
/// There are no statistics. If several routes fit, they take turns with a growing budget, and the
/// first that ends gives the answer. Counting entries costs a sixteenth of reading their rows.
internal import Base
internal import QueryEngine
internal import QuerySyntax

struct IndexedStep {
    let query: Query
    let format: RowFormat
    let rowLimit: Int
    let range: KeyRange
    let reader: VersionReader
    var walk: EntryWalk
    private(set) var routes: [IndexRoute]
    /// The route whose batch has covered the most keys in the last round.
    private var leader: IndexRoute?

    /// The memory of a remembered row, besides the bytes of its key.
    static let bytesPerRow = 48

    init(
        _ query: Query, as format: RowFormat, limit: Int?, over range: KeyRange,
        through routes: [IndexRoute], by reader: VersionReader
    ) {
        (self.query, self.format, rowLimit, self.range) = (query, format, limit ?? .max, range)
        (self.routes, self.reader) = (routes, reader)
        // The short read has tried them.
        if query.isResumed { self.routes.removeAll(where: \.isDoubtful) }
        // A position is one among the entries of the first route.
        if query.scope.position != nil { self.routes = Array(self.routes.prefix(1)) }
        let steps = query.isGrouped || query.isSorted ? Limits.stepsBesideIndex : 1
        walk = EntryWalk(
            isNamed: query.namedIndex != nil,
            beside: QueryScan(
                query, as: format, limit: limit, over: range, by: reader, steps: steps),
            by: reader)
    }

    /// The rows after which a walk in the order of the query may end.
    var wantedCount: Int { query.isGrouped ? 1 : rowLimit }
    /// Whether the scan has to finish the step.
    var isOvertaken: Bool { walk.scan.hasEnded || walk.scan.isOverdue }

    mutating func run() throws(Interruption) -> QueryResult {
        if query.namedIndex == nil {
            walk.scan.limitCredit(isFirst: range.start == query.scope.origin?.start)
        }
        if !query.stopsAtLimit { walk.scan.recallRows() }
        defer { walk.scan.reportRows() }
        if routes.contains(where: { [query] in Self.reads($0, inOrderFor: query) }) {
            // A short read cannot take many rows, because a pause would lose those found so far.
            let count =
                routes.contains(where: \.isOrdered) ? query.scope.rowsAtFirst ?? wantedCount : .max
            if reader.limits.isShortRead, count > Limits.looksOfShortQueryStep {
                throw .ruling(.notCached)
            }
            walk.scan.holdRows()
        } else if query.scope.position != nil {
            return .lostPosition
        }
        if query.isResumed || !query.stopsAtLimit { try searchAhead() }
        if let result = try race() { return result }
        guard let route = leader ?? routes.first, !isOvertaken else { return try finish() }
        guard Self.reads(route, inOrderFor: query) else {
            return try readInKeyOrder(through: route)
        }
        if let result = try readInIndexOrder(through: route, budget: nil) { return result }
        return try finish()
    }

    /// Lets the scan finish the step. A pause hands over the work so far, so it comes last.
    private mutating func finish() throws(Interruption) -> QueryResult {
        guard !reader.limits.isShortRead else {
            try searchBehind()
            return try walk.scan.finish()
        }
        let result = try walk.scan.finish()
        try searchBehind()
        return result
    }

    /// A named index may have more candidates than a step can sort by their keys.
    private static func reads(_ route: IndexRoute, inOrderFor query: Query) -> Bool {
        route.isOrdered
            || !query.stopsAtLimit && query.namedIndex != nil && route.plan?.isExact == false
    }

    // MARK: Rivals

    /// Returns the answer, or leaves the rest to the `leader`, or else to the first route.
    private mutating func race() throws(Interruption) -> QueryResult? {
        var budget = firstBatch
        if routes.contains(where: \.isOrdered) {
            budget = max(budget, 2 * min(wantedCount, Limits.candidatesPerRound.upperBound / 2))
        } else if routes.count > 1, budget >= Limits.candidatesAtFirst * Limits.roundFactor,
            let result = try round(budget: Limits.candidatesAtFirst)
        {
            return result
        }
        while routes.count > 1 || routes.first?.isDoubtful == true, !isOvertaken {
            if let result = try round(budget: budget) { return result }
            if budget >= Limits.doubtfulCandidates { routes.removeAll(where: \.isDoubtful) }
            guard budget < Limits.candidatesPerRound.upperBound else { break }
            budget = min(budget * Limits.roundFactor, Limits.candidatesPerRound.upperBound)
        }
        return nil
    }

    /// Gives each route a turn. Those that read few rows in vain come first, and others read rows
    /// only after all have counted their entries. Doubtful ones come last.
    private mutating func round(budget: Int) throws(Interruption) -> QueryResult? {
        let usual = routes.filter { !$0.isDoubtful }
        for route in usual where route.readsFewInVain {
            if let result = try readInIndexOrder(through: route, budget: budget) { return result }
        }
        let others = usual.filter { $0.isOrdered && !$0.readsFewInVain }
        let counted = usual.count > 1 ? usual : usual.filter { !$0.isOrdered }
        var best = try fewest(among: counted, count: others.isEmpty ? budget : 2 * budget)
        for route in others where best?.isComplete != true && !isOvertaken {
            if let result = try readInIndexOrder(through: route, budget: budget) { return result }
        }
        if best?.isComplete != true {
            let doubtful = try fewest(among: routes.filter(\.isDoubtful), count: budget)
            if let doubtful, best.map(doubtful.isBetter) != false { best = doubtful }
        }
        // A page may end before the keys of a batch do.
        guard let best, best.isComplete || query.stopsAtLimit else { return nil }
        if best.route.isOrdered, best.candidates.count > wantedCount {
            return try readInIndexOrder(through: best.route, budget: nil)
        }
        try read(best)
        leader = query.stopsAtLimit && !best.route.isDoubtful ? best.route : nil
        return nil
    }

    /// The batch that covers the most keys with the fewest candidates.
    private mutating func fewest(
        among rivals: [IndexRoute], count: Int
    ) throws(Interruption) -> Batch? {
        var (best, count) = (Batch?.none, count)
        let likely = query.scope.likelyIndex
        for route in rivals.filter({ $0.name == likely }) + rivals.filter({ $0.name != likely }) {
            guard count > Limits.candidatesUnrivalled, !isOvertaken else { break }
            guard let batch = try collect(through: route, count: count, isRival: true),
                best.map(batch.isBetter) != false
            else { continue }
            best = batch
            if batch.isComplete { count = batch.candidates.count }
        }
        return best
    }

    // MARK: The order of the keys

    /// Some next keys of the scan with all their candidates.
    private struct Batch {
        let route: IndexRoute
        var candidates: [Candidate] = []
        var keys: KeyRange
        var byteCount = 0
        /// Whether these are all keys that the scan has left.
        var isComplete = true
        /// The first entry that is newer than the query.
        var laterEntry: Key?

        func isBetter(than other: Batch) -> Bool {
            guard isComplete, other.isComplete else {
                return isComplete || !other.isComplete && !other.keys.covers(keys)
            }
            return candidates.count < other.candidates.count
        }

        /// - Parameters:
        ///   - count: the candidates that the batch should have in the end.
        ///   - countMax: those after which it is cut down to them.
        mutating func add(
            _ candidate: Candidate, count: Int, countMax: inout Int, isReverse: Bool
        ) -> EntryWalk.Verdict {
            candidates.append(candidate)
            byteCount += candidate.row.bytes.count + IndexedStep.bytesPerRow
            let isFull = byteCount >= Limits.candidateBytes
            guard candidates.count > countMax || isFull else { return .taken }
            guard route.isListed else { return .refused }
            keep(isFull ? min(count, candidates.count / 2) : count, isReverse: isReverse)
            countMax = 2 * count
            return .narrows(WantedEntries.encoded(keys))
        }

        /// Gives up the keys from the candidate after these on.
        private mutating func keep(_ count: Int, isReverse: Bool) {
            candidates = Candidate.ascending(candidates, within: keys)
            if isReverse { candidates.reverse() }
            if candidates.count > count {
                let next = candidates[count].row
                if isReverse { keys.start = next.successor } else { keys.end = next }
                candidates.removeLast(candidates.count - count)
                isComplete = false
            }
            byteCount = candidates.reduce(0) { $0 + $1.row.bytes.count + IndexedStep.bytesPerRow }
        }
    }

    /// One more row than the limit shows whether there is a next page.
    private var firstBatch: Int {
        let counts = Limits.candidatesPerRound
        let hasLimit = query.stopsAtLimit && rowLimit < counts.upperBound
        return max(hasLimit ? rowLimit + 1 : 0, counts.lowerBound)
    }

    /// Collects candidates, and lets the scan skip to them. So no row is read twice.
    private mutating func readInKeyOrder(
        through route: IndexRoute
    ) throws(Interruption) -> QueryResult {
        let countMax = Limits.candidatesPerRound.upperBound
        var count = query.stopsAtLimit && rowLimit < countMax ? firstBatch : countMax
        repeat {
            let allowed = route.isListed ? count : reader.limits.versionsPerQueryStep
            guard let batch = try collect(through: route, count: allowed, isRival: false) else {
                return try finish()
            }
            try read(batch)
            count = min(count * Limits.roundFactor, countMax)
        } while !walk.scan.hasEnded && walk.entryCount < reader.limits.versionsPerQueryStep
        try searchBehind(foundCount: walk.scan.matchedCount)
        var result = walk.scan.isOverdue ? try walk.scan.finish() : walk.scan.result
        if result.page.rowCount > 0 { result.uniqueIndex = route.uniqueIndex?.rawValue }
        return result
    }

    /// Returns nil if the route has more candidates, and cannot tell the first of them.
    private mutating func collect(
        through route: IndexRoute, count: Int, isRival: Bool
    ) throws(Interruption) -> Batch? {
        var batch = Batch(route: route, keys: walk.scan.rest)
        let isReverse = walk.scan.isReverse && route.isListed
        var countMax = count
        walk.allow(looks: isRival ? Self.looksInEntries(for: count) : nil)
        walk.laterEntry = nil
        for choice in route.choices {
            let entries = choice.entries(of: batch.keys, isReverse: isReverse)
            let ordinary = try walk.pass(entries) { candidate, _ in
                batch.add(candidate, count: count, countMax: &countMax, isReverse: isReverse)
            }
            guard case .complete = ordinary else { return nil }
            batch.laterEntry = walk.laterEntry
            let keys = batch.keys
            let odd = try walk.passOddEntries(of: keys, in: choice) { candidate, _ in
                batch.add(candidate, count: count, countMax: &countMax, isReverse: isReverse)
            }
            guard case .complete = odd else { return nil }
        }
        return batch
    }

    /// The work that a rival may spend on seeks and entries, for this many candidates.
    static func looksInEntries(for count: Int) -> Int { Limits.candidatesUnrivalled + count / 4 }

    private mutating func read(_ batch: Batch) throws(Interruption) {
        if batch.keys.overlaps(walk.scan.rest) { walk.scan.progress.index = batch.route.name }
        let matchedBefore = walk.scan.matchedCount
        try walk.scan.read(batch.candidates, of: batch.keys)
        if walk.scan.seen != nil, batch.route.plan?.isExact == true,
            batch.candidates.count > 2 * (walk.scan.matchedCount - matchedBefore)
        {
            reportRuns(
                among: batch.candidates, of: batch.keys, in: batch.route.choices[0],
                before: batch.laterEntry)
        }
        // If the cells decide all conditions, the entries before the first match are replaced.
        guard batch.candidates.count > 1, !walk.scan.isReverse, let plan = batch.route.plan,
            plan.isExact, plan.decidesAll
        else { return }
        let passed = KeyRange(end: walk.scan.rest.isEmpty ? nil : walk.scan.rest.start)
        let rows = batch.keys.intersection(passed).intersection(KeyRange(end: walk.scan.firstMatch))
        let entries = batch.route.choices[0].entries(of: rows).span
        walk.report(
            replaced: entries.intersection(KeyRange(end: batch.laterEntry)),
            count: batch.candidates.count { rows.contains($0.row) })
    }
}

extension QueryResult {
    static var lostPosition: QueryResult {
        var result = QueryResult()
        result.isPositionLost = true
        return result
    }
}
