/// Reads a cell as a number with a given decimal mark. It changes only the notation, and never a
/// digit.
///
/// A leading zero belongs to a code. A plus sign, brackets or a trailing minus may belong to a
/// telephone number or a footnote, so they count only beside a fraction.
internal import Base

struct NumberText {
    /// The digits before the mark, without a single zero, and those after it.
    private(set) var wholeDigits = 0
    private(set) var scale = 0
    /// Whether it has a point or a comma.
    private(set) var dependsOnMark = false
    /// Whether it may also be a telephone number or an IPv4 address, as `555 123 456` is.
    private(set) var resemblesCode = false
    /// The cell without its sign.
    private var text: UnsafeRawBufferPointer
    private var isNegative = false
    /// The ends of the whole part and of the fraction in `text`.
    private var wholeEnd = 0
    private var fractionEnd = 0

    private static let point = UInt8(ascii: ".")
    private static let comma = UInt8(ascii: ",")
    private static let minus = UInt8(ascii: "-")
    private static let plus = UInt8(ascii: "+")
    private static let zero = UInt8(ascii: "0")
    private static let groupDigits = 3

    var hasExponent: Bool { fractionEnd < text.count }

    /// The approximate value, and that of its last digit. No row of sums has an exponent.
    var approximation: (value: Double, unit: Double) {
        var (digits, unit) = (0.0, hasExponent ? Double.nan : 1)
        for index in 0..<fractionEnd where text[index].isDigit {
            digits = 10 * digits + Double(text[index] - Self.zero)
        }
        for _ in 0..<scale { unit *= 0.1 }
        return ((isNegative ? -digits : digits) * unit, unit)
    }

    init?(_ cell: UnsafeRawBufferPointer, mark: ImportOptions.DecimalMark) {
        text = cell
        let needsFraction = removeSign()
        guard readWhole(separator: mark == .point ? Self.comma : Self.point) else { return nil }
        fractionEnd = wholeEnd
        if wholeEnd < text.count, text[wholeEnd] == (mark == .point ? Self.point : Self.comma) {
            fractionEnd += 1
            var end = fractionEnd
            scale = readDigits(at: &end)
            fractionEnd = end
            guard scale > 0 else { return nil }
            (dependsOnMark, resemblesCode) = (true, false)
        }
        guard scale > 0 || (wholeEnd > 0 && !needsFraction), !hasExponent || isExponentValid else {
            return nil
        }
    }

    func append(to json: inout Bytes) {
        if isNegative { json.append(Self.minus) }
        if wholeEnd == 0 { json.append(Self.zero) }
        for index in 0..<wholeEnd where text[index].isDigit { json.append(text[index]) }
        if scale > 0 { json.append(Self.point) }
        for index in (fractionEnd - scale)..<text.count { json.append(text[index]) }
    }

    /// Returns true if that sign is valid only beside a fraction.
    private mutating func removeSign() -> Bool {
        guard text.count > 1 else { return false }
        let (first, last) = (text[0], text[text.count - 1])
        let before: Int
        let after: Int
        if first == Self.minus || first == Self.plus {
            (before, after) = (1, 0)
        } else if first == UInt8(ascii: "("), last == UInt8(ascii: ")") {
            (before, after) = (1, 1)
        } else if last == Self.minus {
            (before, after) = (0, 1)
        } else if first >= 0x80, text.starts(with: "\u{2212}".utf8) {
            (before, after) = ("\u{2212}".utf8.count, 0)
        } else {
            return false
        }
        isNegative = first != Self.plus
        text = UnsafeRawBufferPointer(rebasing: text[before..<(text.count - after)])
        return first == Self.plus || after > 0
    }

    /// Reads the digits before the mark, which may be in groups of three.
    private mutating func readWhole(separator: UInt8) -> Bool {
        var end = 0
        let first = readDigits(at: &end)
        wholeDigits = first
        while end > 0, let length = groupSeparatorLength(at: end, or: separator) {
            let byte = text[end]
            end += length
            guard first <= Self.groupDigits, readDigits(at: &end) == Self.groupDigits else {
                return false
            }
            wholeDigits += Self.groupDigits
            dependsOnMark = dependsOnMark || byte == separator
            let isAddress = byte == Self.point && wholeDigits == 4 * Self.groupDigits
            resemblesCode = isAddress || (byte == 0x20 && first == Self.groupDigits)
        }
        wholeEnd = end
        guard end > 0, text[0] == Self.zero else { return true }
        wholeDigits = 0
        return end == 1
    }

    private func groupSeparatorLength(at index: Int, or separator: UInt8) -> Int? {
        guard index < text.count else { return nil }
        let byte = text[index]
        if byte == separator || byte == 0x20 || byte == UInt8(ascii: "'") { return 1 }
        guard byte >= 0x80 else { return nil }
        let spaces = ["\u{A0}", "\u{202F}", "\u{2019}"]
        return spaces.first { text[index...].starts(with: $0.utf8) }?.utf8.count
    }

    /// Returns the number of digits.
    private func readDigits(at index: inout Int) -> Int {
        let start = index
        while index < text.count, text[index].isDigit { index += 1 }
        return index - start
    }

    /// 12E3 may be a colour or a hash. Programs write an exponent with a sign or a fraction.
    private var isExponentValid: Bool {
        guard text[fractionEnd] | 0x20 == UInt8(ascii: "e") else { return false }
        let exponent = text[(fractionEnd + 1)...]
        let hasSign = exponent.first == Self.minus || exponent.first == Self.plus
        let number = exponent.dropFirst(hasSign ? 1 : 0)
        return (hasSign || scale > 0) && !number.isEmpty && number.allSatisfy(\.isDigit)
    }
}
