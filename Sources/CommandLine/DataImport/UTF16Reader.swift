/// Converts UTF-16 to UTF-8 in pieces. Some shells and editors save text as UTF-16, with or without
/// a byte-order mark.

package struct UTF16Reader {
    private let isBigEndian: Bool
    /// The first half of a code unit, or the first code unit of a surrogate pair.
    private var rest: [UInt8] = []

    /// Nil if text with this beginning is not UTF-16. JSON and most other text starts with an ASCII
    /// character, which has one zero byte in UTF-16.
    package init?(start: [UInt8]) {
        guard start.count >= 2 else { return nil }
        switch (start[0], start[1]) {
        case (0xFF, 0xFE): isBigEndian = false
        case (0xFE, 0xFF): isBigEndian = true
        case (0, 1...0x7F): isBigEndian = true
        case (1...0x7F, 0): isBigEndian = false
        default: return nil
        }
    }

    /// Nil if the bytes are not UTF-16.
    package mutating func utf8(_ bytes: [UInt8]) -> [UInt8]? {
        let input = rest + bytes
        func unit(_ index: Int) -> UInt16 {
            let (first, second) = (UInt16(input[index]), UInt16(input[index + 1]))
            return isBigEndian ? first << 8 | second : second << 8 | first
        }
        var units = stride(from: 0, to: input.count - 1, by: 2).map(unit)
        if let last = units.last, UTF16.isLeadSurrogate(last) { units.removeLast() }
        rest = Array(input[(units.count * 2)...])
        return String(validating: units, as: UTF16.self).map { Array($0.utf8) }
    }

    /// Whether the input is complete.
    package var isComplete: Bool { rest.isEmpty }
}
