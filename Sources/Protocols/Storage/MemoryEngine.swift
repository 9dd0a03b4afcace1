/// The storage engine of the simulator: in memory, with a simulated disk that can lose data that
/// was not synced.
///
/// It has two images. Reads use the *live* one; a crash leaves the *durable* one. A write without
/// sync changes the live image and is appended to a list of batches that are not durable. A write
/// with sync makes all earlier writes durable. `crash` restores the durable image and the first
/// batches of that list in order, as a write-ahead log does (docs/dev/bugs-of-other-systems.md
/// rows 68 to 73).
///
/// It passes the same tests as `RocksEngine`. The simulator, not this engine, determines how long a
/// sync takes.
package import Base

// @unchecked Sendable: the protocol requires it because `RocksEngine` serves several threads. This
// engine belongs to the single thread of a simulation.
package final class MemoryEngine: KeyValueEngine, @unchecked Sendable {
    private struct Fault {
        /// The number of writes that succeed before the fault.
        var writesLeft: Int
        var error: StorageError
        var times: Int
    }

    private var live = MemoryImage() { didSet { changeCount += 1 } }
    private var changeCount: UInt64 = 0
    private var durable = MemoryImage()
    /// Batches that a crash may lose, the oldest first.
    private var unsynced: [WriteBatch] = []
    private var fault: Fault?
    /// Set by the first write with a final error. All further writes are refused until the engine
    /// is reopened.
    private var refusal: StorageError?
    private var coldness = Coldness() { didSet { changeCount += 1 } }
    private let runs: MemoryRuns?
    private let records: (any RecordCache)?

    /// The number of successful writes with sync.
    package private(set) var syncCount = 0
    /// A key for which the cache has given a view another record than its own.
    package private(set) var wronglyCachedKey: Key?

    /// - Parameters:
    ///   - runs: where scans keep runs of deleted keys; nil to keep none.
    ///   - records: where the point reads of views keep records; nil to keep none.
    package init(runs: DeletedRuns? = nil, records: (any RecordCache)? = nil) {
        (self.runs, self.records) = (runs.map(MemoryRuns.init), records)
    }

    package func get(
        _ family: ColumnFamily, _ key: Key, tier: ReadTier
    ) throws(StorageError) -> Lookup {
        live.get(family, key, tier: tier, coldness)
    }

    package func view() -> any EngineView {
        let compared = records.map {
            ComparedRecords($0, with: live) { self.wronglyCachedKey = $0 }
        }
        let runs = runs?.ofNextView
        return MemoryView(image: live, coldness: coldness, runs: runs, records: compared)
    }

    package var writeMark: UInt64? { changeCount }

    package func write(_ batch: WriteBatch, sync: Bool) throws(StorageError) {
        if let refusal { throw refusal }
        if let error = nextFault() {
            records?.changing(batch) { false }
            guard error.endsWrites else { throw error }
            // The device failed during the write. Readers never see the batch, but it may be on
            // disk.
            unsynced.append(batch)
            refusal = error
            throw error
        }
        if let runs, DeletedRuns.isChanged(by: batch) { runs.note(batch) }
        records?.changing(batch) { true }
        live.apply(batch)
        guard sync else {
            unsynced.append(batch)
            return
        }
        durable = live
        unsynced.removeAll(keepingCapacity: true)
        syncCount += 1
    }

    // MARK: Faults for the simulator

    /// Fills an empty engine with what that of a stopped store has.
    package func copy(_ other: MemoryEngine) { (live, durable) = (other.durable, other.durable) }

    /// Lets `count` writes succeed and then fails `times` writes with `error`. After an error that
    /// `endsWrites`, every write is refused until a crash, independent of `times`.
    package func failWrites(after count: Int, with error: StorageError, times: Int = 1) {
        fault = Fault(writesLeft: count, error: error, times: times)
    }

    /// Makes `numerator` of every `denominator` keys return `notCached` for `ReadTier.cached`. The
    /// key and `seed` determine which ones, so that a run can be repeated.
    package func setCold(_ numerator: UInt64, in denominator: UInt64, seed: UInt64) {
        coldness = Coldness(numerator: numerator, denominator: denominator, seed: seed)
    }

    /// Makes all writes durable, like a flush of RocksDB's memtables.
    package func flush() {
        durable = live
        unsynced.removeAll(keepingCapacity: true)
    }

    /// The same, except for the changes of the newest batch to `family`, which stay in memory and
    /// are lost by a crash.
    package func flush(leavingOut family: ColumnFamily) {
        guard let newest = unsynced.popLast() else { return }
        for batch in unsynced + [newest.filter { $0 != family }] { durable.apply(batch) }
        let left = newest.filter { $0 == family }
        unsynced = left.isEmpty ? [] : [left]
    }

    /// Power failure in the worst case: all writes that were not synced are lost. Faults end, and
    /// the engine is reopened.
    package func crash() {
        reopen(survivors: 0)
    }

    /// Power failure: a random number of the batches that were not synced survive, in order.
    package func crash(keepingUnsynced generator: inout SeededGenerator) {
        reopen(survivors: Int.random(in: 0...unsynced.count, using: &generator))
    }

    /// The number of batches that a crash would now lose.
    package var unsyncedCount: Int { unsynced.count }

    private func reopen(survivors: Int) {
        for batch in unsynced.prefix(survivors) { durable.apply(batch) }
        runs?.note(nil)
        records?.changingAll {}
        live = durable
        unsynced.removeAll()
        fault = nil
        refusal = nil
    }

    private func nextFault() -> StorageError? {
        guard var pending = fault else { return nil }
        guard pending.writesLeft == 0 else {
            pending.writesLeft -= 1
            fault = pending
            return nil
        }
        pending.times -= 1
        fault = pending.times > 0 ? pending : nil
        return pending.error
    }
}

