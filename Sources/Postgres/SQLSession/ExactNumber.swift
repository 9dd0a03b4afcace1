/// A JSON number without rounding, in a form that is the same for all ways to write it.
internal import Base

struct ExactNumber: Equatable {
    private var isNegative = false
    /// The significant digits, without leading and trailing zeros. Zero has none.
    private var digits = Bytes()
    /// The power of ten by which the digits are multiplied.
    private var exponent = 0

    /// The most digits of an exponent. PostgreSQL's `numeric` ends at 10^131072.
    private static let exponentDigits = 6
    /// The most zeros that `canonical` writes instead of an exponent.
    private static let paddingZeros = 40

    init?(_ text: ArraySlice<UInt8>) {
        var rest = text
        func take(_ characters: String) -> Bool {
            guard let first = rest.first, characters.utf8.contains(first) else { return false }
            rest = rest.dropFirst()
            return true
        }
        func takeDigits() -> ArraySlice<UInt8> {
            let found = rest.prefix(while: isDigit)
            rest = rest.dropFirst(found.count)
            return found
        }
        let hasMinus = take("-")
        let whole = takeDigits()
        guard whole.count == 1 || (whole.count > 1 && whole.first != ascii("0")) else { return nil }
        var (all, power) = (Bytes(whole), 0)
        if take(".") {
            let fraction = takeDigits()
            guard !fraction.isEmpty else { return nil }
            all += fraction
            power = -fraction.count
        }
        if take("eE") {
            let sign = take("+") ? 1 : take("-") ? -1 : 1
            let written = takeDigits()
            guard (1...Self.exponentDigits).contains(written.count) else { return nil }
            power += sign * written.reduce(0) { $0 * 10 + Int($1 - 0x30) }
        }
        guard rest.isEmpty else { return nil }
        guard let last = all.lastIndex(where: { $0 != ascii("0") }) else { return }
        isNegative = hasMinus
        digits = Bytes(all[...last].drop { $0 == ascii("0") })
        exponent = power + all.count - 1 - last
    }

    /// nil if the number has a fraction or needs more than 64 bits.
    var integer: Int64? {
        guard exponent >= 0, digits.count + exponent <= 19 else { return nil }
        return Int64(String(decoding: canonical, as: UTF8.self))
    }

    var canonical: Bytes {
        guard !digits.isEmpty else { return [ascii("0")] }
        func zeros(_ count: Int) -> Bytes { Bytes(repeating: ascii("0"), count: count) }
        let sign = isNegative ? [ascii("-")] : []
        let whole = digits.count + exponent
        if exponent > Self.paddingZeros || whole < -Self.paddingZeros {
            return sign + digits + "e\(exponent)".utf8
        }
        if exponent >= 0 { return sign + digits + zeros(exponent) }
        if whole <= 0 { return sign + "0.".utf8 + zeros(-whole) + digits }
        var text = digits
        text.insert(ascii("."), at: whole)
        return sign + text
    }
}
