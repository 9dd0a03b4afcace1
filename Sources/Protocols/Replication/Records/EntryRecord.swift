/// One log entry, in the same format on disk and in an append. It is encoded once, where it is
/// proposed, and then only copied. See `records.proto`.
package import Base
package import Raft
internal import Storage

package enum EntryRecord {
    private static let name: StaticString = "an entry"
    /// An upper bound for the bytes that an entry adds around its command.
    private static let framingBytes = 32

    private enum Kind {
        static let blank: UInt64 = 0
        static let command: UInt64 = 1
        static let membership: UInt64 = 2
    }

    /// The entry, and the position of its command in the record; empty if there is none.
    package struct Decoded: Hashable, Sendable {
        package var entry: Entry
        package var command: Range<Int>
    }

    /// - Parameter command: the bytes of a command, as many as the entry states; otherwise empty.
    package static func encode(_ entry: Entry, command: Bytes = []) -> Bytes {
        invariant(entry.byteCount == command.count, "an entry tells the size of its command")
        var bytes = Bytes()
        bytes.reserveCapacity(command.count + framingBytes)
        RecordVersion.append(to: &bytes)
        bytes.appendField(2, varint: entry.term)
        switch entry.content {
        case .blank: break
        case .command:
            bytes.appendField(3, varint: Kind.command)
            bytes.appendField(4, bytes: command)
        case .membership(let membership):
            bytes.appendField(3, varint: Kind.membership)
            membership.append(5, to: &bytes)
        }
        return bytes
    }

    /// Encodes a command in its place, and returns its size too.
    /// - Parameter split: what the leader adds to a split; nil for any other command.
    static func encode(_ batch: WriteBatch, split: WriteBatch?, in term: Term)
        -> (record: Bytes, commandBytes: Int)
    {
        var count = CommandRecord.versionBytes + CommandRecord.byteCount(of: batch)
        if let split { count += CommandRecord.byteCount(of: split) }
        var bytes = Bytes(capacity: count + framingBytes)
        RecordVersion.append(to: &bytes)
        bytes.appendField(2, varint: term)
        bytes.appendField(3, varint: Kind.command)
        bytes.appendHeader(4, byteCount: count)
        let end = bytes.count + count
        bytes.appendField(1, varint: split == nil ? RecordVersion.current : RecordVersion.split)
        CommandRecord.append(batch, to: &bytes)
        if let split { CommandRecord.append(split, to: &bytes) }
        invariant(bytes.count == end, "a command is as long as it was counted")
        return (bytes, count)
    }

    package static func decode(_ bytes: Bytes) throws(DecodeError) -> Decoded {
        try decode(WireReader(bytes))
    }

    static func decode(_ reader: WireReader) throws(DecodeError) -> Decoded {
        var reader = reader
        var version = RecordVersion(of: name)
        var term: Term = 0
        var kind = Kind.blank
        var command = reader.end..<reader.end
        var membership: Membership?
        while let field = try reader.next() {
            switch field.number {
            case 1: try version.read(field, &reader)
            case 2: term = try reader.varint(field)
            case 3: kind = try reader.varint(field)
            case 4: command = try reader.bytes(field)
            case 5: membership = try Membership(reading: reader.message(field))
            default: try reader.skip(field)
            }
        }
        try version.finish(reader)
        switch (kind, membership) {
        case (Kind.blank, nil) where command.isEmpty:
            return Decoded(entry: Entry(term: term, .blank), command: command)
        case (Kind.command, nil) where !command.isEmpty:
            let entry = Entry(term: term, .command(byteCount: command.count))
            return Decoded(entry: entry, command: command)
        case (Kind.membership, let membership?) where command.isEmpty:
            return Decoded(entry: Entry(term: term, .membership(membership)), command: command)
        default:
            throw DecodeError(
                expected: "a blank, a command or a membership and not kind \(kind)",
                offset: reader.end)
        }
    }
}