// @unchecked Sendable: like its engine.
private final class MemoryRuns: SharedRuns, @unchecked Sendable {
    private var runs: DeletedRuns

    init(_ runs: DeletedRuns) { self.runs = runs }

    var ofNextView: RunsOfView { RunsOfView(self, state: runs.state) }

    func use<Result: Sendable>(_ body: (inout DeletedRuns) -> Result) -> Result { body(&runs) }

    func note(_ batch: WriteBatch?) {
        runs.beginWrite(batch)
        runs.endWrite()
    }
}

/// The keys that the simulated block cache does not contain.
struct Coldness: Sendable {
    var numerator: UInt64 = 0
    var denominator: UInt64 = 1
    var seed: UInt64 = 0

    func covers(_ key: Key) -> Bool {
        guard numerator > 0 else { return false }
        let mixed = (Fingerprint(of: key.bytes).low ^ seed) &* 0x9E37_79B9_7F4A_7C15
        return (mixed >> 16) % denominator < numerator
    }
}

/// The whole contents of the store at one time. Copying it takes constant time.
struct MemoryImage: Sendable {
    private var families: [ColumnFamily: SortedMap] = [:]

    mutating func apply(_ batch: WriteBatch) {
        for operation in batch.operations {
            let key = Key(Bytes(batch.arena[operation.key]))
            let value = Bytes(batch.arena[operation.value])
            invariant(
                key.bytes.count <= Limits.storedKeyBytes,
                "a key fits the engine: \(key.bytes.count)")
            switch operation.kind {
            case .put: families[operation.family, default: SortedMap()].put(key, value)
            case .delete: families[operation.family]?.remove(key)
            case .deleteRange:
                let end = value.isEmpty ? nil : Key(value)
                families[operation.family]?.remove(KeyRange(start: key, end: end))
            }
        }
    }

    func get(
        _ family: ColumnFamily, _ key: Key, tier: ReadTier, _ coldness: Coldness
    ) -> Lookup {
        if tier == .cached, coldness.covers(key) { return .notCached }
        return families[family]?.value(of: key).map(Lookup.found) ?? .missing
    }

    func scan(
        _ family: ColumnFamily, _ range: KeyRange, reverse: Bool, tier: ReadTier,
        _ coldness: Coldness,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) -> ScanOutcome {
        var outcome = ScanOutcome.complete
        var visitsLeft = tier == .cached ? Limits.entriesVisitedInline : .max
        families[family]?.forEach(in: range, reverse: reverse) { entry in
            if tier == .cached, visitsLeft == 0 || coldness.covers(entry.key) {
                outcome = .notCached
                return false
            }
            visitsLeft -= 1
            let step = entry.key.bytes.withUnsafeBytes { key in
                entry.value.withUnsafeBytes { value in visit(key, value) }
            }
            guard step == .more else {
                outcome = .stopped
                return false
            }
            return true
        }
        return outcome
    }
}

final class MemoryView: EngineView {
    private let image: MemoryImage
    private let coldness: Coldness
    private let records: (cache: any RecordCache, state: UInt64)?
    let deletedRuns: RunsOfView?

    init(image: MemoryImage, coldness: Coldness, runs: RunsOfView?, records: (any RecordCache)?) {
        self.records = records.map { ($0, $0.settledState) }
        self.image = image
        self.coldness = coldness
        deletedRuns = runs
    }

    func get(
        _ family: ColumnFamily, _ key: Key, tier: ReadTier
    ) throws(StorageError) -> Lookup {
        func search() throws(StorageError) -> Lookup {
            image.get(family, key, tier: tier, coldness)
        }
        guard family == .raw, let records else { return try search() }
        return try records.cache.record(of: key.bytes, inView: records.state, orElse: search)
    }

    func newest(of group: Key, tier: ReadTier) throws(StorageError) -> Lookup {
        func search() throws(StorageError) -> Lookup { try scanNewest(of: group, tier: tier) }
        guard let records else { return try search() }
        return try records.cache.record(
            of: group.bytes, isGroup: true, inView: records.state, orElse: search)
    }

    func showVersion(
        from start: UnsafeRawBufferPointer, tier: ReadTier, _ visit: VersionVisitor
    ) throws(StorageError) -> Bool {
        guard let records else { return try seekVersion(from: start, tier: tier, visit) }
        return try records.cache.showVersion(
            from: start, of: self, in: records.state, tier: tier, visit)
    }

    func scan(
        _ family: ColumnFamily, _ range: KeyRange, reverse: Bool, tier: ReadTier,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) -> ScanOutcome {
        image.scan(family, range, reverse: reverse, tier: tier, coldness, visit)
    }
}
