/// Passes the `WantedEntries` of a section, and pays for them with the credit of a `QueryScan`.
internal import Base
internal import QueryEngine
internal import Storage

struct EntryWalk {
    /// What has become of a candidate.
    enum Verdict {
        case taken
        /// It is taken, and further entries are wanted only within this window.
        case narrows(KeyRange)
        /// Its row has a later version.
        case replaced
        /// The walk has to pause before it.
        case refused
        /// It is taken, and no further one is needed.
        case suffices
    }

    typealias Visitor = (Candidate, inout QueryScan) throws(Interruption) -> Verdict

    enum Ending {
        case complete
        /// The walk has not dealt with this entry.
        case paused(entry: Key)
        /// The scan has to finish the step.
        case overtaken
    }

    var scan: QueryScan
    /// The first entry that is newer than the query, since this was last reset.
    var laterEntry: Key?
    /// The candidates that it has proposed.
    private(set) var candidateCount = 0
    private let reader: VersionReader
    /// No scan competes with an index that the query names, so its walk needs a limit of its own.
    private let isNamed: Bool
    private var (entriesMax, looksLeft) = (Int.max, Int.max)
    private var meter = ReadMeter()
    /// During a search: the looks that it may spend without finding a run, and the step's
    /// `extraLooks` at which they are spent.
    private var patience: (looks: Int, end: Int)?

    /// The deleted entries that the engine passes in the time of a look, and in a first seek.
    private static let deletionsPerLook = 4 * Limits.costPerSeek
    private static let deletionsAtFirst = 1_024
    /// The unwanted entries in a row after which the walk seeks. They add a quarter to that seek.
    static let stepsBeforeSeek = Limits.costPerSeek / 4
    /// The candidates after which it asks for a known run: half of the shortest one.
    private static let candidatesPerQuestion = 8
    /// The looks that a replaced row may cost a search: its point read, and the seeks of a crowd.
    private static let looksPerReplacedRow = 4

    init(isNamed: Bool, beside scan: QueryScan, by reader: VersionReader) {
        (self.isNamed, self.scan, self.reader) = (isNamed, scan, reader)
    }

    var entryCount: Int { meter.recordCount }

    /// Lets the walk pause after this much work in the entries from now on.
    mutating func allow(looks: Int?) {
        looksLeft = looks ?? .max
        if isNamed { entriesMax = entryCount + reader.limits.versionsPerQueryStep }
    }

    /// Visits the candidates among the entries, from a stored key on.
    mutating func pass(
        _ wanted: WantedEntries, from start: Key = .least, _ visit: Visitor
    ) throws(Interruption) -> Ending {
        var walk = Progress(
            wanted: wanted, rest: wanted.span.intersection(KeyRange(start: start)),
            replaced: ReplacedEntries(
                in: reader.view, at: reader.version, isReverse: wanted.isReverse))
        var deletionsMax = isNamed ? nil : Self.deletionsAtFirst
        var hasSought = false
        while !walk.rest.isEmpty, walk.ending == nil {
            // No run begins behind an intent of the same row, where its commit will add an entry.
            if !wanted.isReverse, walk.isDecided || walk.last.isEmpty,
                let end = walk.replaced.skip(from: walk.rest.start)
            {
                (walk.rest.start, walk.expectsRuns) = (end, true)
            } else if wanted.isReverse, walk.pending == nil, let end = walk.rest.end,
                let start = walk.replaced.skip(from: end)
            {
                (walk.rest.end, walk.expectsRuns) = (start, true)
            }
            guard !walk.rest.isEmpty else { break }
            guard try look() else { return abandon(&walk) }
            hasSought = true
            let outcome = try seek(walk.rest, reverse: wanted.isReverse, deletionsMax) {
                (own, key, record) throws(Interruption) in
                try own.step(key, record, &walk, visit)
            }
            guard outcome != .complete, walk.ending == nil else { break }
            // History: (1) the cleanup deletes the entries of a queue's finished jobs, (2) until a
            // compaction, each seek passes all those deletions, (3) the scan never gets its turn.
            if outcome == .notCached, let passed = deletionsMax {
                let looks = passed / Self.deletionsPerLook
                guard try scan.pay(looks: looks) else { return abandon(&walk) }
                walk.replaced.pass(cost: passed)
                deletionsMax = 2 * passed
            }
            guard try resume(&walk) else { return abandon(&walk) }
        }
        if walk.ending == nil { try decidePending(&walk, visit) }
        if walk.ending == nil || wanted.isReverse, let end = walk.rest.end {
            walk.replaced.end(at: end, savesSeek: wanted.areAllOdd && hasSought)
        }
        return walk.ending ?? .complete
    }

