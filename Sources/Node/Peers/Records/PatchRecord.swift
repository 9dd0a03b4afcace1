/// Patches and comparisons of members between stores; see `peers.proto`. They travel as text, which
/// the receiver checks again.
internal import Base
internal import JSONPatches
internal import Replication
internal import Transactions

enum PatchRecord {
    /// The key is a field of the operation.
    static func append(_ write: PatchWrite, _ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            bytes.appendField(1, varint: write.patch.kind.rawValue)
            bytes.appendField(2, bytes: write.patch.text)
            bytes.appendField(3, bool: write.creates)
            bytes.appendField(4, optionalVarint: write.timeToLive)
            bytes.appendField(5, bool: write.returnsEntry)
            bytes.appendField(6, bool: write.returnsPrevious)
        }
    }

    static func write(_ reader: WireReader) throws(DecodeError) -> PatchWrite {
        var reader = reader
        let start = reader.offset
        var (number, text) = (UInt64(0), Bytes())
        var (creates, returnsEntry, returnsPrevious) = (false, false, false)
        var timeToLive: UInt64?
        while let field = try reader.next() {
            switch field.number {
            case 1: number = try reader.varint(field)
            case 2: text = try reader.copied(field)
            case 3: creates = try reader.bool(field)
            case 4: timeToLive = try reader.varint(field)
            case 5: returnsEntry = try reader.bool(field)
            case 6: returnsPrevious = try reader.bool(field)
            default: try reader.skip(field)
            }
        }
        guard let kind = Patch.Kind(rawValue: number) else {
            throw DecodeError(expected: "a patch of a known kind", offset: start)
        }
        do {
            var write = PatchWrite(.least, try Patch(kind, text))
            (write.creates, write.timeToLive) = (creates, timeToLive)
            (write.returnsEntry, write.returnsPrevious) = (returnsEntry, returnsPrevious)
            return write
        } catch {
            throw DecodeError(expected: "a valid patch", offset: start)
        }
    }

    static func append(_ test: MemberTest, _ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            bytes.appendField(1, bytes: test.path)
            bytes.appendField(2, bytes: Bytes(test.operation.rawValue.utf8))
            bytes.appendField(3, optionalBytes: test.value)
        }
    }

    static func test(_ reader: WireReader) throws(DecodeError) -> MemberTest {
        var reader = reader
        let start = reader.offset
        var (path, word) = (Bytes(), Bytes())
        var value: Bytes?
        while let field = try reader.next() {
            switch field.number {
            case 1: path = try reader.copied(field)
            case 2: word = try reader.copied(field)
            case 3: value = try reader.copied(field)
            default: try reader.skip(field)
            }
        }
        do {
            return try MemberTest(
                path: path, operation: String(decoding: word, as: UTF8.self), value: value)
        } catch {
            throw DecodeError(expected: "a valid comparison of a member", offset: start)
        }
    }
}
