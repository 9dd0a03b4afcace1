/// Manual compactions, which remove deleted and expired values.
///
/// They run in steps (`CompactionPlan`). A step starts only if there is enough space, because
/// RocksDB does not survive a full disk.
package import Base
private import CRocksDB
private import CRocksExtras
internal import Failpoints
private import Glibc
internal import Injection
package import Storage
private import Synchronization

extension RocksEngine {
    /// The delay before a step is repeated because RocksDB itself compacts some of its tables.
    /// Neither the C nor the C++ interface has a call that waits for the end of that compaction.
    private static let microsecondsBetweenTries: UInt32 = 10_000

    /// Rewrites the tables that overlap `range`, including the last level, so that deleted and
    /// expired values are removed. Blocks for a long time.
    /// - Parameter cuts: keys at which a new table starts.
    /// - Returns: false if steps were omitted because of a lack of space, stopped compactions or a
    ///   failure of the store.
    @discardableResult
    package func compact(_ family: ColumnFamily, _ range: KeyRange, cuts: [Key] = []) -> Bool {
        guard !range.isEmpty else { return true }
        options.failpoints.reached(.compactionBegin)
        let plan = CompactionPlan(
            tableFiles(of: family), in: range, overlapBytesMax: overlapBytesMax, cuts: cuts)
        return run(plan, on: family, .asManyAsPossible)
    }

    /// A later compaction merges one table with all tables that it overlaps, and has to stay below
    /// `compactionBytesMax`.
    var overlapBytesMax: UInt64 { UInt64(options.compactionBytesMax / 2) }

    enum WantedSteps {
        case asManyAsPossible
        /// Later steps are useless after one that was left out.
        case allOrStop
    }

    /// Carries out a plan, and returns false if it left out a step.
    /// - Parameter spareBytes: the space that has to stay free during a step.
    func run(
        _ plan: some CompactionSteps, on family: ColumnFamily, sparing spareBytes: UInt64 = 0,
        _ wanted: WantedSteps
    ) -> Bool {
        var plan = plan
        var files = tableFiles(of: family)
        var isComplete = true
        var outdated: CompactionStep?
        while true {
            var next = plan
            guard let step = next.next(files, baseLevel: baseLevel(of: family)) else { break }
            let outcome = take(step, of: family, sparing: spareBytes)
            files = tableFiles(of: family)
            if outcome == .outdated, step != outdated {
                // Plans the step again from the current tables.
                outdated = step
                continue
            }
            if outcome != .taken { isComplete = false }
            if !isComplete, wanted == .allOrStop { break }
            plan = next
        }
        return isComplete
    }

    package enum StepOutcome: Hashable, Sendable {
        case taken
        /// There was no space, compactions are stopped, or the step failed.
        case leftOut
        /// RocksDB itself has compacted some of the tables.
        case outdated
    }

    package func take(
        _ step: CompactionStep, of family: ColumnFamily, sparing spareBytes: UInt64 = 0
    ) -> StepOutcome {
        let byteCount = step.byteCount + max(step.laterByteCount, spareBytes)
        while !mayNotCompact, space.hasRoom(for: byteCount) {
            var error: ErrorText = nil
            let outcome = compact(step, of: family, &error)
            // RocksDB refuses writes if necessary, but counts only the failures of its own jobs.
            if let error {
                let failure = RocksStatus(consuming: error).error
                compactionFailures.withLock { $0 = ($0.count + 1, failure) }
            }
            switch outcome {
            case CROCKS_DONE: return .taken
            case CROCKS_GONE: return .outdated
            case CROCKS_BUSY: usleep(Self.microsecondsBetweenTries)
            default: return .leftOut
            }
        }
        return .leftOut
    }

    private func compact(
        _ step: CompactionStep, of family: ColumnFamily, _ error: inout ErrorText
    ) -> crocks_outcome {
        let bytes = step.cuts.flatMap(\.bytes)
        return withCChars(bytes) { start, _ in
            var offset = 0
            let cuts = step.cuts.map { key in
                defer { offset += key.bytes.count }
                return crocks_key(start: start + offset, count: key.bytes.count)
            }
            return crocks_compact(
                database.pointer, database.handle(of: family), step.tables, step.tables.count,
                Int32(step.level), UInt64(options.tableBytes), cuts, cuts.count, &error)
        }
    }

    /// Whether a compaction of the data or of the log may write `byteCount` bytes.
    package func hasRoom(for byteCount: UInt64) -> Bool { space.hasRoom(for: byteCount) }

    /// The same for a compaction that can wait, and so leaves space for RocksDB's own.
    package func hasSpareRoom(for byteCount: UInt64) -> Bool {
        !mayNotCompact && space.hasRoom(for: byteCount + spaceNeeds().compactionBytes)
    }

    /// The error of the last step that has failed since the previous call.
    package func takeCompactionFailure() -> StorageError? {
        compactionFailures.withLock { $0.unreported.take() }
    }

    var mayNotCompact: Bool {
        database.hasFailed || compactionsAreStopped.load(ordering: .relaxed)
    }

    /// The level to which RocksDB compacts level 0.
    package func baseLevel(of family: ColumnFamily) -> Int {
        Int(number("rocksdb.base-level", family))
    }

    /// The current tables of the family.
    package func tableFiles(of family: ColumnFamily) -> [TableFile] {
        guard let list = rocksdb_livefiles(database.pointer) else { fatalError("out of memory") }
        defer { rocksdb_livefiles_destroy(list) }
        return (0..<rocksdb_livefiles_count(list)).compactMap { index in
            guard let name = rocksdb_livefiles_column_family_name(list, index),
                String(cString: name) == family.rawValue,
                let file = rocksdb_livefiles_name(list, index)
            else { return nil }
            return TableFile(
                // "/000123.sst"
                number: UInt64(String(cString: file).filter(\.isNumber)) ?? 0,
                level: Int(rocksdb_livefiles_level(list, index)),
                least: key { rocksdb_livefiles_smallestkey(list, index, $0) },
                greatest: key { rocksdb_livefiles_largestkey(list, index, $0) },
                byteCount: UInt64(rocksdb_livefiles_size(list, index)))
        }
    }

    private func key(_ read: (UnsafeMutablePointer<Int>) -> UnsafePointer<CChar>?) -> Key {
        var count = 0
        guard let start = read(&count) else { return .least }
        return Key(Bytes(UnsafeRawBufferPointer(start: start, count: count)))
    }
}