    /// Reports the runs among the entries. Returns false if the credit is spent.
    /// - Parameter looks: the work after which it ends, counted from the last run.
    mutating func search(_ wanted: WantedEntries, patience looks: Int) throws(Interruption) -> Bool
    {
        allow(looks: nil)
        patience = (looks, scan.progress.extraLooks + looks)
        defer { patience = nil }
        let ending = try pass(wanted) { (candidate, scan) throws(Interruption) in
            try scan.isReplaced(candidate).map { $0 ? .replaced : .taken } ?? .refused
        }
        if case .overtaken = ending { return false }
        return true
    }

    /// Whether a search goes on. A run that is still too short may become long enough.
    private mutating func isPatient(in run: ReplacedEntries) -> Bool {
        guard let looks = patience?.looks else { return true }
        let spent = scan.progress.extraLooks
        if run.isLong { patience?.end = spent + looks + Self.looksPerReplacedRow }
        let grace = Self.looksPerReplacedRow * (run.cost / Limits.costPerSeek)
        return spent - grace <= patience?.end ?? .max
    }

    /// Keeps the run of a walk that is overtaken between two seeks.
    private func abandon(_ walk: inout Progress) -> Ending {
        walk.replaced.end(at: Key(walk.last))
        return .overtaken
    }

    /// Every query evaluates the odd rows, because they may belong to its result, or fail it. Most
    /// sections are known to have none.
    mutating func passOddEntries(
        of rows: KeyRange, in choice: IndexChoice, from start: Key = .least, _ visit: Visitor
    ) throws(Interruption) -> Ending {
        let all = choice.section.oddEntries
        var known = ReplacedEntries(in: reader.view, at: reader.version)
        if let end = known.skip(from: all.start), KeyRange(end: end).covers(all) {
            return .complete
        }
        var odd = WantedEntries([CellRanges(only: IndexSection.oddCells)], of: rows, in: choice)
        odd.areAllOdd = rows.intersection(choice.rows) == choice.section.keys
        return try pass(odd, from: start, visit)
    }

    /// Reports entries whose rows a scan has found replaced.
    func report(replaced entries: KeyRange, count: Int) {
        guard let end = entries.end, !entries.isEmpty else { return }
        var replaced = ReplacedEntries(in: reader.view, at: reader.version)
        _ = replaced.skip(from: entries.start)
        replaced.pass(cost: count * Limits.costPerSeek)
        replaced.end(at: end)
    }

    /// Finds the keys of the next seek. Returns false if the walk is overtaken.
    private mutating func resume(_ walk: inout Progress) throws(Interruption) -> Bool {
        let crowded = walk.crowded.take()
        if let crowded {
            // The second seek is needed only behind entries that are newer than the query.
            for start in [crowded, VersionedSpace.key(crowded.bytes, at: reader.version)] {
                guard try look() else { return false }
                let entries = KeyRange(start: start, end: crowded.prefixSuccessor)
                walk.pending = nil
                _ = try seek(entries, reverse: false, nil) {
                    (_, key, record) throws(Interruption) in
                    walk.pending = try walk.wanted.choice.candidate(key, record)
                    return .stop
                }
                guard let newest = walk.pending, newest.version > reader.version else { break }
                laterEntry = laterEntry ?? Key(walk.last)
                walk.replaced.end(at: crowded)
            }
        }
        let goal = crowded ?? walk.goal.take()
        guard goal != nil || !walk.last.isEmpty else { return true }
        walk.rest = walk.rest.intersection(
            walk.wanted.isReverse
                ? KeyRange(end: goal ?? Key(walk.last))
                : KeyRange(start: goal ?? Key(walk.last).successor))
        return true
    }

