/// An unfinished restore, as region 1 records it. See `records.proto`.
///
///     loading ─▶ waiting for the next file ─▶ loading ─▶ … ─▶ opening ─▶ removed
package import Base
package import Transactions

package struct Restore: Hashable, Sendable {
    /// The raw values are stored, and frozen.
    package enum Stage: UInt64, CaseIterable, Hashable, Sendable {
        case loading
        /// A file is complete, and another one was announced.
        case waiting
        /// The restore is complete or abandoned. Some of its regions may be open already.
        case opening
    }

    /// The first attempt. Every version that the restore writes is above it.
    package var id = Timestamp.zero
    /// Each request gets a new one. Attempts are timestamps, so they also ascend after a recovery
    /// that has lost this record.
    package var attempt = Timestamp.zero
    /// The version of the last change. In `opening`, no version of the restore is above it.
    package var changedAt = Timestamp.zero
    package var stage = Stage.loading
    package var spaces: [KeySpace] = []
    package var range = KeyRange.all

    /// The cluster of which the files were taken.
    package var cluster = ""
    /// Whether a file of another cluster has been accepted.
    package var isForeign = false
    /// The version of the full backup with which the chain begins.
    package var base = Timestamp.zero
    /// The version of the last complete file; nil while the full backup is loaded.
    package var loaded: Timestamp?
    /// The version of the last file that has begun. Each key is in the state of a version from
    /// `loaded` to this one.
    package var version = Timestamp.zero
    /// Whether the range was found empty while it was closed, or may be replaced.
    package var mayWrite = false
    /// The number of keys that the attempt has reported as done.
    package var keyCount = 0

    package init() {}

    /// The versions at which clients may not read the range after it has been opened. They show a
    /// part of the restore, or belong to another cluster.
    package var unreadable: Range<Timestamp> {
        (!mayWrite ? changedAt : isForeign ? .zero : min(id, changedAt))..<changedAt
    }

    package func overlaps(_ other: Restore) -> Bool {
        range.overlaps(other.range) && spaces.contains(where: other.spaces.contains)
    }

    package func hasKeys(of other: Restore) -> Bool {
        range == other.range && spaces == other.spaces
    }
}

extension KeySpace {
    /// The number of the space in records. Frozen.
    package var number: UInt64 { self == .raw ? 1 : 2 }

    package init(number: UInt64, at offset: Int) throws(DecodeError) {
        guard let space = Self.allCases.first(where: { $0.number == number }) else {
            throw DecodeError(expected: "a known key space", offset: offset)
        }
        self = space
    }
}

extension WireReader {
    package mutating func version(_ field: Field) throws(DecodeError) -> Timestamp {
        Timestamp(rawValue: try varint(field))
    }
}

extension Restore {
    package func append(_ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            bytes.appendField(1, varint: id.rawValue)
            bytes.appendField(2, varint: attempt.rawValue)
            bytes.appendField(3, varint: changedAt.rawValue)
            bytes.appendField(4, varint: stage.rawValue)
            for space in spaces { bytes.appendField(5, varint: space.number) }
            bytes.appendField(6, range: range)
            bytes.appendField(7, bytes: Bytes(cluster.utf8))
            bytes.appendField(8, bool: isForeign)
            bytes.appendField(9, varint: base.rawValue)
            bytes.appendField(10, optionalVarint: loaded?.rawValue)
            bytes.appendField(11, varint: version.rawValue)
            bytes.appendField(12, bool: mayWrite)
            bytes.appendField(13, varint: UInt64(keyCount))
        }
    }

    package init(_ reader: WireReader) throws(DecodeError) {
        var reader = reader
        while let field = try reader.next() {
            switch field.number {
            case 1: id = try reader.version(field)
            case 2: attempt = try reader.version(field)
            case 3: changedAt = try reader.version(field)
            case 4:
                guard let known = Stage(rawValue: try reader.varint(field)) else {
                    throw DecodeError(expected: "a known stage of a restore", offset: reader.offset)
                }
                stage = known
            case 5: spaces.append(try KeySpace(number: reader.varint(field), at: reader.offset))
            case 6: range = try reader.range(field)
            case 7: cluster = try reader.text(field)
            case 8: isForeign = try reader.bool(field)
            case 9: base = try reader.version(field)
            case 10: loaded = try reader.version(field)
            case 11: version = try reader.version(field)
            case 12: mayWrite = try reader.bool(field)
            case 13: keyCount = try reader.count(field)
            default: try reader.skip(field)
            }
        }
    }
}
