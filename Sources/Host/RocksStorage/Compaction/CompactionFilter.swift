/// Removes expired and deleted values during compaction: it drops each value that a rule declares
/// invisible to all readers.
///
/// RocksDB replaces a dropped value by a deletion, so that an older value of the same key on a
/// lower level does not reappear (docs/dev/bugs-of-other-systems.md row 65). Only the rule knows
/// the record format.
private import CRocksDB

/// Wraps the rule for C. It is immutable, so RocksDB's threads can share it.
private final class GarbageRule: Sendable {
    let isGarbage: @Sendable (UnsafeRawBufferPointer) -> Bool

    init(_ isGarbage: @escaping @Sendable (UnsafeRawBufferPointer) -> Bool) {
        self.isGarbage = isGarbage
    }
}

/// The name of the filter in RocksDB's log. RocksDB keeps the pointer.
private let filterName = StaticString("martlet.garbage")

func makeCompactionFilter(
    _ isGarbage: @escaping @Sendable (UnsafeRawBufferPointer) -> Bool
) -> OpaquePointer {
    let rule = Unmanaged.passRetained(GarbageRule(isGarbage)).toOpaque()
    let filter = rocksdb_compactionfilter_create(
        rule,
        { rule in
            if let rule { Unmanaged<GarbageRule>.fromOpaque(rule).release() }
        },
        { rule, _, _, _, value, valueCount, _, _, _ in
            guard let rule else { return 0 }
            let bytes = UnsafeRawBufferPointer(start: value, count: valueCount)
            return Unmanaged<GarbageRule>.fromOpaque(rule)._withUnsafeGuaranteedRef {
                $0.isGarbage(bytes) ? 1 : 0
            }
        },
        { _ in UnsafeRawPointer(filterName.utf8Start).assumingMemoryBound(to: CChar.self) })
    guard let filter else { fatalError("out of memory") }
    return filter
}
