/// The description of a survivor as operators carry it between machines: fields in the format of
/// Protocol Buffers, then their fingerprint. Only the program that wrote it has to read it.
package import Base
internal import Placement
internal import Raft
internal import Replication

extension Survivor {
    private static let fingerprintBytes = 16

    package var encoded: Bytes {
        var bytes = RecordFrame.header
        bytes.appendField(2, text: cluster)
        bytes.appendField(3, store: store)
        for store in lost { bytes.appendField(4, store: store) }
        bytes.appendField(5, bool: isActive)
        bytes.appendField(6, bytes: state.encoded)
        for copy in copies { bytes.appendMessage(7) { copy.appendFields(to: &$0) } }
        bytes.appendField(8, varint: highest.region)
        bytes.appendField(9, varint: highest.term)
        bytes.appendField(10, varint: UInt64(highest.number))
        bytes.appendField(11, varint: clock.milliseconds)
        bytes.appendField(12, varint: newestVersion.milliseconds)
        return Self.sealed(bytes)
    }

    private static func sealed(_ fields: Bytes) -> Bytes {
        let fingerprint = Fingerprint(of: fields)
        var bytes = fields
        bytes.appendUInt64(fingerprint.high)
        bytes.appendUInt64(fingerprint.low)
        return bytes
    }

    package init(decoding bytes: Bytes) throws(DecodeError) {
        let fields = Bytes(bytes.dropLast(Self.fingerprintBytes))
        guard Self.sealed(fields) == bytes else {
            throw DecodeError(expected: "a matching checksum", offset: fields.count)
        }
        self.init(cluster: "", store: StoreID(0))
        var reader = try RecordFrame.open(fields, of: "the description of a store")
        while let field = try reader.next() {
            switch field.number {
            case 2: cluster = try reader.text(field)
            case 3: store = try reader.store(field)
            case 4: lost.append(try reader.store(field))
            case 5: isActive = try reader.bool(field)
            case 6: state = try ClusterState(decoding: reader.copied(field))
            case 7: copies.append(try Copy(reading: reader.message(field)))
            case 8: highest.region = try reader.varint(field)
            case 9: highest.term = try reader.varint(field)
            case 10: highest.number = UInt32(clamping: try reader.varint(field))
            case 11: clock.milliseconds = try reader.varint(field)
            case 12: newestVersion.milliseconds = try reader.varint(field)
            default: try reader.skip(field)
            }
        }
    }
}

extension Survivor.Copy {
    fileprivate func appendFields(to bytes: inout Bytes) {
        bytes.appendField(1, bytes: region.encoded)
        bytes.appendField(2, varint: replica.number)
        membership.append(3, to: &bytes)
        bytes.appendPair(4, last.index, last.term)
        bytes.appendPair(5, committed.index, committed.term)
        bytes.appendField(6, varint: committedEpoch)
        for start in termStarts { bytes.appendPair(7, start.index, start.term) }
    }

    fileprivate init(reading reader: WireReader) throws(DecodeError) {
        var reader = reader
        self.init(.empty(GroupID(0)), replica: ReplicaID(0), membership: Membership(), last: .start)
        while let field = try reader.next() {
            switch field.number {
            case 1: region = try RegionDescriptor(decoding: reader.copied(field))
            case 2: replica = ReplicaID(try reader.varint(field))
            case 3: membership = try Membership(reading: reader.message(field))
            case 4: last = try reader.position(field)
            case 5: committed = try reader.position(field)
            case 6: committedEpoch = try reader.varint(field)
            case 7: termStarts.append(try reader.position(field))
            default: try reader.skip(field)
            }
        }
    }
}

extension WireReader {
    fileprivate mutating func position(_ field: Field) throws(DecodeError) -> LogPosition {
        let (index, term) = try pair(field)
        return LogPosition(index: index, term: term)
    }
}
