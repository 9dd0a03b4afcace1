/// An `Inquiry` and a `Finding` on the wire. See `placement.proto`.
internal import Base
internal import Replication

extension Inquiry {
    func appendFields(to bytes: inout Bytes) {
        bytes.appendField(1, varint: topic.rawValue)
        bytes.appendField(2, count: limit)
        bytes.appendField(3, optionalVarint: since?.milliseconds)
        bytes.appendField(4, optionalVarint: until?.milliseconds)
        bytes.appendField(5, optionalBytes: name.map { Bytes($0.utf8) })
        bytes.appendField(6, bool: includesWatches)
        bytes.appendField(10, bool: omitsNotices)
        guard let logChange else { return }
        bytes.appendField(7, optionalVarint: logChange.seconds)
        bytes.appendField(8, text: logChange.level ?? "")
        bytes.appendField(9, optionalVarint: logChange.slowMilliseconds)
    }

    init(reading reader: WireReader) throws(DecodeError) {
        self.init(.events)
        limit = 0
        var (reader, known, change, seconds) = (reader, Topic?.none, LogChange(), UInt64?.none)
        while let field = try reader.next() {
            switch field.number {
            case 1: known = Topic(rawValue: try reader.varint(field))
            case 2: limit = try reader.count(field)
            case 3: since = WallTime(milliseconds: try reader.varint(field))
            case 4: until = WallTime(milliseconds: try reader.varint(field))
            case 5: name = try reader.text(field)
            case 6: includesWatches = try reader.bool(field)
            case 7: seconds = try reader.varint(field)
            case 8: change.level = try reader.text(field)
            case 9:
                change.slowMilliseconds = min(try reader.varint(field), Limits.slowMillisecondsMax)
            case 10: omitsNotices = try reader.bool(field)
            default: try reader.skip(field)
            }
        }
        topic = try reader.require(known, "a known topic of an inquiry")
        guard let seconds else { return }
        change.seconds = min(seconds, Limits.logChangeSecondsMax)
        if change.level == "" { change.level = nil }
        logChange = change
    }
}

extension Finding {
    func appendFields(to bytes: inout Bytes) {
        bytes.appendField(1, varint: time.milliseconds)
        bytes.appendField(2, bytes: json)
    }

    init(reading reader: WireReader) throws(DecodeError) {
        var (reader, time, json) = (reader, UInt64(0), Bytes?.none)
        while let field = try reader.next() {
            switch field.number {
            case 1: time = try reader.varint(field)
            case 2: json = try reader.copied(field)
            default: try reader.skip(field)
            }
        }
        self.init(at: WallTime(milliseconds: time), json: try reader.require(json, "an object"))
    }
}
