/// Deletes the keys of spans that no replica has, in steps between which other regions write.
///
/// Tables that lie within a span are dropped as a whole, and the remaining keys are deleted one by
/// one. Dropping a table bypasses views and flushes, so it needs two precautions:
/// - No view may be older than the erasure. It could be the source of a snapshot that still has
///   these keys.
/// - The data is flushed before. History: (1) a split gives keys to a child that this store does
///   not have, (2) their table is dropped, (3) a crash undoes the split, and the parent lacks keys.
package import Base
private import CRocksDB
package import Storage

package struct KeyErasure: Sendable {
    /// A span is compacted at once if it occupies this share of a full table. For less, rewriting
    /// the tables of its neighbours costs too much, and `GarbageCensus` decides.
    private static let tableShareCompacted = 64

    private let engine: RocksEngine
    private let ranges: [KeyRange]
    /// The parts of the spans that may still have keys; nil before the first step.
    private var rest: [KeyRange]?

    /// - Parameter ranges: in the raw family.
    package init(of ranges: [KeyRange], in engine: RocksEngine) {
        self.engine = engine
        self.ranges = ranges
    }

    package var isDone: Bool { rest?.isEmpty == true }

    /// Drops the tables, or deletes one portion of keys. Blocks.
    package mutating func step() throws(StorageError) {
        guard let range = rest?.last else {
            if rest == nil { try dropTables() }
            rest = rest ?? ranges
            return
        }
        let left = try engine.deletePortion(of: range).rest
        rest?.removeLast()
        if let left { rest?.append(left) }
    }

    func dropTables() throws(StorageError) {
        let begun = engine.openViews.newestSequence
        // RocksDB drops no table of level 0.
        let tables = engine.tableFiles(of: .raw).filter { $0.level > 0 }
        let spans = ranges.compactMap { range in
            tables.filter { range.contains($0.least) && range.contains($0.greatest) }
                .map(\.greatest).max().map { (first: range.start, last: $0) }
        }
        guard !spans.isEmpty else { return }
        try engine.flush()
        // Most views last for one read, and have ended during the flush.
        guard engine.openViews.oldestSequence ?? .max > begun else { return }
        let database = engine.database
        for (first, last) in spans {
            // Both bounds are inclusive, and the end of a span may be a key of the next region.
            try engine.changingTables { error in
                withCChars(first.bytes) { first, firstCount in
                    withCChars(last.bytes) { last, lastCount in
                        rocksdb_delete_file_in_range_cf(
                            database.pointer, database.handle(of: .raw), first, firstCount, last,
                            lastCount, error)
                    }
                }
            }
        }
    }

    /// Returns the space of the deleted keys, after the last step. What an open view still shows,
    /// or what finds no space to be compacted, is left to `GarbageCensus`. Blocks for a long time.
    package func reclaim() throws(StorageError) {
        let least = UInt64(engine.options.tableBytes / Self.tableShareCompacted)
        var large: [KeyRange] = []
        for range in ranges where try engine.approximateBytes(of: range) >= least {
            large.append(range)
        }
        guard !large.isEmpty, engine.hasSpareRoom(for: 0) else { return }
        try engine.flush()
        for range in large { engine.compact(.raw, range, cuts: range.borders) }
    }
}

extension RocksEngine {
    /// Deletes the raw keys and returns false if there were none. Blocks.
    @discardableResult
    package func deleteKeys(in range: KeyRange) throws(StorageError) -> Bool {
        var rest: KeyRange? = range
        var hasDeleted = false
        while let next = rest {
            let portion = try deletePortion(of: next)
            hasDeleted = hasDeleted || portion.count > 0
            rest = portion.rest
        }
        return hasDeleted
    }

    fileprivate func deletePortion(
        of range: KeyRange
    ) throws(StorageError) -> (count: Int, rest: KeyRange?) {
        guard !range.isEmpty else { return (0, nil) }
        let options = makeReadOptions(.disk)
        defer { rocksdb_readoptions_destroy(options) }
        rocksdb_readoptions_set_fill_cache(options, 0)
        var batch = WriteBatch()
        var rest: KeyRange?
        _ = try database.scan(.raw, range, false, options, .unlimited) { key, _ in
            guard batch.count < Limits.keysClearedAtOnce, batch.byteCount < Self.portionBytes else {
                rest = KeyRange(start: Key(Bytes(key)), end: range.end)
                return .stop
            }
            batch.delete(.raw, Key(Bytes(key)))
            return .more
        }
        try write(batch, sync: false)
        return (batch.count, rest)
    }

    /// The size of the keys in one portion, for which the writes of other regions wait.
    private static let portionBytes = 256 << 10

    /// Adds or drops tables of the raw family, which may change any key.
    func changingTables(_ call: (UnsafeMutablePointer<ErrorText>) -> Void) throws(StorageError) {
        try excludingWrites { () throws(StorageError) in
            try runs.changing(nil) { () throws(StorageError) in
                try records.changingAll { () throws(StorageError) in try calling(call) }
            }
        }
    }
}