    private mutating func seek(
        _ entries: KeyRange, reverse: Bool, _ deletionsMax: Int?,
        _ step: (inout EntryWalk, UnsafeRawBufferPointer, UnsafeRawBufferPointer)
            throws(Interruption) -> ScanStep
    ) throws(Interruption) -> ScanOutcome {
        let (view, tier) = (reader.view, reader.tier)
        var failure: Interruption?
        func visit(_ key: UnsafeRawBufferPointer, _ record: UnsafeRawBufferPointer) -> ScanStep {
            do throws(Interruption) {
                return try step(&self, key, record)
            } catch {
                failure = error
                return .stop
            }
        }
        let outcome: ScanOutcome
        do throws(StorageError) {
            outcome =
                tier == .cached
                ? try view.scan(.raw, entries, reverse: reverse, tier: tier, visit)
                : try view.scan(entries, reverse: reverse, deletionsMax: deletionsMax, visit)
        } catch {
            throw .storage(error)
        }
        if let failure { throw failure }
        // Only on a thread that may block does that outcome stand for many deletions.
        guard outcome != .notCached || tier == .disk else { throw .ruling(.notCached) }
        return outcome
    }

    // Hot path: every entry that a query passes.
    private mutating func step(
        _ key: UnsafeRawBufferPointer, _ record: UnsafeRawBufferPointer, _ walk: inout Progress,
        _ visit: Visitor
    ) throws(Interruption) -> ScanStep {
        // The index pays for each look, which may advance the scan.
        var looks = 0
        meter.pass(key, record) {
            looks += 1
            return true
        }
        for _ in 0..<looks where try !look() { return end(&walk, before: key, as: .overtaken) }
        if walk.goal != nil, !walk.hasReachedGoal(key) { return walk.stepsLeft > 0 ? .more : .stop }
        let shared = UnsafeRawBufferPointer(rebasing: key.dropLast(VersionGroup.orderCount))
        if walk.last.prefix(shared.count).withUnsafeBytes({ compareBytes($0, shared) == 0 }) {
            walk.adjacentCount += 1
        } else {
            try decidePending(&walk, visit)
            guard walk.ending == nil else { return .stop }
            // The pending row may have led into a known run.
            if walk.goal != nil, !walk.hasReachedGoal(key) { return .more }
            guard entryCount <= entriesMax, looksLeft >= 0,
                patience == nil || isPatient(in: walk.replaced)
            else { return end(&walk, before: key, as: .paused(entry: Key(Bytes(key)))) }
            guard walk.wanted.contains(key) else { return leave(key, &walk) }
            (walk.adjacentCount, walk.isDecided) = (0, false)
        }
        walk.last.replaceSubrange(walk.last.indices, with: key)
        if walk.isDecided {
            walk.replaced.pass(cost: 1)
        } else if case let candidate = try walk.wanted.choice.candidate(key, record),
            candidate.version <= reader.version
        {
            guard walk.wanted.isReverse else { return try decide(candidate, key, &walk, visit) }
            walk.pending = candidate
        } else {
            // The entry of an intent is above every version, like the intent itself.
            laterEntry = laterEntry ?? Key(Bytes(key))
            walk.replaced.end(at: Key(Bytes(key)))
        }
        return walk.adjacentCount < Limits.costPerSeek
            ? .more : leave(crowded: Bytes(shared), &walk)
    }

