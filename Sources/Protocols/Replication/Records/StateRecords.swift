/// The state records of a replica: term and vote, the start of its log, and the last applied entry.
/// See `records.proto`.
package import Base
package import Raft

extension HardState {
    package var encoded: Bytes {
        var bytes = Bytes()
        RecordVersion.append(to: &bytes)
        bytes.appendField(2, varint: term)
        bytes.appendField(3, optionalVarint: vote?.number)
        return bytes
    }

    package init(decoding bytes: Bytes) throws(DecodeError) {
        var reader = WireReader(bytes)
        var version = RecordVersion(of: "a hard state")
        self = .initial
        while let field = try reader.next() {
            switch field.number {
            case 1: try version.read(field, &reader)
            case 2: term = try reader.varint(field)
            case 3: vote = ReplicaID(try reader.varint(field))
            default: try reader.skip(field)
            }
        }
        try version.finish(reader)
    }
}

/// The replica that owns a log, and the snapshot that replaces everything before its first entry.
package struct GroupBase: Hashable, Sendable {
    package var replica: ReplicaID
    package var snapshot: SnapshotIdentity
    /// Whether this is a tombstone: the replica was removed, and the log has nothing else.
    package var isDestroyed = false

    package init(replica: ReplicaID, snapshot: SnapshotIdentity) {
        self.replica = replica
        self.snapshot = snapshot
    }

    package var index: LogIndex { snapshot.position.index }

    package var encoded: Bytes {
        var bytes = Bytes()
        RecordVersion.append(to: &bytes)
        bytes.appendField(2, varint: replica.number)
        snapshot.append(from: 3, to: &bytes)
        bytes.appendField(6, bool: isDestroyed)
        return bytes
    }

    package init(decoding bytes: Bytes) throws(DecodeError) {
        let (number, snapshot, isDestroyed) = try decodeIdentity(bytes, "a group's base")
        self.init(replica: ReplicaID(number), snapshot: snapshot)
        self.isDestroyed = isDestroyed
    }
}

/// The position of the data. It is written in the same batch as each applied command, so that after
/// a crash it always matches the data.
package struct AppliedRecord: Hashable, Sendable {
    package var group: GroupID
    /// The last applied entry, and the membership at this entry.
    package var snapshot: SnapshotIdentity

    package init(group: GroupID, snapshot: SnapshotIdentity) {
        self.group = group
        self.snapshot = snapshot
    }

    package var encoded: Bytes {
        var bytes = Bytes()
        bytes.reserveCapacity(64)
        RecordVersion.append(to: &bytes)
        bytes.appendField(2, varint: group.number)
        snapshot.append(from: 3, to: &bytes)
        return bytes
    }

    package init(decoding bytes: Bytes) throws(DecodeError) {
        let (number, snapshot, _) = try decodeIdentity(bytes, "an applied record")
        self.init(group: GroupID(number), snapshot: snapshot)
    }

    private static let keyPrefix = Bytes("applied/".utf8)
    /// The size of a key: its prefix and its group.
    package static let keyBytes = 16

    /// The key in the meta family, which never changes.
    package static func key(of group: GroupID) -> Key {
        var bytes = Bytes(capacity: keyBytes)
        bytes.append(contentsOf: keyPrefix)
        bytes.appendUInt64(group.number)
        return Key(bytes)
    }
}

extension SnapshotIdentity {
    /// Writes three fields, starting with this number.
    func append(from number: UInt32, to bytes: inout Bytes) {
        bytes.appendField(number, varint: position.index)
        bytes.appendField(number + 1, varint: position.term)
        membership.append(number + 2, to: &bytes)
    }
}

/// Decodes GroupBase and Applied, which have the same format: a number, then an identity.
private func decodeIdentity(
    _ bytes: Bytes, _ name: StaticString
) throws(DecodeError) -> (number: UInt64, snapshot: SnapshotIdentity, isDestroyed: Bool) {
    var reader = WireReader(bytes)
    var version = RecordVersion(of: name)
    var (number, isDestroyed) = (0 as UInt64, false)
    var snapshot = SnapshotIdentity(position: .start, membership: Membership())
    while let field = try reader.next() {
        switch field.number {
        case 1: try version.read(field, &reader)
        case 2: number = try reader.varint(field)
        case 3: snapshot.position.index = try reader.index(field)
        case 4: snapshot.position.term = try reader.varint(field)
        case 5: snapshot.membership = try Membership(reading: reader.message(field))
        case 6: isDestroyed = try reader.bool(field)
        default: try reader.skip(field)
        }
    }
    try version.finish(reader)
    return (number, snapshot, isDestroyed)
}
