/// Caches the records of recent point reads, so that the next read of a key needs no search.
///
/// RocksDB searches its memtables along linked lists, which took a quarter of the time of a small
/// GET. RocksDB's own row cache contains only records from tables. This cache precedes both.
///
/// **A read never returns a replaced record.** A write removes its keys from the cache before
/// RocksDB receives it, and they are not cached again until RocksDB has the whole write. History of
/// the error that this prevents: (1) a scan returns a new value, because RocksDB has it, (2) a
/// later point read returns the old value from the cache. A read that overlaps a write does not
/// cache its result, because the record may be outdated.
///
/// The cache contains only small records in a fixed number of slots, so its size is limited.
/// A missing key is cached only if it is a versioned one.
package import Base
package import Storage
private import Synchronization

private let entriesPerBucket = 4

// @unchecked Sendable: the pointer never changes, and each bucket is behind its own mutex.
package final class RecordCache: @unchecked Sendable {
    package struct Statistics: Hashable, Sendable {
        package var hits: UInt64 = 0
        package var misses: UInt64 = 0
    }

    /// Maximum size of a key and its record. Copying a larger one takes longer than searching it.
    package static let entryBytesMax = 1 << 10
    /// Memory per entry for the allocator and the table.
    private static let entryBytesBeside = 96

    private struct Entry {
        var hash: UInt64 = 0
        var key: Bytes = []
        var record: Bytes = []
    }

    private struct Bucket {
        /// The number of running writes to keys of this bucket.
        var writes: UInt32 = 0
        /// The number of writes to keys of this bucket so far.
        var generation: UInt32 = 0
        /// The epoch in which the entries were cached.
        var epoch: UInt64 = 0
        var statistics = Statistics()
        /// The slot that is replaced next.
        var next = 0
        var entries = InlineArray<4, Entry>(repeating: Entry())

        // A loop, because a closure would copy all entries.
        func place(of key: Bytes, _ hash: UInt64) -> Int? {
            for index in 0..<entriesPerBucket where entries[index].hash == hash {
                if entries[index].key == key { return index }
            }
            return nil
        }

        /// Removes the entry, and any other one with the same hash.
        mutating func remove(_ hash: UInt64) {
            for index in 0..<entriesPerBucket where entries[index].hash == hash {
                entries[index] = Entry()
            }
        }

        mutating func forget() {
            for index in entries.indices { entries[index] = Entry() }
        }
    }

    /// The state of a bucket before a search.
    private struct Ticket {
        var generation: UInt32
        var epoch: UInt64
    }

    private let buckets: UnsafeMutablePointer<Mutex<Bucket>>
    private let bucketCount: Int
    /// Incremented before and after a write whose keys are unknown, one at a time. An odd value
    /// means that such a write is running. Entries of earlier epochs are invalid.
    private let epoch = Atomic<UInt64>(0)

    /// - Parameter byteCount: the maximum size of the cache. It has at least one bucket.
    package init(byteCount: Int) {
        let entries = byteCount / (Self.entryBytesMax + Self.entryBytesBeside)
        let wanted = max(entries / entriesPerBucket, 1)
        // The number is a power of two, so that a mask selects the bucket.
        bucketCount = 1 << (Int.bitWidth - 1 - wanted.leadingZeroBitCount)
        buckets = .allocate(capacity: bucketCount)
        for index in 0..<bucketCount { (buckets + index).initialize(to: Mutex(Bucket())) }
    }

    deinit {
        buckets.deinitialize(count: bucketCount)
        buckets.deallocate()
    }

    /// Returns the cached record of a key, or the result of `search`.
    /// - Parameter isGroup: whether the key is that of a `VersionGroup`. Every write of one of its
    ///   versions removes the record.
    // Hot path: every point read.
    package func record(
        of key: Bytes, isGroup: Bool = false, orElse search: () throws(StorageError) -> Lookup
    ) throws(StorageError) -> Lookup {
        let hash = key.withUnsafeBytes { Self.hash(isGroup ? $0 : VersionGroup.shared(by: $0)) }
        let epoch = epoch.load(ordering: .acquiring)
        var ticket: Ticket?
        let known = bucket(of: hash).pointee.withLock { bucket -> Bytes? in
            if bucket.epoch == epoch, let index = bucket.place(of: key, hash) {
                bucket.statistics.hits += 1
                return bucket.entries[index].record
            }
            bucket.statistics.misses += 1
            if bucket.writes == 0, epoch.isMultiple(of: 2) {
                ticket = Ticket(generation: bucket.generation, epoch: epoch)
            }
            return nil
        }
        if let known { return isGroup && known.isEmpty ? .missing : .found(known) }
        let lookup = try search()
        let record: Bytes? =
            switch lookup {
            case .found(let record): record
            // The search costs more than for a single key, and a record in a group is never empty.
            case .missing where isGroup: []
            case .missing, .notCached: nil
            }
        if let ticket, let record, key.count + record.count <= Self.entryBytesMax {
            let entry = Entry(hash: hash, key: key, record: record)
            bucket(of: hash).pointee.withLock { Self.keep(entry, in: &$0, ticket) }
        }
        return lookup
    }

    private static func keep(_ entry: Entry, in bucket: inout Bucket, _ ticket: Ticket) {
        guard bucket.writes == 0, bucket.generation == ticket.generation else { return }
        if bucket.epoch != ticket.epoch {
            // A read that started later has already used the bucket.
            guard bucket.epoch < ticket.epoch else { return }
            bucket.forget()
            bucket.epoch = ticket.epoch
        }
        if let index = bucket.place(of: entry.key, entry.hash) {
            bucket.entries[index] = entry
            return
        }
        bucket.entries[bucket.next] = entry
        bucket.next = (bucket.next + 1) % entriesPerBucket
    }

    /// Runs `write`, which passes the batch to RocksDB.
    // Hot path: every write.
    package func changing<Result>(
        _ batch: WriteBatch, _ write: () throws(StorageError) -> Result
    ) throws(StorageError) -> Result {
        guard !batch.operations.contains(where: { $0.kind == .deleteRange }) else {
            return try changingAll(write)
        }
        forEachKey(of: batch) { bucket, hash in
            bucket.writes += 1
            bucket.generation &+= 1
            bucket.remove(hash)
        }
        defer { forEachKey(of: batch) { bucket, _ in bucket.writes -= 1 } }
        return try write()
    }

    /// Runs a write that may change any key.
    package func changingAll<Result>(
        _ write: () throws(StorageError) -> Result
    ) throws(StorageError) -> Result {
        let (before, _) = epoch.wrappingAdd(1, ordering: .acquiringAndReleasing)
        invariant(before.isMultiple(of: 2), "one write at a time changes all keys")
        defer { epoch.wrappingAdd(1, ordering: .acquiringAndReleasing) }
        return try write()
    }

    private func forEachKey(
        of batch: WriteBatch, _ body: (inout Bucket, UInt64) -> Void
    ) {
        batch.arena.withUnsafeBytes { arena in
            for operation in batch.operations where operation.family == .raw {
                let key = UnsafeRawBufferPointer(rebasing: arena[operation.key])
                let hash = Self.hash(VersionGroup.shared(by: key))
                bucket(of: hash).pointee.withLock { body(&$0, hash) }
            }
        }
    }

    private func bucket(of hash: UInt64) -> UnsafeMutablePointer<Mutex<Bucket>> {
        buckets + Int(truncatingIfNeeded: hash) & (bucketCount - 1)
    }

    /// The hash of a key. It is never 0, the value of an empty entry. Deliberate collisions only
    /// displace each other's entries.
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
        return hash ^ (hash >> 32) | 1 << 63
    }

    /// The number of hits and misses of all reads since the start.
    package var statistics: Statistics {
        (0..<bucketCount).reduce(into: Statistics()) { total, index in
            let part = (buckets + index).pointee.withLock { $0.statistics }
            total.hits += part.hits
            total.misses += part.misses
        }
    }
}