    private mutating func decide(
        _ candidate: Candidate, _ key: UnsafeRawBufferPointer, _ walk: inout Progress,
        _ visit: Visitor
    ) throws(Interruption) -> ScanStep {
        if mayMeetRun(walk), walk.skipsRun(from: Key(Bytes(key))) { return .more }
        walk.isDecided = true
        candidateCount += 1
        switch try visit(candidate, &scan) {
        case .taken: walk.replaced.end(at: Key(Bytes(key)))
        case .narrows(let window):
            walk.replaced.end(at: Key(Bytes(key)))
            walk.wanted.narrow(to: window)
            guard walk.wanted.contains(key) else { return leave(key, &walk) }
        case .replaced:
            if !exchange(&walk.expectsRuns, with: true) {
                _ = walk.replaced.skip(from: Key(Bytes(key)))
            }
            walk.replaced.pass(cost: Limits.costPerSeek)
        case .refused: return end(&walk, before: key, as: .paused(entry: Key(Bytes(key))))
        case .suffices: return end(&walk, before: key, as: .complete)
        }
        return .more
    }

    private mutating func decidePending(_ walk: inout Progress, _ visit: Visitor)
        throws(Interruption)
    {
        guard let candidate = walk.pending.take() else { return }
        candidateCount += 1
        switch try visit(candidate, &scan) {
        case .replaced:
            walk.replaced.pass(cost: Limits.costPerSeek + walk.adjacentCount)
            walk.expectsRuns = true
        case .taken: walk.replaced.end(at: Key(walk.last))
        case .narrows(let window):
            walk.replaced.end(at: Key(walk.last))
            walk.wanted.narrow(to: window)
        case .refused: walk.ending = .paused(entry: Key(walk.last))
        case .suffices: walk.ending = .complete
        }
        guard walk.ending == nil, mayMeetRun(walk) else { return }
        _ = walk.skipsRun(from: Key(Bytes(walk.last.dropLast(VersionGroup.orderCount))))
    }

    /// A walk that only collects candidates meets no replaced one, so it also asks now and then.
    @inline(__always)
    private func mayMeetRun(_ walk: borrowing Progress) -> Bool {
        walk.expectsRuns || (candidateCount + 1).isMultiple(of: Self.candidatesPerQuestion)
    }

    /// Heads for the next wanted entry.
    private func leave(_ key: UnsafeRawBufferPointer, _ walk: inout Progress) -> ScanStep {
        walk.replaced.end(at: Key(Bytes(key)))
        guard let goal = walk.wanted.goal(after: key) else {
            return end(&walk, before: key, as: .complete)
        }
        (walk.goal, walk.stepsLeft) = (goal, Self.stepsBeforeSeek)
        return .more
    }

    /// Seeks instead of stepping over further entries with these cells and this row.
    private func leave(crowded shared: Bytes, _ walk: inout Progress) -> ScanStep {
        if walk.wanted.isReverse {
            walk.crowded = Key(shared)
        } else {
            walk.goal =
                walk.isDecided
                ? Key(shared).prefixSuccessor : VersionedSpace.key(shared, at: reader.version)
        }
        return .stop
    }

    private func end(
        _ walk: inout Progress, before key: UnsafeRawBufferPointer, as ending: Ending
    ) -> ScanStep {
        walk.replaced.end(at: Key(Bytes(key)))
        walk.ending = ending
        return .stop
    }

    /// Accounts for a unit of work. Returns false if the walk is overtaken.
    private mutating func look() throws(Interruption) -> Bool {
        guard try scan.pay(looks: 1) else { return false }
        guard reader.isWanted() else { throw .ruling(.unwanted) }
        looksLeft -= 1
        return true
    }
}

extension IndexChoice {
    fileprivate func candidate(
        _ key: UnsafeRawBufferPointer, _ record: UnsafeRawBufferPointer
    ) throws(Interruption) -> Candidate {
        do throws(DecodeError) {
            let entry = try IndexSection.entry(key, record, after: section.prefix.count)
            return Candidate(row: entry.row, version: entry.version)
        } catch {
            throw .storage(.corrupt("an entry of the index \(section.definition.name): \(error)"))
        }
    }
}
