/// Writes the usual values straight into a row or a key, with the bytes of `member` and `segment`.
internal import Base
internal import JSONBytes

extension Encoding {
    /// The digits of an integer in a key.
    private static let keyDigits = 19

    func append(_ cell: SQLCell, toRow text: inout Bytes) {
        switch (cell, self) {
        case (.integer(let value), .integer): text.appendDecimal(Int(value))
        case (.bytes(let plain), .text) where Self.isPlain(plain),
            (.bytes(let plain), .padded) where Self.isPlain(plain),
            (.bytes(let plain), .label) where Self.isPlain(plain):
            text.append(ascii("\""))
            text += plain
            text.append(ascii("\""))
        default: text += (member(cell) ?? JSON(literal: "null")).text
        }
    }

    func append(_ cell: SQLCell, toKey key: inout Bytes) {
        guard case (.integer(let value), .integer) = (cell, self), value >= 0 else {
            return key += segment(cell)
        }
        key += repeatElement(ascii("0"), count: Self.keyDigits)
        key.withUnsafeMutableBufferPointer { digits in
            var (rest, place) = (value, digits.count - 1)
            while rest > 0 {
                digits[place] += UInt8(rest % 10)
                (rest, place) = (rest / 10, place - 1)
            }
        }
    }

    private static func isPlain(_ text: Bytes) -> Bool {
        text.withUnsafeBytes { TextScan.plainPrefix($0) } == text.count
    }
}
