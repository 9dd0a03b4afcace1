/// Fields that several records have: keys and ranges, fingerprints, texts and counts.
package import Base

extension Bytes {
    /// Appends the field unless `bytes` is nil; an empty value is appended too.
    package mutating func appendField(_ number: UInt32, optionalBytes bytes: Bytes?) {
        guard let bytes else { return }
        appendHeader(number, byteCount: bytes.count)
        append(contentsOf: bytes)
    }

    package mutating func appendField(_ number: UInt32, range: KeyRange) {
        appendMessage(number) { bytes in
            bytes.appendField(1, bytes: range.start.bytes)
            bytes.appendField(2, optionalBytes: range.end?.bytes)
        }
    }

    package mutating func appendField(_ number: UInt32, tag: Fingerprint) {
        appendMessage(number) { bytes in
            bytes.appendField(1, fixed64: tag.high)
            bytes.appendField(2, fixed64: tag.low)
        }
    }
}

extension WireReader {
    package mutating func copied(_ field: Field) throws(DecodeError) -> Bytes {
        Bytes(bytes[try bytes(field)])
    }

    package mutating func text(_ field: Field) throws(DecodeError) -> String {
        let start = offset
        let range = try bytes(field)
        guard let text = String(validating: bytes[range], as: UTF8.self) else {
            throw DecodeError(expected: "UTF-8", offset: start)
        }
        return text
    }

    package mutating func range(_ field: Field) throws(DecodeError) -> KeyRange {
        var reader = try message(field)
        var range = KeyRange.all
        while let field = try reader.next() {
            switch field.number {
            case 1: range.start = Key(try reader.copied(field))
            case 2: range.end = Key(try reader.copied(field))
            default: try reader.skip(field)
            }
        }
        return range
    }

    package mutating func tag(_ field: Field) throws(DecodeError) -> Fingerprint {
        var reader = try message(field)
        var tag = Fingerprint(high: 0, low: 0)
        while let field = try reader.next() {
            switch field.number {
            case 1: tag.high = try reader.fixed64(field)
            case 2: tag.low = try reader.fixed64(field)
            default: try reader.skip(field)
            }
        }
        return tag
    }

    /// A number of things, which fits an `Int` with room to add up a few.
    package mutating func count(_ field: Field) throws(DecodeError) -> Int {
        let start = offset
        let count = try varint(field)
        guard count < 1 << 48 else {
            throw DecodeError(expected: "a count below 2^48", offset: start)
        }
        return Int(count)
    }
}
