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

    /// Deliberate collisions only displace each other's entries.
    fileprivate static func hash(_ key: UnsafeRawBufferPointer) -> UInt64 {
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

/// One operation of a write. Its bytes are valid only during `forEach`.
package struct RecordChange {
    package let key: UnsafeRawBufferPointer
    /// nil for a deletion.
    package let record: UnsafeRawBufferPointer?
    /// That of the `RecordName` which it concerns.
    package let hash: UInt64

    /// Visits the changes of a batch without range deletions, in their order.
    // Hot path: every write.
    package static func forEach(in batch: WriteBatch, _ visit: (RecordChange) -> Void) {
        batch.arena.withUnsafeBytes { arena in
            for operation in batch.operations where operation.family == .raw {
                let key = UnsafeRawBufferPointer(rebasing: arena[operation.key])
                let value = UnsafeRawBufferPointer(rebasing: arena[operation.value])
                visit(
                    RecordChange(
                        key: key, record: operation.kind == .put ? value : nil,
                        hash: RecordName.hash(VersionGroup.shared(by: key))))
            }
        }
    }
}

/// Entries are displaced by the clock algorithm.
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
        makeRoom()
    }

    /// Follows an operation of a write that has not reached the engine.
    /// - Parameter states: that after the last write of unknown keys, and that after this one.
    package mutating func follow(
        _ change: RecordChange, in states: (oldest: UInt64, written: UInt64)
    ) {
        writtenAt = states.written
        guard !entries.isEmpty, let place = places[change.hash] else { return }
        let isGroup = entries[place].isGroup
        let name = isGroup ? VersionGroup.shared(by: change.key) : change.key
        guard states.oldest <= entries[place].since, isGroup == (name.count < change.key.count),
            entries[place].key.withUnsafeBytes({ compareBytes($0, name) == 0 })
        else { return remove(change.hash) }
        if isGroup, let newest = entries[place].record?.withUnsafeBytes(VersionGroup.number) {
            // The cleanup deletes older versions, and a commit is written behind its intent.
            guard VersionGroup.number(of: change.key) <= newest else { return }
        }
        // The next record of a group is unknown, and a missing raw key is not worth an entry.
        guard let record = change.record,
            change.key.count + record.count <= Limits.cachedRecordBytes
        else { return remove(change.hash) }
        entryBytes -= entries[place].byteCount
        entries[place].record =
            isGroup ? VersionGroup.joined(record, withOrderOf: change.key) : Bytes(record)
        entries[place].since = states.written
        entryBytes += entries[place].byteCount
        makeRoom()
    }

    private mutating func makeRoom() {
        while byteCount > byteLimit, !entries.isEmpty {
            hand = (hand + 1) % entries.count
            if !exchange(&entries[hand].isUsed, with: false) { remove(entries[hand].hash) }
        }
    }

    /// The last entry takes the free place, so a new one gets behind the hand.
    package mutating func remove(_ hash: UInt64) {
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
