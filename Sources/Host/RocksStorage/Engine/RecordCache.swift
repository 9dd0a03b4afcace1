/// Caches the records of recent point reads, so that the next read of a key needs no search.
///
/// RocksDB searches its memtables along linked lists, which took a quarter of the time of a small
/// GET. RocksDB's own row cache contains only records from tables. This cache precedes both.
///
/// **An entry is always the newest record.** A write removes its keys from the cache before RocksDB
/// receives it. History of the error that this prevents: (1) a scan returns a new value, because
/// RocksDB has it, (2) a later point read returns the old value from the cache.
///
/// **A read gets exactly the record of its view.** Writes are numbered, and a read has the *state*
/// of the last write that had ended before its view was taken. It neither uses nor caches a record
/// that a later write may have changed. History: (1) a view is taken, (2) the safe point is raised,
/// and another read caches it, (3) the first view reports a safe point that it does not have.
package import Base
package import Storage
private import Synchronization

// @unchecked Sendable: the pointer never changes, and each part is behind its own mutex.
package final class RecordCache: @unchecked Sendable {
    package struct Statistics: Hashable, Sendable {
        package var hits: UInt64 = 0
        package var misses: UInt64 = 0
        /// The memory of the entries and their tables.
        package var byteCount = 0
    }

    /// Maximum size of a key and its record. A larger one would displace many that gain as much.
    package static let entryBytesMax = 4 << 10
    /// A part has room for several of the largest entries.
    private static let partBytesMin = 8 * entryBytesMax
    /// With this many parts, threads rarely meet, and a write rarely keeps a read from caching.
    private static let partsMax = 1_024

    private struct Entry {
        var hash: UInt64
        var key: Bytes
        /// nil if the key is missing.
        var record: Bytes?
        /// No later write has changed the record.
        var since: UInt64
        var isGroup: Bool
        /// Whether it was read since the hand last passed it.
        var isUsed = false

        /// Each of the two arrays also has a header, and one of the allocator.
        var byteCount: Int { key.capacity + (record?.capacity ?? 0) + 96 }
    }

    /// The entries with some of the hashes. They are replaced by the clock algorithm.
    private struct Part {
        /// The state after the last write to one of its keys, which may still run.
        var writtenAt: UInt64 = 0
        var hits: UInt64 = 0
        var misses: UInt64 = 0
        var entries: [Entry] = []
        var places: [UInt64: Int] = [:]
        private var hand = 0
        private var entryBytes = 0

        /// The tables never shrink. A dictionary has 16 bytes for a place, and a quarter is free.
        var byteCount: Int {
            entryBytes + entries.capacity * MemoryLayout<Entry>.stride + places.capacity * 22
        }

        mutating func add(_ entry: consuming Entry, byteLimit: Int) {
            remove(entry.hash)
            places[entry.hash] = entries.count
            entryBytes += entry.byteCount
            entries.append(entry)
            while byteCount > byteLimit, !entries.isEmpty {
                hand = (hand + 1) % entries.count
                if !exchange(&entries[hand].isUsed, with: false) { remove(entries[hand].hash) }
            }
        }

        /// The last entry takes the free place, so a new one gets behind the hand.
        mutating func remove(_ hash: UInt64) {
            guard !entries.isEmpty, let place = places.removeValue(forKey: hash) else { return }
            entries.swapAt(place, entries.count - 1)
            entryBytes -= entries.removeLast().byteCount
            if place < entries.count { places[entries[place].hash] = place }
        }
    }

    private let parts: UnsafeMutablePointer<Mutex<Part>>
    private let partCount: Int
    private let partBytes: Int
    /// Incremented before and after each write, so it is odd during one.
    private let state = Atomic<UInt64>(0)
    /// The state after the last write whose keys are unknown. Earlier entries are invalid.
    private let allWrittenAt = Atomic<UInt64>(0)

    /// - Parameter byteCount: the maximum size of the cache.
    package init(byteCount: Int) {
        let wanted = min(max(byteCount / Self.partBytesMin, 1), Self.partsMax)
        // The number is a power of two, so that a mask selects the part.
        partCount = 1 << (Int.bitWidth - 1 - wanted.leadingZeroBitCount)
        partBytes = byteCount / partCount
        parts = .allocate(capacity: partCount)
        for index in 0..<partCount { (parts + index).initialize(to: Mutex(Part())) }
    }

    deinit {
        parts.deinitialize(count: partCount)
        parts.deallocate()
    }

    /// The state for a view that is taken after this call.
    package var settledState: UInt64 { state.load(ordering: .acquiring) & ~1 }

    /// The same, but nil during a write.
    var restingState: UInt64? {
        let state = state.load(ordering: .acquiring)
        return state.isMultiple(of: 2) ? state : nil
    }

    // MARK: Reads

    /// Returns the cached record of a key, or the result of `search`.
    /// - Parameters:
    ///   - isGroup: whether the key is that of a `VersionGroup`. Every write of one of its versions
    ///     removes the record.
    ///   - view: the state of the view that `search` reads; nil if it reads the newest state.
    // Hot path: every point read.
    package func record(
        of key: Bytes, isGroup: Bool = false, inView view: UInt64? = nil,
        orElse search: () throws(StorageError) -> Lookup
    ) throws(StorageError) -> Lookup {
        let state = view ?? settledState
        let found = key.withUnsafeBytes { known($0, isGroup: isGroup, in: state) }
        if let found { return found }
        let lookup = try search()
        switch lookup {
        case .found(let record): keep(record, of: key, isGroup: isGroup, in: state)
        // Views ask for the records of their region, which often has none. A missing raw key is
        // found quickly, and is usually written next.
        case .missing where isGroup || view != nil: keep(nil, of: key, isGroup: isGroup, in: state)
        case .missing, .notCached: break
        }
        return lookup
    }

    /// Returns nil unless the cache has the record of a view with this state.
    func known(_ key: UnsafeRawBufferPointer, isGroup: Bool, in state: UInt64) -> Lookup? {
        let hash = Self.hash(isGroup ? key : VersionGroup.shared(by: key))
        let oldest = allWrittenAt.load(ordering: .acquiring)
        return part(of: hash).pointee.withLock { part in
            guard let place = part.places[hash], part.entries[place].isGroup == isGroup,
                oldest <= part.entries[place].since, part.entries[place].since <= state,
                part.entries[place].key.withUnsafeBytes({ compareBytes($0, key) == 0 })
            else {
                part.misses += 1
                return nil
            }
            part.hits += 1
            part.entries[place].isUsed = true
            return part.entries[place].record.map(Lookup.found) ?? .missing
        }
    }

    /// Caches what a view with this state has found, unless a later write may have changed it.
    /// - Parameter record: nil for a missing key.
    func keep(_ record: Bytes?, of key: Bytes, isGroup: Bool, in state: UInt64) {
        guard key.count + (record?.count ?? 0) <= Self.entryBytesMax else { return }
        let hash = key.withUnsafeBytes { Self.hash(isGroup ? $0 : VersionGroup.shared(by: $0)) }
        let oldest = allWrittenAt.load(ordering: .acquiring)
        part(of: hash).pointee.withLock { part in
            let since = max(part.writtenAt, oldest)
            guard since <= state else { return }
            let entry = Entry(hash: hash, key: key, record: record, since: since, isGroup: isGroup)
            part.add(entry, byteLimit: partBytes)
        }
    }

    // MARK: Writes

    /// Runs `write`, which passes the batch to RocksDB.
    // Hot path: every write.
    package func changing<Result>(
        _ batch: WriteBatch, _ write: () throws(StorageError) -> Result
    ) throws(StorageError) -> Result {
        guard !batch.operations.contains(where: { $0.kind == .deleteRange }) else {
            return try changingAll(write)
        }
        let next = beginWrite()
        defer { state.store(next, ordering: .releasing) }
        batch.arena.withUnsafeBytes { arena in
            for operation in batch.operations where operation.family == .raw {
                let key = UnsafeRawBufferPointer(rebasing: arena[operation.key])
                let hash = Self.hash(VersionGroup.shared(by: key))
                part(of: hash).pointee.withLock { part in
                    part.writtenAt = next
                    part.remove(hash)
                }
            }
        }
        return try write()
    }

    /// Runs a write that may change any key.
    package func changingAll<Result>(
        _ write: () throws(StorageError) -> Result
    ) throws(StorageError) -> Result {
        let next = beginWrite()
        defer { state.store(next, ordering: .releasing) }
        allWrittenAt.store(next, ordering: .sequentiallyConsistent)
        return try write()
    }

    /// Returns the state after the write.
    private func beginWrite() -> UInt64 {
        let (before, _) = state.wrappingAdd(1, ordering: .acquiringAndReleasing)
        invariant(before.isMultiple(of: 2), "an engine makes one write at a time")
        return before + 2
    }

    private func part(of hash: UInt64) -> UnsafeMutablePointer<Mutex<Part>> {
        parts + Int(truncatingIfNeeded: hash) & (partCount - 1)
    }

    /// The hash of a key. Deliberate collisions only displace each other's entries.
    private static func hash(_ key: UnsafeRawBufferPointer) -> UInt64 {
        let factor: UInt64 = 0x9E37_79B9_7F4A_7C15
        var hash = UInt64(truncatingIfNeeded: key.count)
        var offset = 0
        while offset + 8 <= key.count {
            hash = (hash ^ key.loadUnaligned(fromByteOffset: offset, as: UInt64.self)) &* factor
            hash ^= hash >> 32
            offset += 8
        }
        while offset < key.count {
            hash = (hash ^ UInt64(key[offset])) &* factor
            offset += 1
        }
        return hash ^ (hash >> 32)
    }

    /// The counts are those of all reads since the start.
    package var statistics: Statistics {
        (0..<partCount).reduce(into: Statistics()) { total, index in
            let part = (parts + index).pointee.withLock {
                Statistics(hits: $0.hits, misses: $0.misses, byteCount: $0.byteCount)
            }
            total.hits += part.hits
            total.misses += part.misses
            total.byteCount += part.byteCount
        }
    }
}
