/// A region's part in raw range deletes that span regions. It is one record in the region's data,
/// so every replica has it, also after a restart or a snapshot. See `records.proto`.
package import Base
internal import Raw
package import Storage
internal import Transactions

/// Identifies one attempt of a delete. The primary, which is the first region of the range, assigns
/// it when it prepares. So a cancelled attempt can never be prepared there again.
package struct DeletionID: Hashable, Sendable {
    package var region: GroupID
    package var number: UInt64

    package init(region: GroupID, number: UInt64) {
        self.region = region
        self.number = number
    }
}

/// The last applied delete that crossed each border of a region. If two neighbours report different
/// marks for their common border, one was read before a delete and the other after it.
package struct BorderMarks: Hashable, Sendable {
    package var start: DeletionID?
    package var end: DeletionID?

    package init(start: DeletionID? = nil, end: DeletionID? = nil) {
        self.start = start
        self.end = end
    }
}

/// Closes keys for reads and writes until their delete is applied or cancelled.
package struct DeletionIntent: Hashable, Sendable {
    package var id: DeletionID
    /// The part of `whole` that lies in this region.
    package var keys: KeyRange
    package var whole: KeyRange
    package var weight: RangeWeight
    /// The decision. Only the primary records it.
    package var isCommitted = false

    package init(id: DeletionID, keys: KeyRange, whole: KeyRange, weight: RangeWeight) {
        self.id = id
        self.keys = keys
        self.whole = whole
        self.weight = weight
    }

    package var isPrimary: Bool { keys.start == whole.start }
}

package struct DeletionRecord: Hashable, Sendable {
    /// A region takes part in one such delete at a time.
    package var intent: DeletionIntent?
    /// The number of the last `DeletionID` that this region has assigned.
    package var lastNumber: UInt64 = 0
    package var marks = BorderMarks()

    package init() {}

    /// The key in the raw family. Frozen.
    package static func key(of group: GroupID) -> Key {
        group == .first
            ? SystemSpace.key("deletion") : RegionDescriptor.ownKey("deletion", of: group)
    }

    /// Reads a region's record; nil only with `.cached`, if it is not in memory.
    package init?(of group: GroupID, in view: any EngineView, tier: ReadTier) throws(StorageError) {
        switch try view.get(.raw, Self.key(of: group), tier: tier) {
        case .notCached: return nil
        case .missing: self.init()
        case .found(let value):
            do throws(DecodeError) {
                try self.init(decoding: value)
            } catch {
                throw .corrupt("the deletion record of region \(group): \(error)")
            }
        }
    }

    package var encoded: Bytes {
        var bytes = Bytes()
        RecordVersion.append(to: &bytes)
        bytes.appendField(2, varint: lastNumber)
        marks.start?.append(3, to: &bytes)
        marks.end?.append(4, to: &bytes)
        if let intent {
            intent.id.append(5, to: &bytes)
            bytes.appendField(6, range: intent.keys)
            bytes.appendField(7, range: intent.whole)
            bytes.appendField(8, varint: UInt64(intent.weight.keys))
            bytes.appendField(9, varint: UInt64(intent.weight.keyBytes))
            bytes.appendField(10, bool: intent.isCommitted)
        }
        return RawRecord.encode(bytes, expiresAt: nil)
    }

    package init(decoding value: Bytes) throws(DecodeError) {
        let plain = try RawRecord.value(of: value, at: WallTime(milliseconds: 0))
        var reader = WireReader(plain?.value ?? [])
        var version = RecordVersion(of: "a deletion record")
        var id: DeletionID?
        var (keys, whole): (KeyRange?, KeyRange?) = (nil, nil)
        var (weight, isCommitted) = (RangeWeight.none, false)
        while let field = try reader.next() {
            switch field.number {
            case 1: try version.read(field, &reader)
            case 2: lastNumber = try reader.varint(field)
            case 3: marks.start = try DeletionID(reader.message(field))
            case 4: marks.end = try DeletionID(reader.message(field))
            case 5: id = try DeletionID(reader.message(field))
            case 6: keys = try reader.range(field)
            case 7: whole = try reader.range(field)
            case 8: weight.keys = try reader.count(field)
            case 9: weight.keyBytes = try reader.count(field)
            case 10: isCommitted = try reader.bool(field)
            default: try reader.skip(field)
            }
        }
        try version.finish(reader)
        guard let id else { return }
        guard let keys, let whole, !keys.isEmpty else {
            throw DecodeError(expected: "the ranges of an intent", offset: reader.end)
        }
        intent = DeletionIntent(id: id, keys: keys, whole: whole, weight: weight)
        intent?.isCommitted = isCommitted
    }
}

extension DeletionID {
    package func append(_ field: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(field) { bytes in
            bytes.appendField(1, varint: region.number)
            bytes.appendField(2, varint: number)
        }
    }

    package init(_ reader: WireReader) throws(DecodeError) {
        var reader = reader
        self.init(region: GroupID(0), number: 0)
        while let field = try reader.next() {
            switch field.number {
            case 1: region = GroupID(try reader.varint(field))
            case 2: number = try reader.varint(field)
            default: try reader.skip(field)
            }
        }
    }
}
