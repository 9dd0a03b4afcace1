/// Extracts the changes to the versioned key space from a log entry.
///
/// The format is decoded here a second time and not with `VersionedSpace`, so that a mistake there
/// is not repeated by the checkers.
internal import Base
internal import Replication
internal import Storage
internal import Transactions

extension VersionedChange {
    /// nil if the batch contains nothing of the versioned space.
    init?(_ batch: WriteBatch, of group: GroupID) throws(UnreadableResponse) {
        self.init()
        region = group.number
        let (safePointKey, closedKey) = (group.records.safePoint, ClosedVersion.key(of: group))
        for operation in batch.operations where operation.family == .raw {
            let stored = Bytes(batch.arena[operation.key])
            if stored == safePointKey.bytes, operation.kind == .put {
                safePoint = try Self.safePoint(Bytes(batch.arena[operation.value]))
            }
            if stored == closedKey.bytes, operation.kind == .put {
                closed = try Self.closedVersion(Bytes(batch.arena[operation.value]))
            }
            if let record = try Self.commitRecord(
                stored, operation.kind == .put ? batch.arena[operation.value] : nil)
            {
                commitRecords.append(record)
                // Only these fields are taken from the decoder of the node.
                if case .locked(let part) = record,
                    case let lock = try Self.lock(Bytes(batch.arena[operation.value])),
                    lock.minCommit != nil
                {
                    commitRecords.append(.hasMinCommit(part))
                    if lock.footprint == .init() { commitRecords.append(.hasNoKeys(part)) }
                }
            }
            guard stored.first == UInt8(ascii: "t") else { continue }
            let (key, version) = try Self.name(stored)
            // An intent is stored as the highest version, and is not committed.
            guard version != .max else { continue }
            switch operation.kind {
            case .put:
                writes.append(try Self.write(key, version, Bytes(batch.arena[operation.value])))
            case .delete: removals.append(Removal(key, version: version))
            case .deleteRange:
                throw UnreadableResponse(reason: "a range of versions was deleted blindly")
            }
        }
        let hasRecords = !commitRecords.isEmpty || safePoint != nil || closed != nil
        if writes.isEmpty, removals.isEmpty, !hasRecords { return nil }
    }

    /// A lock or verdict key: the prefix, the anchor in groups, one group with 0x00 and the
    /// part's number, and the inverted start timestamp. `value` is nil for a deletion.
    private static func commitRecord(_ stored: Bytes, _ value: ArraySlice<UInt8>?)
        throws(UnreadableResponse) -> CommitRecord?
    {
        let isLock = stored.first == UInt8(ascii: "l")
        guard isLock || stored.first == UInt8(ascii: "o") else { return nil }
        let anchorEnd = stride(from: 9, to: stored.count, by: 9).first { stored[$0] != 0xFF }
        guard let anchorEnd, stored.count >= anchorEnd + 18 else {
            throw UnreadableResponse(reason: "a lock or outcome key has \(stored.count) bytes")
        }
        guard stored[anchorEnd + 1] == 0 else { return nil }
        let part = CommitPart(start: ~number(stored.suffix(8)), number: Int(stored[anchorEnd + 2]))
        if isLock { return value == nil ? .unlocked(part) : .locked(part) }
        return value.map {
            .verdict(part, version: $0.first == 1 ? number($0.dropFirst().prefix(8)) : nil)
        }
    }

    private static func lock(_ record: Bytes) throws(UnreadableResponse) -> PartLock {
        do throws(DecodeError) {
            return try PartLock(decoding: record)
        } catch {
            throw UnreadableResponse(reason: "a lock: \(error)")
        }
    }

    private static func safePoint(_ record: Bytes) throws(UnreadableResponse) -> UInt64 {
        guard record.count > 8 else {
            throw UnreadableResponse(reason: "the safe point has \(record.count) bytes")
        }
        return number(record[..<8])
    }

    private static func closedVersion(_ record: Bytes) throws(UnreadableResponse) -> UInt64 {
        do throws(DecodeError) {
            return try ClosedVersion(decoding: record).version.rawValue
        } catch {
            throw UnreadableResponse(reason: "the closed version cannot be read: \(error)")
        }
    }

    private static func number(_ bytes: ArraySlice<UInt8>) -> UInt64 {
        bytes.reduce(0) { $0 << 8 | UInt64($1) }
    }

    /// Decodes a stored key: the prefix, groups of eight bytes with a marker, the inverted version.
    static func name(_ stored: Bytes) throws(UnreadableResponse) -> (Key, UInt64) {
        let end = stored.count - 8
        guard end > 9, (end - 1).isMultiple(of: 9) else {
            throw UnreadableResponse(reason: "a versioned key has \(stored.count) bytes")
        }
        var key = Bytes()
        for group in stride(from: 1, to: end, by: 9) {
            key += stored[group..<group + 8 - Int(0xFF - stored[group + 8])]
        }
        return (Key(key), ~number(stored[end...]))
    }

    static func write(
        _ key: Key, _ version: UInt64, _ record: Bytes
    ) throws(UnreadableResponse) -> Write {
        let end = record.count - 2
        switch end < 0 ? nil : record[end] {
        case 0?: return Write(key, version: version, Bytes(record[..<end]))
        case 1? where end >= 8:
            let expiry = WallTime(milliseconds: number(record[(end - 8)..<end]))
            return Write(key, version: version, Bytes(record[..<(end - 8)]), expiresAt: expiry)
        case 2?, 3?: return Write(key, version: version, nil, isExpiry: record[end] == 3)
        default: throw UnreadableResponse(reason: "a version of \(key.shown) has no known kind")
        }
    }
}
