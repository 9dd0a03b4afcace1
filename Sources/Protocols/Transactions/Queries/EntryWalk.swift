/// Passes the entries of a section, and pays for them with the credit of a `QueryScan`.
internal import Base
internal import Storage

struct EntryWalk {
    /// Returns false to pause before a candidate.
    typealias Visitor = (Candidate, inout QueryScan) throws(Interruption) -> Bool

    enum Ending {
        case complete
        /// The walk has not dealt with this entry.
        case paused(entry: Key, row: Key)
        /// The scan has to finish the step.
        case overtaken
    }

    var scan: QueryScan
    private let section: IndexSection
    private let reader: VersionReader
    /// No scan competes with an index that the query names. Its walk pauses at `entriesMax`.
    private let isNamed: Bool
    private var entriesMax: Int
    private var meter = ReadMeter()
    /// The last entry, the number of earlier entries with the same cells and row, and whether that
    /// row is decided: it is out of range, or has had its candidate.
    private var last = Bytes()
    private var adjacentCount = 0
    private var isDecided = false
    private var ending: Ending?
    /// Where the walk continues with a seek.
    private var target: Key?

    /// The deleted entries that the engine passes in the time of a look, and in a first seek.
    private static let deletionsPerLook = 4 * Limits.costPerSeek
    private static let deletionsAtFirst = 1_024

    init(_ section: IndexSection, isNamed: Bool, beside scan: QueryScan, by reader: VersionReader) {
        (self.section, self.isNamed, self.scan, self.reader) = (section, isNamed, scan, reader)
        entriesMax = reader.limits.versionsPerQueryStep
    }

    var entryCount: Int { meter.recordCount }

    /// Lets a walk that has paused pass as many entries again.
    mutating func extend() { entriesMax = entryCount + reader.limits.versionsPerQueryStep }

    /// Visits the candidates among these entries, if their rows are within `rows`.
    mutating func pass(
        _ entries: KeyRange, of rows: KeyRange, _ visit: Visitor
    ) throws(Interruption) -> Ending {
        var rest = entries
        var deletionsMax = isNamed ? nil : Self.deletionsAtFirst
        (last, ending) = ([], nil)
        while !rest.isEmpty {
            guard try look() else { return .overtaken }
            let outcome = try seek(rest, of: rows, deletionsMax: deletionsMax, visit)
            if let ending { return ending }
            guard outcome != .complete else { break }
            rest.start = target.take() ?? max(rest.start, Key(last).successor)
            // History: (1) the cleanup deletes the entries of a queue's finished jobs, (2) until a
            // compaction, each seek passes all those deletions, (3) the scan never gets its turn.
            if outcome == .notCached, let passed = deletionsMax {
                let looks = passed / Self.deletionsPerLook
                guard try scan.pay(looks: looks) else { return .overtaken }
                deletionsMax = 2 * passed
            }
        }
        return .complete
    }

    private mutating func seek(
        _ entries: KeyRange, of rows: KeyRange, deletionsMax: Int?, _ visit: Visitor
    ) throws(Interruption) -> ScanOutcome {
        let view = reader.view
        var failure: Interruption?
        let outcome: ScanOutcome
        do throws(StorageError) {
            outcome = try view.scan(entries, reverse: false, deletionsMax: deletionsMax) {
                key, record in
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
        // The index pays for each look, which may advance the scan.
        var looks = 0
        meter.pass(key, record) {
            looks += 1
            return true
        }
        for _ in 0..<looks where try !look() { return ending = .overtaken }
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
            guard try visit(Candidate(row: entry.row, version: entry.version), &scan) else {
                return ending = .paused(entry: Key(last), row: entry.row)
            }
        } else if adjacentCount >= Limits.costPerSeek {
            target =
                isDecided
                ? Key(Bytes(shared)).prefixSuccessor
                : VersionedSpace.key(Bytes(shared), at: reader.version)
        }
    }

    /// Accounts for a unit of work. Returns false if the walk is overtaken.
    private mutating func look() throws(Interruption) -> Bool {
        guard try scan.pay(looks: 1) else { return false }
        guard reader.isWanted() else { throw .ruling(.unwanted) }
        return true
    }
}
