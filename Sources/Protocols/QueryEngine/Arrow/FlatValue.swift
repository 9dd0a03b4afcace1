/// Writes FlatBuffers, as far as the metadata of Arrow needs them.
///
/// Offsets in this format point forwards, so each table is written before its children. Every field
/// gets eight bytes, which aligns all of them.
internal import Base

enum FlatValue {
    case byte(UInt8)
    case short(Int16)
    case int(Int32)
    case long(Int)
    case text(Bytes)
    /// The fields by their ids; nil for one that is absent.
    case table([FlatValue?])
    /// A vector of tables.
    case list([FlatValue])
    /// A vector of structs with two 64-bit integers.
    case pairs([(Int, Int)])

    private static let fieldCount = 8
    private static let offsetCount = 4

    /// A buffer with this table as its root.
    var buffer: Bytes {
        var bytes = Bytes(repeating: 0, count: Self.offsetCount)
        write(at: 0, in: &bytes)
        return bytes
    }

    /// Stores a number at the place. Other values are appended, and the place gets their offset.
    private func write(at place: Int, in bytes: inout Bytes) {
        func begin(vectorOf count: Int) {
            // The elements after the count are aligned.
            bytes.pad(toMultipleOf: Self.fieldCount)
            bytes.append(littleEndian: UInt32(0))
            bytes.store(UInt32(bytes.count - place), at: place)
            bytes.append(littleEndian: UInt32(count))
        }
        switch self {
        case .byte(let number): bytes.store(number, at: place)
        case .short(let number): bytes.store(number, at: place)
        case .int(let number): bytes.store(number, at: place)
        case .long(let number): bytes.store(Int64(number), at: place)
        case .text(let text):
            begin(vectorOf: text.count)
            bytes += text + [0]
        case .pairs(let pairs):
            begin(vectorOf: pairs.count)
            for (first, second) in pairs {
                bytes.append(littleEndian: Int64(first))
                bytes.append(littleEndian: Int64(second))
            }
        case .list(let tables):
            begin(vectorOf: tables.count)
            let start = bytes.count
            bytes += repeatElement(0, count: tables.count * Self.offsetCount)
            for (index, table) in tables.enumerated() {
                table.write(at: start + index * Self.offsetCount, in: &bytes)
            }
        case .table(let fields): Self.write(fields, at: place, in: &bytes)
        }
    }

    /// A table begins with the distance to its vtable, which lists the offsets of its fields.
    private static func write(_ fields: [FlatValue?], at place: Int, in bytes: inout Bytes) {
        bytes.pad(toMultipleOf: fieldCount)
        let vtable = bytes.count
        let tableCount = (fields.count + 1) * fieldCount
        bytes.append(littleEndian: UInt16(2 * (fields.count + 2)))
        bytes.append(littleEndian: UInt16(tableCount))
        for (index, field) in fields.enumerated() {
            bytes.append(littleEndian: UInt16(field == nil ? 0 : (index + 1) * fieldCount))
        }
        bytes.pad(toMultipleOf: fieldCount)
        let table = bytes.count
        bytes += repeatElement(0, count: tableCount)
        bytes.store(UInt32(table - place), at: place)
        bytes.store(Int32(table - vtable), at: table)
        for (index, field) in fields.enumerated() {
            field?.write(at: table + (index + 1) * fieldCount, in: &bytes)
        }
    }
}

extension Bytes {
    mutating func pad(toMultipleOf alignment: Int) {
        self += repeatElement(0, count: (alignment - count % alignment) % alignment)
    }

    mutating func store(_ number: some FixedWidthInteger, at place: Int) {
        for index in 0..<number.bitWidth / 8 {
            self[place + index] = UInt8(truncatingIfNeeded: number >> (8 * index))
        }
    }

    fileprivate mutating func append(littleEndian number: some FixedWidthInteger) {
        self += repeatElement(0, count: number.bitWidth / 8)
        store(number, at: count - number.bitWidth / 8)
    }
}
