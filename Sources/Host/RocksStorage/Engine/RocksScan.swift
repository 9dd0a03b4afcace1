/// A single pass of an iterator over a range.
internal import Base
private import CRocksDB
internal import Storage

enum ScanEnd {
    case ended(ScanOutcome)
    /// The byte budget is used up; contains the last visited key.
    case spent(Key)

    /// For a scan without a limit of bytes.
    var outcome: ScanOutcome {
        guard case .ended(let outcome) = self else { fatalError("only a limit of bytes is spent") }
        return outcome
    }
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

    /// Reads the newest state.
    // Hot path: every read of a versioned key that the `RecordCache` does not have.
    func scanGroup(
        from start: Key, _ depth: ReadDepth,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) -> ScanOutcome {
        guard
            let iterator = rocksdb_create_iterator_cf(pointer, groupReads[depth], handle(of: .raw))
        else { fatalError("out of memory") }
        defer { rocksdb_iter_destroy(iterator) }
        withCChars(start.bytes) { start, count in rocksdb_iter_seek(iterator, start, count) }
        return try walk(iterator, reverse: false, depth.budget, visit).outcome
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
func walk(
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
