/// What is stored under a version of a key: the value, then a trailer.
///
///     value … | 0x00 | 0x00                                  a value that does not expire
///     value … | expiry, 8 bytes big-endian | 0x01 | 0x00     expires then, in milliseconds
///     0x02 | 0x00                                            the key was deleted
///     0x03 | 0x00                                            the value before has expired
///     … | 0x04 | 0x00                                        not committed yet (`Intent`)
///
/// The trailer comes last, so that a read hands out its own buffer, cut short. The last byte is the
/// trailer of a raw record without expiry: compactions never drop a version by themselves, because
/// an older one would appear in its place. Frozen.
package import Base

/// A value with the version at which it was written.
package struct VersionedValue: Hashable, Sendable {
    package var value: Bytes
    package var version: Timestamp
    package var expiresAt: WallTime?

    package init(value: Bytes, version: Timestamp, expiresAt: WallTime? = nil) {
        self.value = value
        self.version = version
        self.expiresAt = expiresAt
    }
}

package enum VersionRecord {
    enum Kind {
        static let plain: UInt8 = 0
        static let expiring: UInt8 = 1
        static let deletion: UInt8 = 2
        static let expiry: UInt8 = 3
        static let intent: UInt8 = 4
    }

    private static let expiryCount = 8
    private static let trailerCount = 2

    package static let deletion: Bytes = [Kind.deletion, 0]
    package static let expiry: Bytes = [Kind.expiry, 0]

    package static func encode(_ value: Bytes, expiresAt: WallTime?) -> Bytes {
        var record = Bytes(capacity: value.count + expiryCount + trailerCount)
        append(value, expiresAt: expiresAt, to: &record)
        return record
    }

    static func append(_ value: Bytes, expiresAt: WallTime?, to record: inout Bytes) {
        record.append(contentsOf: value)
        if let expiresAt { record.appendUInt64(expiresAt.milliseconds) }
        record.append(expiresAt == nil ? Kind.plain : Kind.expiring)
        record.append(0)
    }

    /// Whether it is a deletion or an expiry record.
    @inline(__always)
    static func hasNoValue(_ record: UnsafeRawBufferPointer) -> Bool {
        record.count == trailerCount && (record[0] == Kind.deletion || record[0] == Kind.expiry)
    }

    /// A decoded record; `valueCount` is nil for a deletion and for an expiry.
    struct Content {
        var valueCount: Int?
        var expiresAt: WallTime?
        /// The leader wrote the record, and not a client.
        var isExpiry = false
        var isIntent = false

        /// Whether a read at that time finds a value.
        func isVisible(at wall: WallTime) -> Bool {
            valueCount != nil && expiresAt.map { $0 > wall } ?? true
        }
    }

    static func decode(_ record: UnsafeRawBufferPointer) throws(DecodeError) -> Content {
        guard record.count >= trailerCount, record[record.count - 1] == 0 else {
            throw DecodeError(expected: "a version's trailer", offset: record.count)
        }
        let end = record.count - trailerCount
        switch record[end] {
        case Kind.plain: return Content(valueCount: end)
        case Kind.expiring where end >= expiryCount:
            let word = record.loadUnaligned(
                fromByteOffset: end - expiryCount, as: UInt64.self)
            return Content(
                valueCount: end - expiryCount,
                expiresAt: WallTime(milliseconds: UInt64(bigEndian: word)))
        case Kind.deletion where end == 0: return Content()
        case Kind.expiry where end == 0: return Content(isExpiry: true)
        case Kind.intent: return Content(isIntent: true)
        default: throw DecodeError(expected: "a version of kind 0 to 4", offset: end)
        }
    }
}
