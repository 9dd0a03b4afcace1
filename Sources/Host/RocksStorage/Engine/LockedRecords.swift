/// The `RecordCache` of a `RocksEngine`, which the writing thread and all reads share.
package import Base
package import Storage
private import Synchronization

// @unchecked Sendable: the pointer never changes, and each table is behind its own mutex.
package final class LockedRecords: RecordCache, @unchecked Sendable {
    package struct Statistics: Hashable, Sendable {
        package var hits: UInt64 = 0
        package var misses: UInt64 = 0
        /// The memory of the entries and their tables.
        package var byteCount = 0
    }

    /// A table has room for several of the largest entries.
    private static let tableBytesMin = 8 * Limits.cachedRecordBytes
    /// With this many tables, threads rarely meet, and a write rarely keeps a read from caching.
    private static let tablesMax = 1_024

    private let tables: UnsafeMutablePointer<Mutex<RecordTable>>
    private let tableCount: Int
    /// Incremented before and after each write, so it is odd during one.
    private let state = Atomic<UInt64>(0)
    /// The state after the last write whose keys are unknown. Earlier entries are invalid.
    private let allWrittenAt = Atomic<UInt64>(0)

    /// - Parameter byteCount: the maximum size of the cache.
    package init(byteCount: Int) {
        let wanted = min(max(byteCount / Self.tableBytesMin, 1), Self.tablesMax)
        // The number is a power of two, so that a mask selects the table.
        tableCount = 1 << (Int.bitWidth - 1 - wanted.leadingZeroBitCount)
        tables = .allocate(capacity: tableCount)
        let empty = RecordTable(byteLimit: byteCount / tableCount)
        for index in 0..<tableCount { (tables + index).initialize(to: Mutex(empty)) }
    }

    deinit {
        tables.deinitialize(count: tableCount)
        tables.deallocate()
    }

    package var settledState: UInt64 { state.load(ordering: .acquiring) & ~1 }

    /// The same, but nil during a write.
    var restingState: UInt64? {
        let state = state.load(ordering: .acquiring)
        return state.isMultiple(of: 2) ? state : nil
    }

    package func known(_ name: RecordName, from order: UInt64, in state: UInt64) -> Lookup? {
        let oldest = allWrittenAt.load(ordering: .acquiring)
        return table(of: name.hash).pointee.withLock {
            $0.known(name, from: order, in: (oldest, state))
        }
    }

    package func keep(_ record: Bytes?, of name: RecordName, in state: UInt64) {
        let oldest = allWrittenAt.load(ordering: .acquiring)
        table(of: name.hash).pointee.withLock { $0.keep(record, of: name, in: (oldest, state)) }
    }

    // Hot path: every write.
    package func beginWrite(_ batch: WriteBatch?) {
        let (before, _) = state.wrappingAdd(1, ordering: .acquiringAndReleasing)
        invariant(before.isMultiple(of: 2), "an engine makes one write at a time")
        guard let batch else {
            return allWrittenAt.store(before + 2, ordering: .sequentiallyConsistent)
        }
        let states = (allWrittenAt.load(ordering: .acquiring), before + 2)
        RecordChange.forEach(in: batch) { change in
            table(of: change.hash).pointee.withLock { $0.follow(change, in: states) }
        }
    }

    package func endWrite(refused: WriteBatch?) {
        if let refused {
            RecordChange.forEach(in: refused) { change in
                table(of: change.hash).pointee.withLock { $0.remove(change.hash) }
            }
        }
        state.wrappingAdd(1, ordering: .releasing)
    }

    private func table(of hash: UInt64) -> UnsafeMutablePointer<Mutex<RecordTable>> {
        tables + Int(truncatingIfNeeded: hash) & (tableCount - 1)
    }

    /// The counts are those of all reads since the start.
    package var statistics: Statistics {
        (0..<tableCount).reduce(into: Statistics()) { total, index in
            let table = (tables + index).pointee.withLock {
                Statistics(hits: $0.hits, misses: $0.misses, byteCount: $0.byteCount)
            }
            total.hits += table.hits
            total.misses += table.misses
            total.byteCount += table.byteCount
        }
    }
}
