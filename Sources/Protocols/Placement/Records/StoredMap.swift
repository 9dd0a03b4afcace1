/// The map of the regions in the data of region 1: one record for each, keyed by its end.
///
/// The end of a region never changes, so a region keeps its key through its splits, and the first
/// record after a key is the one that contains it.

package import Base
internal import Raft
internal import Raw
package import Replication
package import Storage
internal import Transactions

package enum StoredMap {
    /// The keys of all records in the raw family. Frozen.
    package static let all = KeyRange(prefix: SystemSpace.key("map/"))

    /// The last region has no end, and sorts behind all others.
    package static func key(ofEnd end: Key?) -> Key {
        Key(all.start.bytes + (end.map { [1] + $0.bytes } ?? [2]))
    }

    package static func put(_ record: MapRecord, into batch: inout WriteBatch) {
        var bytes = RecordFrame.header
        record.appendFields(to: &bytes)
        let value = RawRecord.encode(bytes, expiresAt: nil)
        batch.put(.raw, key(ofEnd: record.region.range.end), value)
    }

    /// The records that end behind a stored key, in order. The first one begins behind the key if
    /// its region has not reported since the activation.
    package static func records(
        from key: Key, limit: Int, in view: any EngineView
    ) throws(StorageError) -> [MapRecord] {
        guard limit > 0 else { return [] }
        var values: [Bytes] = []
        let range = KeyRange(start: Self.key(ofEnd: key).successor, end: all.end)
        _ = try view.scan(.raw, range, reverse: false, tier: .disk) { _, value in
            values.append(Bytes(value))
            return values.count < limit ? .more : .stop
        }
        do throws(DecodeError) {
            return try values.map(decode)
        } catch {
            throw .corrupt("the map of the regions: \(error)")
        }
    }

    /// A remainder has the route that the parent had when it contained these keys. The parent's
    /// stores refuse that route, and name the child.
    package static func locations(
        from key: Key, limit: Int, in view: any EngineView
    ) throws(StorageError) -> [RegionLocation] {
        try records(from: key, limit: limit, in: view).map {
            RegionLocation($0.region, membership: $0.membership)
        }
    }

    private static func decode(_ value: Bytes) throws(DecodeError) -> MapRecord {
        let content = try RecordFrame.content(of: value)
        return try MapRecord(reading: RecordFrame.open(content, of: "a record of the map"))
    }
}

extension MapRecord {
    package func append(_ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { appendFields(to: &$0) }
    }

    fileprivate func appendFields(to bytes: inout Bytes) {
        bytes.appendField(2, bytes: region.encoded)
        membership.append(3, to: &bytes)
        bytes.appendField(4, varint: self.bytes)
        bytes.appendField(5, bool: isRemainder)
    }

    package init(reading reader: WireReader) throws(DecodeError) {
        var reader = reader
        self.init(.empty(GroupID(0)), membership: Membership())
        while let field = try reader.next() {
            switch field.number {
            case 2: region = try RegionDescriptor(decoding: reader.copied(field))
            case 3: membership = try Membership(reading: reader.message(field))
            case 4: bytes = try reader.size(field)
            case 5: isRemainder = try reader.bool(field)
            default: try reader.skip(field)
            }
        }
        guard region.isInitialized else {
            throw DecodeError(expected: "the region of a record of the map", offset: reader.end)
        }
    }
}
