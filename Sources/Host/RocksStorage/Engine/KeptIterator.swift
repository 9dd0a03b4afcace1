/// An iterator of the raw family that serves one read of a view after another, because creating it
/// costs half as much as its seek.
internal import Base
private import CRocksDB
internal import Storage

// @unchecked Sendable: a thread takes it out of its view before it reads.
final class KeptIterator: @unchecked Sendable {
    struct Kind: Equatable {
        var depth: ReadDepth
        var isOfGroups: Bool
    }

    let kind: Kind
    private let snapshot: RocksSnapshot
    private let options: OpaquePointer
    /// The first read creates it, because RocksDB ignores the bounds that it does not have then.
    private var iterator: OpaquePointer?

    init(_ kind: Kind, of snapshot: RocksSnapshot) {
        (self.kind, self.snapshot) = (kind, snapshot)
        options = makeReadOptions(
            kind.depth, snapshot: snapshot.pointer, ofOneGroup: kind.isOfGroups)
    }

    deinit {
        if let iterator { rocksdb_iter_destroy(iterator) }
        rocksdb_readoptions_destroy(options)
    }

    func scanGroup(
        from start: UnsafeRawBufferPointer,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) -> ScanOutcome {
        let iterator = open()
        rocksdb_iter_seek(
            iterator, start.baseAddress?.assumingMemoryBound(to: CChar.self), start.count)
        return try walk(iterator, reverse: false, kind.depth.budget, visit).outcome
    }

    /// An iterator refers to the bounds in its options, and each seek compares with them anew.
    func scan(
        from start: Key, to end: Key, reverse: Bool,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) -> ScanOutcome {
        let result = withCChars(start.bytes) { lower, lowerCount in
            withCChars(end.bytes) { upper, upperCount in
                rocksdb_readoptions_set_iterate_lower_bound(options, lower, lowerCount)
                rocksdb_readoptions_set_iterate_upper_bound(options, upper, upperCount)
                let iterator = open()
                if reverse {
                    rocksdb_iter_seek_to_last(iterator)
                } else {
                    rocksdb_iter_seek_to_first(iterator)
                }
                return Result { () throws(StorageError) in
                    try walk(iterator, reverse: reverse, kind.depth.budget, visit).outcome
                }
            }
        }
        return try result.get()
    }

    private func open() -> OpaquePointer {
        if let iterator { return iterator }
        let database = snapshot.database
        guard
            let made = rocksdb_create_iterator_cf(
                database.pointer, options, database.handle(of: .raw))
        else { fatalError("out of memory") }
        iterator = made
        return made
    }
}
