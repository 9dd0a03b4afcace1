/// The grant of a request, and the refusal of a write that exceeds it; see `peers.proto`.
internal import Base
internal import Commands

enum GrantRecord {
    static func append(_ grant: WriteGrant, _ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            bytes.appendField(1, optionalVarint: grant.amount.map { UInt64($0) })
            bytes.appendField(2, bool: grant.recordsResults)
        }
    }

    static func read(_ reader: WireReader) throws(DecodeError) -> WriteGrant {
        var (reader, grant) = (reader, WriteGrant())
        while let field = try reader.next() {
            switch field.number {
            case 1: grant.amount = UInt32(clamping: try reader.varint(field))
            case 2: grant.recordsResults = try reader.bool(field)
            default: try reader.skip(field)
            }
        }
        return grant
    }

    static func append(_ shortage: AllowanceShortage, _ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            bytes.appendField(1, varint: UInt64(shortage.needed))
            bytes.appendField(2, varint: shortage.bytesPerDay)
            bytes.appendField(3, optionalVarint: shortage.waitSeconds)
        }
    }

    static func shortage(_ reader: WireReader) throws(DecodeError) -> AllowanceShortage {
        var (reader, shortage) = (reader, AllowanceShortage(needed: 0))
        while let field = try reader.next() {
            switch field.number {
            case 1: shortage.needed = Int(UInt32(clamping: try reader.varint(field)))
            case 2: shortage.bytesPerDay = try reader.varint(field)
            case 3: shortage.waitSeconds = try reader.varint(field)
            default: try reader.skip(field)
            }
        }
        return shortage
    }
}
