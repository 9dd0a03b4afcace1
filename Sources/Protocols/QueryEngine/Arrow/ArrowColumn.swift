/// The buffers of one column in Apache Arrow's columnar format.
internal import Base

struct ArrowColumn {
    /// The values, little-endian.
    private enum Layout {
        case bits, int32, int64, int128
        /// Bytes of any length, with the offsets of their ends.
        case varying
    }

    private let layout: Layout
    private(set) var nullCount = 0
    /// A bit for each row, which is set unless the value is NULL.
    private var validity = Bytes()
    private var bytes = Bytes()
    private var halfWords: [Int32] = []
    private var words: [Int64] = []

    init(_ type: ColumnType) {
        layout =
            switch type {
            case .bool: .bits
            case .date: .int32
            case .int64, .float64, .timestamp, .localTimestamp: .int64
            case .decimal: .int128
            case .digits, .text, .lowerText, .bytes, .json, .nanoTimestamp: .varying
            }
        if layout == .varying { halfWords = [0] }
    }

    /// - Returns: the growth in bytes, without the bits.
    // Hot path: once per row and selected column.
    mutating func append(_ cell: Cell, row: Int) -> Int {
        if row & 7 == 0 { validity.append(0xFF) }
        var number: Int128 = 0
        var byteCount = 0
        switch cell {
        case .null:
            nullCount += 1
            validity[row >> 3] &= ~(1 << (row & 7))
        case .number(let own): number = own
        case .float(let own): number = Int128(own.bitPattern)
        case .bytes(let own):
            bytes.append(contentsOf: own)
            byteCount = own.count
        }
        switch layout {
        case .bits:
            if row & 7 == 0 { bytes.append(0) }
            bytes[row >> 3] |= UInt8(truncatingIfNeeded: number) << (row & 7)
            return 1
        case .int32:
            halfWords.append(Int32(truncatingIfNeeded: number).littleEndian)
            return 4
        case .int64:
            words.append(Int64(truncatingIfNeeded: number).littleEndian)
            return 8
        case .int128:
            words.append(Int64(truncatingIfNeeded: number).littleEndian)
            words.append(Int64(truncatingIfNeeded: number >> 64).littleEndian)
            return 16
        case .varying:
            halfWords.append(Int32(bytes.count).littleEndian)
            return 4 + byteCount
        }
    }

    /// Visits the buffers in the order of the format. Without a NULL, the first one is empty.
    func forEachBuffer(_ visit: (UnsafeRawBufferPointer) -> Void) {
        (nullCount == 0 ? [] : validity).withUnsafeBytes(visit)
        switch layout {
        case .bits: bytes.withUnsafeBytes(visit)
        case .int32: halfWords.withUnsafeBytes(visit)
        case .int64, .int128: words.withUnsafeBytes(visit)
        case .varying:
            halfWords.withUnsafeBytes(visit)
            bytes.withUnsafeBytes(visit)
        }
    }
}
