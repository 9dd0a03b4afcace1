/// Frees the space of deleted and expired values: passes the tables and their samples to
/// `GarbageCensus`, and runs the compactions that it chooses. Every call blocks.
package import Base
private import CRocksDB
private import CRocksExtras
internal import Raw
package import Storage

package struct GarbageCompaction: Sendable {
    /// A record of the sample that RocksDB has made.
    private struct StoredRecord: Sendable {
        var key: Key
        /// Nil for a deletion.
        var valueCount: Int?
        var weight: UInt64
    }

    private let engine: RocksEngine
    private var census: GarbageCensus
    /// RocksDB's number for the set of tables that the census knows.
    private var superVersion: UInt64?
    /// The samples of tables that earlier programs have written, which are expensive to repeat.
    private var samplesRead: [UInt64: [StoredRecord]] = [:]

    package init(_ engine: RocksEngine) {
        self.engine = engine
        census = GarbageCensus(
            fullTableBytes: UInt64(engine.options.tableBytes),
            overlapBytesMax: engine.overlapBytesMax)
    }

    /// Estimates the garbage of one table; returns false if none is due. A table that cannot be
    /// read counts as free of garbage until a newer one overlaps it.
    package mutating func sampleTable(at now: Instant) throws(StorageError) -> Bool {
        guard !engine.mayNotCompact else { return false }
        updateTables(at: now)
        guard let file = census.nextToSample(at: now) else { return false }
        var sample: [SampledRecord] = []
        defer { census.record(sample, of: file, sequence: engine.openViews.newestSequence) }
        do throws(StorageError) {
            sample = try compare(storedSample(of: file))
        } catch {
            // RocksDB may have deleted the file meanwhile.
            if engine.tableFiles(of: .raw).contains(file) { throw error }
        }
        return true
    }

    package func isBehind(at now: Instant) -> Bool { census.isBehind(at: now) }

    /// The compaction that is worth its cost, if there is one.
    /// - Parameter expired: the time up to which `RocksOptions.isGarbage` drops values.
    package mutating func choose(expired: WallTime, at now: Instant) -> RangeMerge? {
        guard !engine.mayNotCompact else { return nil }
        updateTables(at: now)
        return census.choose(
            expired: expired, engine.openViews, baseLevel: engine.baseLevel(of: .raw))
    }

    /// Returns false if a step failed or found no space beside RocksDB's own next compaction.
    package func run(_ merge: RangeMerge) -> Bool {
        engine.run(merge, on: .raw, sparing: engine.spaceNeeds().compactionBytes, .allOrStop)
    }

    private mutating func updateTables(at now: Instant) {
        let current = engine.number("rocksdb.current-super-version-number", .raw)
        guard current != superVersion else { return }
        superVersion = current
        let files = engine.tableFiles(of: .raw)
        census.update(files, at: now)
        guard !samplesRead.isEmpty else { return }
        let numbers = Set(files.map(\.number))
        samplesRead = samplesRead.filter { numbers.contains($0.key) }
    }

    private mutating func storedSample(of file: TableFile) throws(StorageError) -> [StoredRecord] {
        if let records = samplesRead[file.number] { return records }
        var records: [StoredRecord] = []
        let database = engine.database
        let source = try calling { error in
            withUnsafeMutablePointer(to: &records) { records in
                withCChars(file.least.bytes) { start, count in
                    crocks_sample(
                        database.pointer, database.handle(of: .raw), file.number,
                        crocks_key(start: start, count: count), records,
                        { records, record in
                            let key = UnsafeRawBufferPointer(
                                start: record.key.start, count: record.key.count)
                            records?.assumingMemoryBound(to: [StoredRecord].self).pointee.append(
                                StoredRecord(
                                    key: Key(Bytes(key)),
                                    valueCount: record.is_deletion ? nil : record.value_count,
                                    weight: record.weight))
                        }, error)
                }
            }
        }
        if source == CROCKS_READ { samplesRead[file.number] = records }
        return records
    }

    /// Compares the records with the newest ones in tables. A value that was replaced by one of the
    /// same size counts as live: its successor makes a level grow, so RocksDB compacts it itself.
    private func compare(_ records: [StoredRecord]) throws(StorageError) -> [SampledRecord] {
        let options = makeReadOptions(.disk)
        defer { rocksdb_readoptions_destroy(options) }
        // A compaction does not see the deletions in memtables.
        rocksdb_readoptions_set_read_tier(options, Int32(2))  // kPersistedTier
        rocksdb_readoptions_set_fill_cache(options, 0)
        return try records.map { record throws(StorageError) in
            guard let valueCount = record.valueCount else {
                return SampledRecord(.deletion(record.key), weight: record.weight)
            }
            let newest = try engine.database.get(.raw, record.key.bytes, .disk, options)
            guard case .found(let value) = newest, value.count == valueCount else {
                return SampledRecord(.hidden, weight: record.weight)
            }
            let expiry = value.withUnsafeBytes(RawRecord.expiry)
            return SampledRecord(.live(expiresAt: expiry), weight: record.weight)
        }
    }
}

extension RocksEngine {
    package var openViews: OpenViews {
        // Read first, so that a view that is opened during this call contains it.
        let newest = rocksdb_get_latest_sequence_number(database.pointer)
        // RocksDB reports 0 if there is no view. A view of an empty database needs no protection.
        let oldest = number("rocksdb.oldest-snapshot-sequence", .raw)
        return OpenViews(newestSequence: newest, oldestSequence: oldest == 0 ? nil : oldest)
    }
}
