/// The records of two-phase commit: one lock for each part, replaced by its verdict in the end.
///
///     l | anchor in groups | 0x00 and the part's number, in groups | inverted start timestamp
///     o | the same, for the verdict
///
/// No `Idempotency-Key` begins with 0x00, so verdicts share the space of recorded outcomes and are
/// deleted with them (`OutcomeSearch`). They are no versions: a rollback cannot collide with a
/// commit of the same timestamp (docs/dev/bugs-of-other-systems.md row 84). Keys and contents are
/// frozen.
package import Base
package import Storage

package struct LockID: Hashable, Sendable {
    /// Identifies one attempt of a transaction.
    package var start: Timestamp
    /// The number of the part; 0 for the primary.
    package var part: Int
    /// The region of this key has the lock.
    package var anchor: Key

    package init(start: Timestamp, part: Int, anchor: Key) {
        self.start = start
        self.part = part
        self.anchor = anchor
    }

    // Hot path: the other two fields already tell locks apart, and the anchor may be long.
    package func hash(into hasher: inout Hasher) {
        hasher.combine(start.rawValue ^ UInt64(truncatingIfNeeded: part) << 48)
    }

    package var verdictKey: Key { key(after: OutcomeSpace.prefix) }
    package var lockKey: Key { key(after: PartLock.prefix) }

    private func key(after first: UInt8) -> Key {
        var name = Bytes(capacity: 8)
        name.append(0)
        name.appendVarint(UInt64(part))
        return VersionedSpace.key(OutcomeSpace.start(first, anchor, name), at: start)
    }

    /// The recorded verdict of the part; nil if it has none.
    package func verdict(in view: any EngineView) throws(StorageError) -> Verdict? {
        guard case .found(let record) = try view.get(.raw, verdictKey, tier: .disk) else {
            return nil
        }
        return try Verdict.stored(record)
    }
}

extension Verdict {
    static func stored(_ record: Bytes) throws(StorageError) -> Verdict {
        do throws(DecodeError) {
            return try Verdict(decoding: record)
        } catch {
            throw .corrupt("the verdict of a transaction: \(error)")
        }
    }

    package init(decoding record: Bytes) throws(DecodeError) {
        var cursor = ByteCursor(try SystemSpace.content(of: record))
        let kind = try cursor.readVarint()
        try self.init(kind: kind, version: Timestamp(rawValue: cursor.readUInt64()))
    }

    /// What a committed secondary part has kept of `PartLock.results`.
    static func results(in record: Bytes) throws(StorageError) -> Bytes {
        do throws(DecodeError) {
            var cursor = ByteCursor(try SystemSpace.content(of: record))
            _ = (try cursor.readVarint(), try cursor.readUInt64())
            return cursor.isAtEnd ? [] : try cursor.readPrefixed()
        } catch {
            throw .corrupt("the verdict of a transaction: \(error)")
        }
    }

    package var encoded: Bytes { encoded(with: []) }

    func encoded(with results: Bytes) -> Bytes {
        var bytes = Bytes()
        bytes.appendVarint(kind)
        bytes.appendUInt64(version?.rawValue ?? 0)
        if !results.isEmpty { bytes.appendPrefixed(results) }
        return SystemSpace.record(bytes)
    }
}

