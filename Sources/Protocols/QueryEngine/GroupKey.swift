/// The grouping or sorting columns of a row, as bytes that sort like them. Stores exchange this
/// form, so it is frozen.
///
///     NULL      02
///     number    01, then 16 bytes big-endian with the sign inverted
///     float     its rank as a number
///     bytes     01, then the bytes with FF after each 00, then 00 00
///
/// A descending column has the bytes after the first one inverted, so NULL stays last.
internal import Base

struct GroupKey: Hashable, Sendable {
    var bytes = Bytes()

    private static let value: UInt8 = 1
    private static let null: UInt8 = 2
    private static let numberCount = 16
    static let numberCellCount = 1 + numberCount
    /// The bytes that end a text.
    static let textEndCount = 2
    /// All keys whose first column is not NULL.
    static let values = KeyRange(prefix: Key([value]))
    /// All keys whose first column is NULL.
    static let nulls = KeyRange(prefix: Key([null]))

    // An array would hash each byte separately.
    func hash(into hasher: inout Hasher) { bytes.withUnsafeBytes { hasher.combine(bytes: $0) } }

    mutating func append(_ cell: Cell) {
        switch cell {
        case .null: bytes.append(Self.null)
        case .float(let value): append(.number(value.rank))
        case .number(let number):
            bytes.append(Self.value)
            withUnsafeBytes(of: (number ^ .min).bigEndian) { bytes.append(contentsOf: $0) }
        case .bytes(let text):
            bytes.append(Self.value)
            if text.contains(0) {
                for byte in text { bytes += byte == 0 ? [0, 0xFF] : [byte] }
            } else {
                bytes.append(contentsOf: text)
            }
            bytes.append(0)
            bytes.append(0)
        }
    }

    mutating func append(_ cell: Cell, isDescending: Bool) {
        guard isDescending else { return append(cell) }
        if case .number(let number) = cell { return append(.number(~number)) }
        let start = bytes.count + 1
        append(cell)
        for index in start..<bytes.count { bytes[index] = ~bytes[index] }
    }

    /// The size of the first value of a key. It is never above that of the key.
    static func count(ofFirst key: UnsafeRawBufferPointer, hasBytes: Bool, isDescending: Bool)
        -> Int
    {
        guard key.first == value else { return min(1, key.count) }
        guard hasBytes else { return min(numberCellCount, key.count) }
        let zero: UInt8 = isDescending ? 0xFF : 0
        var offset = 1
        while offset + 1 < key.count, key[offset] != zero || key[offset + 1] != zero {
            offset += key[offset] == zero ? 2 : 1
        }
        return min(offset + textEndCount, key.count)
    }

    /// Removes the first value of a key.
    static func take(_ type: ColumnType, from key: inout ArraySlice<UInt8>, _ body: (Cell) -> Void)
    {
        guard key.popFirst() == value else { return body(.null) }
        guard type.hasBytes else {
            let number: Int128 = key.prefix(numberCount).reduce(0) { $0 << 8 | Int128($1) }
            key = key.dropFirst(numberCount)
            let signed = number ^ .min
            return body(type == .float64 ? .float(Double(rank: signed)) : .number(signed))
        }
        var text = Bytes()
        while let byte = key.popFirst(), byte != 0 || key.popFirst() == 0xFF { text.append(byte) }
        text.withUnsafeBytes { body(.bytes($0)) }
    }
}
