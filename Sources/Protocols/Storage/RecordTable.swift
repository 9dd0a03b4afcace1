/// A part of a `RecordCache`: the entries with some of the hashes, and the rules for using them.
package import Base

/// What a record is cached under.
package struct RecordName {
    package let key: UnsafeRawBufferPointer
    /// Whether the key is that of a `VersionGroup`, whose newest version is the record.
    package let isGroup: Bool
    package let hash: UInt64

    package init(_ key: UnsafeRawBufferPointer, isGroup: Bool) {
        (self.key, self.isGroup) = (key, isGroup)
        hash = Self.hash(isGroup ? key : VersionGroup.shared(by: key))
    }

    /// Visits the hash of each record that a batch without range deletions changes.
    // Hot path: every write.
    package static func forEachHash(in batch: WriteBatch, _ visit: (UInt64) -> Void) {
        batch.arena.withUnsafeBytes { arena in
            for operation in batch.operations where operation.family == .raw {
                let key = UnsafeRawBufferPointer(rebasing: arena[operation.key])
                visit(hash(VersionGroup.shared(by: key)))
            }
        }
    }

    /// Deliberate collisions only displace each other's entries.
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
}

/// Entries are replaced by the clock algorithm.
package struct RecordTable: Sendable {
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
        var byteCount: Int { key.count + (record?.count ?? 0) + 112 }
    }

    /// The memory of a place in `entries` and `places`, which grow by doubling and never shrink.
    /// Their true capacities depend on the allocator, and would make a simulation unrepeatable.
    private static let placeBytes = 112

    package private(set) var hits: UInt64 = 0
    package private(set) var misses: UInt64 = 0
    private let byteLimit: Int
    /// The state after the last write to one of its keys, which may still run.
    private var writtenAt: UInt64 = 0
    private var entries: [Entry] = []
    private var places: [UInt64: Int] = [:]
    private var hand = 0
    private var entryBytes = 0
    private var placeCount = 0

    package init(byteLimit: Int) { self.byteLimit = byteLimit }

    package var byteCount: Int { entryBytes + placeCount * Self.placeBytes }

    /// See `RecordCache.known`.
    /// - Parameter states: from that after the last write of unknown keys to that of the view.
    package mutating func known(
        _ name: RecordName, from order: UInt64, in states: (oldest: UInt64, view: UInt64)
    ) -> Lookup? {
        guard let place = places[name.hash], entries[place].isGroup == name.isGroup,
            states.oldest <= entries[place].since, entries[place].since <= states.view,
            entries[place].key.withUnsafeBytes({ compareBytes($0, name.key) == 0 })
        else {
            misses += 1
            return nil
        }
        hits += 1
        entries[place].isUsed = true
        guard let record = entries[place].record else { return .missing }
        let isTooNew = order > 0 && record.withUnsafeBytes(VersionGroup.number) < order
        return isTooNew ? .notCached : .found(record)
    }

    /// See `RecordCache.keep`.
    package mutating func keep(
        _ record: Bytes?, of name: RecordName, in states: (oldest: UInt64, view: UInt64)
    ) {
        let since = max(writtenAt, states.oldest)
        guard since <= states.view else { return }
        remove(name.hash)
        let entry = Entry(
            hash: name.hash, key: Bytes(name.key), record: record, since: since,
            isGroup: name.isGroup)
        places[name.hash] = entries.count
        entryBytes += entry.byteCount
        entries.append(entry)
        placeCount = max(placeCount, entries.count)
        while byteCount > byteLimit, !entries.isEmpty {
            hand = (hand + 1) % entries.count
            if !exchange(&entries[hand].isUsed, with: false) { remove(entries[hand].hash) }
        }
    }

    /// - Parameter state: that after the write, which has not begun.
    package mutating func noteWrite(of hash: UInt64, endingIn state: UInt64) {
        writtenAt = state
        remove(hash)
    }

    /// The last entry takes the free place, so a new one gets behind the hand.
    private mutating func remove(_ hash: UInt64) {
        guard !entries.isEmpty, let place = places.removeValue(forKey: hash) else { return }
        entries.swapAt(place, entries.count - 1)
        entryBytes -= entries.removeLast().byteCount
        if place < entries.count { places[entries[place].hash] = place }
    }
}

extension Limits {
    /// Maximum size of a cached key and its record. A larger one would displace many that gain as
    /// much.
    package static let cachedRecordBytes = 4 << 10
}
