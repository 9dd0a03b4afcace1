/// Passes the entries of a section, while a scan of the same rows keeps pace.
///
/// No estimate can tell what an index will cost: its entries may all be replaced, or another
/// condition may exclude their rows. So beyond an allowance, each unit of cost lets the scan
/// advance by two, and the walk ends as soon as that scan has the answer.
internal import Base
internal import Storage

struct EntryWalk {
    /// Returns the cost of dealing with a candidate, or nil to pause before it.
    typealias Visitor = (Candidate) throws(Interruption) -> Int?

    enum Ending {
        case complete
        /// The walk has not dealt with this entry.
        case paused(entry: Key, row: Key)
        case overtaken
    }

    var scan: QueryScan
    private let section: IndexSection
    private let reader: VersionReader
    /// No scan competes with an index that the query names. Its walk pauses at `entriesMax`.
    private let isNamed: Bool
    private var entriesMax: Int
    private(set) var entryCount = 0
    /// The cost so far, less the allowance.
    private var excess: Int
    /// The last entry, the earlier ones with its cells and its row, and whether one was old enough.
    private var last = Bytes()
    private var adjacentCount = 0
    private var isDecided = false
    private var ending: Ending?
    /// Where the walk continues with a seek.
    private var target: Key?

    /// The deleted entries that the engine passes for one unit of cost.
    private static let deletionsPerCost = 4

    init(_ section: IndexSection, isNamed: Bool, beside scan: QueryScan, by reader: VersionReader) {
        (self.section, self.isNamed, self.scan, self.reader) = (section, isNamed, scan, reader)
        entriesMax = reader.limits.versionsPerQueryStep
        excess = -min(Limits.indexAllowance, entriesMax)
    }

    /// Lets a walk that has paused pass as many entries again.
    mutating func extend() { entriesMax = entryCount + reader.limits.versionsPerQueryStep }

    /// Visits the candidates among these entries, if their rows are within `rows`.
    mutating func pass(
        _ entries: KeyRange, of rows: KeyRange, _ visit: Visitor
    ) throws(Interruption) -> Ending {
        var rest = entries
        var deletionsMax = isNamed ? nil : Self.deletionsPerCost * Limits.indexAllowance
        (last, ending) = ([], nil)
        while !rest.isEmpty {
            guard reader.isWanted() else { throw .ruling(.unwanted) }
            try spend(Limits.costPerSeek)
            if let ending { return ending }
            let outcome = try seek(rest, of: rows, deletionsMax: deletionsMax, visit)
            if let ending { return ending }
            guard outcome != .complete else { break }
            rest.start = target.take() ?? max(rest.start, Key(last).successor)
            // History: (1) the cleanup deletes the entries of a queue's finished jobs, (2) until a
            // compaction, each seek passes all those deletions, (3) the scan never gets its turn.
            if outcome == .notCached, let passed = deletionsMax {
                try spend(passed / Self.deletionsPerCost)
                deletionsMax = 2 * passed
            }
        }
        return ending ?? .complete
    }

    private mutating func seek(
        _ entries: KeyRange, of rows: KeyRange, deletionsMax: Int?, _ visit: Visitor
    ) throws(Interruption) -> ScanOutcome {
        let view = reader.view
        var failure: Interruption?
        let outcome: ScanOutcome
        do throws(StorageError) {
            outcome = try view.scan(entries, deletionsMax: deletionsMax) { key, record in
                do throws(Interruption) {
                    try step(key, record, of: rows, visit)
                } catch {
                    failure = error
                }
                return failure == nil && ending == nil && target == nil ? .more : .stop
            }
        } catch {
            throw .storage(error)
        }
        if let failure { throw failure }
        return outcome
    }

    // Hot path: every entry that a query passes.
    private mutating func step(
        _ key: UnsafeRawBufferPointer, _ record: UnsafeRawBufferPointer, of rows: KeyRange,
        _ visit: Visitor
    ) throws(Interruption) {
        entryCount += 1
        if entryCount.isMultiple(of: Limits.visitsPerLook), !reader.isWanted() {
            throw .ruling(.unwanted)
        }
        let entry: IndexEntry
        do throws(DecodeError) {
            entry = try section.entry(key, record)
        } catch {
            throw .storage(.corrupt("an entry of the index \(section.definition.name): \(error)"))
        }
        let shared = UnsafeRawBufferPointer(rebasing: key.dropLast(VersionGroup.orderCount))
        if last.prefix(shared.count).withUnsafeBytes({ compareBytes($0, shared) == 0 }) {
            adjacentCount += 1
        } else if isNamed, entryCount > entriesMax {
            return ending = .paused(entry: Key(Bytes(key)), row: entry.row)
        } else {
            (adjacentCount, isDecided) = (0, !rows.contains(entry.row))
        }
        last.replaceSubrange(last.indices, with: key)
        // The entry of an intent is above every version, like the intent itself.
        if !isDecided, entry.version <= reader.version {
            isDecided = true
            guard let cost = try visit(Candidate(row: entry.row, version: entry.version)) else {
                return ending = .paused(entry: Key(last), row: entry.row)
            }
            excess += cost
        } else if adjacentCount >= Limits.costPerSeek {
            target =
                isDecided
                ? Key(Bytes(shared)).prefixSuccessor
                : VersionedSpace.key(Bytes(shared), at: reader.version)
        }
        try spend(1)
    }

    private mutating func spend(_ cost: Int) throws(Interruption) {
        excess += cost
        guard !isNamed, excess > 0 else { return }
        try scan.keepPace(with: excess * Limits.scanPerIndexCost)
        if scan.hasEnded { ending = .overtaken }
    }
}
