/// Fields that several records and messages of placement have. See `placement.proto`.

package import Base
internal import Raft
internal import Raw
package import Replication

extension Bytes {
    package mutating func appendField(_ number: UInt32, text: String) {
        appendField(number, optionalBytes: Bytes(text.utf8))
    }

    mutating func appendField(_ number: UInt32, count: Int) {
        appendField(number, varint: UInt64(clamping: count))
    }

    package mutating func appendField(_ number: UInt32, store: StoreID?) {
        appendField(number, optionalVarint: store.map { UInt64($0.number) })
    }

    package mutating func appendField(_ number: UInt32, labels: [String: String]) {
        for (name, value) in labels.sorted(by: { $0.key < $1.key }) {
            appendMessage(number) { bytes in
                bytes.appendField(1, text: name)
                bytes.appendField(2, text: value)
            }
        }
    }

    package mutating func appendPair(_ number: UInt32, _ first: UInt64, _ second: UInt64) {
        appendMessage(number) { bytes in
            bytes.appendField(1, varint: first)
            bytes.appendField(2, varint: second)
        }
    }

    mutating func appendField(_ number: UInt32, texts: [String]) {
        appendMessage(number) { bytes in
            for text in texts { bytes.appendField(1, text: text) }
        }
    }
}

extension WireReader {
    package mutating func store(_ field: Field) throws(DecodeError) -> StoreID {
        StoreID(UInt32(clamping: try varint(field)))
    }

    /// A number of bytes, small enough that sums over the regions of a cluster do not overflow.
    mutating func size(_ field: Field) throws(DecodeError) -> UInt64 {
        min(try varint(field), 1 << 42)
    }

    package mutating func label(_ field: Field, into labels: inout [String: String])
        throws(DecodeError)
    {
        var reader = try message(field)
        var (name, value) = ("", "")
        while let field = try reader.next() {
            switch field.number {
            case 1: name = try reader.text(field)
            case 2: value = try reader.text(field)
            default: try reader.skip(field)
            }
        }
        labels[name] = value
    }

    package mutating func pair(_ field: Field) throws(DecodeError) -> (UInt64, UInt64) {
        var reader = try message(field)
        var (first, second): (UInt64, UInt64) = (0, 0)
        while let field = try reader.next() {
            switch field.number {
            case 1: first = try reader.varint(field)
            case 2: second = try reader.varint(field)
            default: try reader.skip(field)
            }
        }
        return (first, second)
    }

    mutating func texts(_ field: Field) throws(DecodeError) -> [String] {
        var reader = try message(field)
        var texts: [String] = []
        while let field = try reader.next() {
            if field.number == 1 {
                texts.append(try reader.text(field))
            } else {
                try reader.skip(field)
            }
        }
        return texts
    }

    /// Returns a value that the message must have contained.
    func require<Value>(_ value: Value?, _ what: String) throws(DecodeError) -> Value {
        guard let value else { throw DecodeError(expected: what, offset: offset) }
        return value
    }
}

/// The frame of a stored record: the lowest version that its reader must know, then its fields.
package enum RecordFrame {
    private static let version: UInt64 = 1

    package static var header: Bytes {
        var bytes = Bytes()
        bytes.appendField(1, varint: version)
        return bytes
    }

    /// Returns a reader of the fields after the version.
    package static func open(_ bytes: Bytes, of record: String) throws(DecodeError) -> WireReader {
        var reader = WireReader(bytes)
        guard let field = try reader.next(), field.number == 1, try reader.varint(field) == version
        else { throw DecodeError(expected: "\(record) of version \(version)", offset: 0) }
        return reader
    }

    /// The record in a value of the raw family.
    static func content(of value: Bytes) throws(DecodeError) -> Bytes {
        try RawRecord.value(of: value, at: WallTime(milliseconds: 0))?.value ?? []
    }
}
