/// A write of a prewritten transaction, which has no version yet (CockroachDB's write intent).
///
///     value … | number, 8 bytes big-endian | form | 0x04 | 0x00
///
/// It is stored as version `newest` of its key. A latest read therefore finds it with the one
/// search that it needs anyway, on any core, and a read at a timestamp steps over it. The lock of a
/// small part has these records instead (`PartLock.values`). Frozen.
package import Base

package enum Intent {
    /// What is written, and what the number means.
    private enum Form: UInt8 {
        case deletion, lasting, expiringAfterSeconds, expiringAtMillisecond
    }

    private static let trailerCount = 11

    package static func key(of user: Key) -> Key { VersionedSpace.key(user, at: .newest) }

    package static func encode(_ write: PendingWrites.Write) -> Bytes {
        let (value, form, number): (Bytes, Form, UInt64) =
            switch write {
            case .delete, .expire: ([], .deletion, 0)
            case .put(let value, .never): (value, .lasting, 0)
            case .put(let value, .after(let seconds)): (value, .expiringAfterSeconds, seconds)
            case .put(let value, .at(let time)): (value, .expiringAtMillisecond, time.milliseconds)
            }
        var record = Bytes(capacity: value.count + trailerCount)
        record.append(contentsOf: value)
        record.appendUInt64(number)
        record.append(contentsOf: [form.rawValue, VersionRecord.Kind.intent, 0])
        return record
    }

    package static func decode(_ record: Bytes) throws(DecodeError) -> PendingWrites.Write {
        guard record.count >= trailerCount, record[record.count - 2] == VersionRecord.Kind.intent,
            record.last == 0
        else { throw DecodeError(expected: "the trailer of an intent", offset: record.count) }
        var cursor = ByteCursor(record, at: record.count - trailerCount)
        let number = try cursor.readUInt64()
        let value = Bytes(record.dropLast(trailerCount))
        switch Form(rawValue: try cursor.readByte()) {
        case .deletion: return .delete
        case .lasting: return .put(value, .never)
        case .expiringAfterSeconds: return .put(value, .after(number))
        case .expiringAtMillisecond: return .put(value, .at(WallTime(milliseconds: number)))
        case nil: throw DecodeError(expected: "an intent of a known form", offset: cursor.offset)
        }
    }
}