package struct PartLock: Hashable, Sendable {
    package static let prefix: UInt8 = 0x6C

    package var id: LockID
    package var primary: LockID
    /// Everything that the part reads or writes. No other transaction may write it. Stored locks
    /// overlap only in their ranges (`Transaction.storedFootprint`).
    package var footprint: Transaction.Footprint
    /// The `OutcomeSpace.prefix` of the request, in the primary part of a named request.
    package var name: Key?
    /// The keys that the part writes. Each has an `Intent`, unless the lock has `values`.
    package var written: [Key] = []
    /// What a small part of an async commit writes, in the order of `written`.
    package var values: [PendingWrites.Write] = []
    /// The size of the log entry that will commit the part, approximately.
    package var commitBytes = 0
    /// A timestamp that was issued after readers could see the lock. If all parts have one, the
    /// transaction commits at the greatest (async commit). A lock never gains or loses it.
    package var minCommit: Timestamp?
    /// The anchors of the parts from 1 on, in a primary lock with a `minCommit`.
    package var secondaries: [Key] = []
    /// The encoded `PartResults`, in a lock with a `minCommit` whose request records its outcome.
    package var results: Bytes = []

    package init(
        id: LockID, primary: LockID, footprint: Transaction.Footprint, name: Key? = nil
    ) {
        self.id = id
        self.primary = primary
        self.footprint = footprint
        self.name = name
    }

    /// The written keys that a read finds without an intent.
    package var hiddenKeys: KeyBits { values.isEmpty ? [] : KeyBits(of: written) }

    /// Gives the keys intents instead of the values.
    package mutating func storeIntents(into batch: inout WriteBatch) {
        for (key, write) in zip(written, exchange(&values, with: [])) {
            batch.put(.raw, Intent.key(of: key), Intent.encode(write))
        }
    }

    /// Whether the lock has keys on both sides of a border.
    package func spans(_ border: Key) -> Bool {
        [KeyRange(end: border), KeyRange(start: border)].allSatisfy { side in
            side.contains(id.anchor) || footprint.keys.contains(where: side.contains)
                || footprint.ranges.contains(where: side.overlaps)
        }
    }

    package var encoded: Bytes {
        // The room of a usual lock, which has a few short keys.
        var bytes = Bytes(capacity: 160)
        bytes.appendUInt64(id.start.rawValue)
        bytes.appendVarint(UInt64(id.part))
        bytes.appendPrefixed(id.anchor.bytes)
        bytes.appendPrefixed(primary.anchor.bytes)
        bytes.appendPrefixed(name?.bytes ?? [])
        bytes.appendVarint(UInt64(commitBytes))
        // No range is empty, so the least key can stand for a missing end.
        let ends = footprint.ranges.map { $0.end ?? .least }
        func append(_ keys: [Key]) {
            bytes.appendVarint(UInt64(keys.count))
            for key in keys { bytes.appendPrefixed(key.bytes) }
        }
        for keys in [footprint.keys, footprint.ranges.map(\.start), ends, written] { append(keys) }
        // Only a cluster with several regions has these fields.
        if minCommit != nil || !values.isEmpty {
            bytes.appendUInt64(minCommit?.rawValue ?? 0)
            append(secondaries)
            if !results.isEmpty || !values.isEmpty { bytes.appendPrefixed(results) }
            for write in values { bytes.appendPrefixed(Intent.encode(write)) }
        }
        return SystemSpace.record(bytes)
    }

    package init(decoding record: Bytes) throws(DecodeError) {
        var cursor = ByteCursor(try SystemSpace.content(of: record))
        func readKeys() throws(DecodeError) -> [Key] {
            var keys: [Key] = []
            for _ in 0..<(try cursor.readVarint()) { keys.append(Key(try cursor.readPrefixed())) }
            return keys
        }
        let start = Timestamp(rawValue: try cursor.readUInt64())
        let part = Int(clamping: try cursor.readVarint())
        id = LockID(start: start, part: part, anchor: Key(try cursor.readPrefixed()))
        primary = LockID(start: start, part: 0, anchor: Key(try cursor.readPrefixed()))
        let prefix = try cursor.readPrefixed()
        name = prefix.isEmpty ? nil : Key(prefix)
        commitBytes = Int(clamping: try cursor.readVarint())
        let (keys, starts, ends) = (try readKeys(), try readKeys(), try readKeys())
        let ranges = zip(starts, ends).map { KeyRange(start: $0, end: $1 == .least ? nil : $1) }
        footprint = Transaction.Footprint(keys: keys, ranges: ranges)
        written = try readKeys()
        if !cursor.isAtEnd {
            let version = Timestamp(rawValue: try cursor.readUInt64())
            minCommit = version == .zero ? nil : version
            secondaries = try readKeys()
            if !cursor.isAtEnd { results = try cursor.readPrefixed() }
        }
        if !cursor.isAtEnd {
            for _ in written { values.append(try Intent.decode(cursor.readPrefixed())) }
        }
        try cursor.expectEnd()
    }

    /// The stored locks with these anchors, in their order; nil if memory does not contain them.
    package static func all(
        of keys: KeyRange = .all, in view: any EngineView, tier: ReadTier
    ) throws(StorageError) -> [PartLock]? {
        var records: [Bytes] = []
        let range = VersionedSpace.range(keys, under: prefix)
        let outcome = try view.scan(.raw, range, reverse: false, tier: tier) { _, record in
            records.append(Bytes(record))
            return .more
        }
        guard outcome != .notCached else { return nil }
        return try records.map(stored)
    }

    static func stored(_ record: Bytes) throws(StorageError) -> PartLock {
        do throws(DecodeError) {
            return try PartLock(decoding: record)
        } catch {
            throw .corrupt("the lock of a transaction: \(error)")
        }
    }
}
