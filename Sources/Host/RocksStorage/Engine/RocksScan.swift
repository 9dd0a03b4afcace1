/// A single pass of an iterator over a range.
internal import Base
private import CRocksDB
internal import Storage

enum ScanEnd {
    case ended(ScanOutcome)
    /// The byte budget is used up; contains the last visited key.
    case spent(Key)
}

/// The limits of a pass.
struct ScanBudget {
    var entries = Int.max
    var bytes = Int.max

    static let unlimited = ScanBudget()
    /// Maximum number of bytes that a scan adds to the block cache. A page (`Limits.bytesPerPage`)
    /// stays below it. Longer scans, such as a count or a deletion of a large range, then continue
    /// without the cache, so that they do not displace other blocks.
    static let caching = ScanBudget(bytes: 2 * Limits.bytesPerPage)
    /// The limit on an event loop.
    static let inline = ScanBudget(entries: Limits.entriesVisitedInline)
}

extension RocksDatabase {
    func scan(
        _ family: ColumnFamily, _ range: KeyRange, _ reverse: Bool, _ options: OpaquePointer,
        _ budget: ScanBudget,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) -> ScanEnd {
        try iterate(pointer, handle(of: family), range, reverse, options, budget, visit)
    }

    /// - Parameter options: those for one group, which need no bounds and can thus be shared.
    // Hot path: every read of a versioned key that the `RecordCache` does not have.
    func scanGroup(
        from start: Key, _ tier: ReadTier, _ options: OpaquePointer,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) -> ScanOutcome {
        guard let iterator = rocksdb_create_iterator_cf(pointer, options, handle(of: .raw)) else {
            fatalError("out of memory")
        }
        defer { rocksdb_iter_destroy(iterator) }
        withCChars(start.bytes) { start, count in rocksdb_iter_seek(iterator, start, count) }
        switch try walk(iterator, reverse: false, tier == .disk ? .unlimited : .inline, visit) {
        case .ended(let outcome): return outcome
        case .spent: fatalError("a scan without a limit of bytes ends by itself")
        }
    }
}

/// Reads one group after another, because creating an iterator costs half as much as its seek.
// @unchecked Sendable: a thread takes it out of its view before it reads.
final class GroupIterator: @unchecked Sendable {
    private let options: OpaquePointer
    private let iterator: OpaquePointer

    init(_ database: RocksDatabase, snapshot: OpaquePointer) {
        options = makeReadOptions(.disk, snapshot: snapshot, ofOneGroup: true)
        let family = database.handle(of: .raw)
        guard let made = rocksdb_create_iterator_cf(database.pointer, options, family) else {
            fatalError("out of memory")
        }
        iterator = made
    }

    deinit {
        rocksdb_iter_destroy(iterator)
        rocksdb_readoptions_destroy(options)
    }

    func scan(
        from start: Key,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) -> ScanOutcome {
        withCChars(start.bytes) { start, count in rocksdb_iter_seek(iterator, start, count) }
        switch try walk(iterator, reverse: false, .unlimited, visit) {
        case .ended(let outcome): return outcome
        case .spent: fatalError("a scan without a limit of bytes ends by itself")
        }
    }
}

func iterate(
    _ database: OpaquePointer, _ handle: OpaquePointer, _ range: KeyRange, _ reverse: Bool,
    _ options: OpaquePointer, _ budget: ScanBudget,
    _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
) throws(StorageError) -> ScanEnd {
    // RocksDB uses these pointers while the iterator exists.
    let lower = CBytes(range.start.bytes)
    let upper = CBytes(range.end?.bytes ?? [])
    // This makes RocksDB 7.8 check the status of every file. There are no range deletions (see
    // `RangeDeletion`). Without this option iterators skip a file whose first block cannot be read
    // or is not cached, as if it were empty (facebook/rocksdb#11782 and #11786, fixed in 8.5.2).
    rocksdb_readoptions_set_ignore_range_deletions(options, 1)
    rocksdb_readoptions_set_iterate_lower_bound(options, lower.pointer, lower.count)
    rocksdb_readoptions_set_iterate_upper_bound(
        options, range.end == nil ? nil : upper.pointer, upper.count)
    guard
        let iterator = rocksdb_create_iterator_cf(database, options, handle)
    else { fatalError("out of memory") }
    defer { rocksdb_iter_destroy(iterator) }

    if reverse {
        rocksdb_iter_seek_to_last(iterator)
    } else {
        rocksdb_iter_seek_to_first(iterator)
    }
    return try walk(iterator, reverse: reverse, budget, visit)
}

// Hot path: every entry of every scan.
private func walk(
    _ iterator: OpaquePointer, reverse: Bool, _ budget: ScanBudget,
    _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
) throws(StorageError) -> ScanEnd {
    var left = budget
    while rocksdb_iter_valid(iterator) != 0 {
        guard left.entries > 0 else { return .ended(.notCached) }
        var keyCount = 0
        var valueCount = 0
        let keyStart = rocksdb_iter_key(iterator, &keyCount)
        let valueStart = rocksdb_iter_value(iterator, &valueCount)
        let key = UnsafeRawBufferPointer(start: keyStart, count: keyCount)
        let value = UnsafeRawBufferPointer(start: valueStart, count: valueCount)
        guard visit(key, value) == .more else { return .ended(.stopped) }
        left.bytes -= keyCount + valueCount
        left.entries -= 1
        if left.bytes < 0 { return .spent(Key(Bytes(key))) }
        if reverse { rocksdb_iter_prev(iterator) } else { rocksdb_iter_next(iterator) }
    }
    var text: ErrorText = nil
    rocksdb_iter_get_error(iterator, &text)
    guard let text else { return .ended(.complete) }
    switch RocksStatus(consuming: text) {
    case .incomplete: return .ended(.notCached)
    case .error(let error): throw error
    }
}
