/// The format of a raw value in the store: the value, then a trailer.
///
///     value … | 0x00                          no expiry
///     value … | expiry, 8 bytes big-endian | 0x01      expires at that wall time, in milliseconds
///
/// The trailer is at the end so that a read can return its own buffer, shortened. A header would
/// have to be removed from the front, which copies megabytes. This format never changes: the last
/// byte is the version of the record, and unknown versions are refused.
package import Base

package enum RawRecord {
    private enum Trailer {
        static let plain: UInt8 = 0
        static let expiring: UInt8 = 1
        static let expiringCount = 9
    }

    package static func encode(_ value: Bytes, expiresAt: WallTime?) -> Bytes {
        var record = Bytes()
        record.reserveCapacity(value.count + Trailer.expiringCount)
        append(value, expiresAt: expiresAt, to: &record)
        return record
    }

    static func append(_ value: Bytes, expiresAt: WallTime?, to record: inout Bytes) {
        record.append(contentsOf: value)
        if let expiresAt {
            record.appendUInt64(expiresAt.milliseconds)
            record.append(Trailer.expiring)
        } else {
            record.append(Trailer.plain)
        }
    }

    /// The size of the value and its expiry.
    package static func decode(
        _ record: UnsafeRawBufferPointer
    ) throws(DecodeError) -> (valueCount: Int, expiresAt: WallTime?) {
        guard let version = record.last else {
            throw DecodeError(expected: "a raw record's trailer", offset: 0)
        }
        switch version {
        case Trailer.plain:
            return (record.count - 1, nil)
        case Trailer.expiring where record.count >= Trailer.expiringCount:
            let valueCount = record.count - Trailer.expiringCount
            let word = record.loadUnaligned(fromByteOffset: valueCount, as: UInt64.self)
            return (valueCount, WallTime(milliseconds: UInt64(bigEndian: word)))
        default:
            throw DecodeError(expected: "a raw record's version 0 or 1", offset: record.count - 1)
        }
    }

    /// The value of a record; nil if it has expired at `wall`.
    package static func value(
        of record: consuming Bytes, at wall: WallTime
    ) throws(DecodeError) -> RawValue? {
        let decoded = record.withUnsafeBytes { bytes in
            Result { () throws(DecodeError) in try decode(bytes) }
        }
        let (valueCount, expiresAt) = try decoded.get()
        if let expiresAt, expiresAt <= wall { return nil }
        var value = consume record
        value.removeLast(value.count - valueCount)
        return RawValue(value: value, expiresAt: expiresAt)
    }

    /// Whether a compaction may drop the record, because it has expired at `wall`. A record that
    /// cannot be decoded is kept, so that a read can report it.
    package static func isExpired(_ record: UnsafeRawBufferPointer, at wall: WallTime) -> Bool {
        expiry(of: record).map { $0 <= wall } ?? false
    }

    /// Nil for a record without an expiry, and for one that cannot be decoded.
    package static func expiry(of record: UnsafeRawBufferPointer) -> WallTime? {
        guard record.count >= Trailer.expiringCount, record.last == Trailer.expiring else {
            return nil
        }
        let word = record.loadUnaligned(
            fromByteOffset: record.count - Trailer.expiringCount, as: UInt64.self)
        return WallTime(milliseconds: UInt64(bigEndian: word))
    }
}

/// The raw keys in the common key space: `r`, then the key of the user. This format never changes.
package enum RawSpace {
    private static let prefix: UInt8 = 0x72

    package static func key(_ user: Key) -> Key {
        var bytes = Bytes()
        bytes.reserveCapacity(user.bytes.count + 1)
        append(user, to: &bytes)
        return Key(bytes)
    }

    static func append(_ user: Key, to stored: inout Bytes) {
        stored.append(prefix)
        stored.append(contentsOf: user.bytes)
    }

    package static func range(_ user: KeyRange) -> KeyRange {
        KeyRange(start: key(user.start), end: user.end.map(key) ?? Key([prefix + 1]))
    }

    /// The key of the user in a stored key.
    package static func userKey(_ stored: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(rebasing: stored.dropFirst())
    }
}
