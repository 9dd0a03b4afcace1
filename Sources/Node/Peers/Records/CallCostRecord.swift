/// The cost of a call as it is sent with its reply; see `peers.proto`.
internal import Base
internal import Messages

enum CallCostRecord {
    // Hot path: every reply to another store.
    static func append(_ cost: CallCost, _ number: UInt32, to bytes: inout Bytes) {
        guard cost != CallCost() else { return }
        bytes.appendMessage(number) { bytes in
            cost.forEachPhase { bytes.appendField(UInt32($0.rawValue), varint: UInt64($1)) }
            bytes.appendField(13, varint: UInt64(cost.work))
            if cost.storedBytes > 0 || cost.storedKeys > 0 {
                bytes.appendField(16, varint: UInt64(cost.storedBytes))
                bytes.appendField(17, varint: UInt64(cost.storedKeys))
            }
            guard cost.region > 0 else { return }
            bytes.appendField(14, varint: cost.region)
            bytes.appendField(15, varint: UInt64(cost.store))
        }
    }

    static func read(_ reader: WireReader) throws(DecodeError) -> CallCost {
        var (reader, cost) = (reader, CallCost())
        while let field = try reader.next() {
            switch field.number {
            case 1...9:
                let phase = RequestPhase(rawValue: UInt8(field.number)) ?? .other
                cost[phase] = UInt32(clamping: try reader.varint(field))
            case 13: cost.work = UInt32(clamping: try reader.varint(field))
            case 14: cost.region = try reader.varint(field)
            case 15: cost.store = UInt32(clamping: try reader.varint(field))
            case 16: cost.storedBytes = UInt32(clamping: try reader.varint(field))
            case 17: cost.storedKeys = UInt32(clamping: try reader.varint(field))
            default: try reader.skip(field)
            }
        }
        return cost
    }
}
