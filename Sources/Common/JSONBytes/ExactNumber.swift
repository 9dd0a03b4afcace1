/// Converts between JSON numbers and integers in units of a decimal's last digit, without rounding.
package import Base

package struct ExactNumber: Hashable, Sendable {
    /// The greatest integer that is not above the number. Beyond 38 digits it is ±10^38.
    package private(set) var floor: Int128
    package private(set) var isExact = true

    /// The most digits that 128 bits always hold.
    package static let precisionMax = 38
    /// 10^0 to 10^38.
    package static let powers: [Int128] = (0...precisionMax).map { exponent in
        (0..<exponent).reduce(1) { power, _ in power * 10 }
    }

    /// The most zeros that `canonical` writes instead of an exponent.
    private static let paddingMax = 40
    /// Digits that always fit into 64 bits.
    private static let digitsOfWord = 18
    /// No value has so many digits that a larger exponent would give another result.
    private static let exponentMax = 1 << 40

    package init(whole: Int) { floor = Int128(whole) }
    package init(units: Int128) { floor = units }

    /// Multiplies a number by 10^`scale`.
    /// - Parameter text: a well-formed JSON number.
    // Hot path: every number that a query uses. Most are short and have no exponent.
    package init(_ text: UnsafeRawBufferPointer, scale: Int) {
        let isNegative = text[0] == UInt8(ascii: "-")
        var (digits, digitCount, fractionCount) = (0, 0, 0)
        for index in (isNegative ? 1 : 0)..<text.count {
            let digit = text[index] &- UInt8(ascii: "0")
            if digit < 10 {
                digits = digits &* 10 &+ Int(digit)
                digitCount += 1
            } else if text[index] == UInt8(ascii: ".") {
                fractionCount = text.count - index - 1
            } else {
                digitCount = .max
                break
            }
        }
        guard fractionCount <= scale, digitCount <= Self.digitsOfWord - (scale - fractionCount)
        else {
            self.init(long: text, isNegative: isNegative, scale: scale)
            return
        }
        for _ in fractionCount..<scale { digits &*= 10 }
        self.init(whole: isNegative ? -digits : digits)
    }

    /// The exponent of a well-formed JSON number, and the place where its mantissa ends.
    package static func exponent(of text: UnsafeRawBufferPointer) -> (end: Int, exponent: Int) {
        let end = text.firstIndex { $0 | 0x20 == UInt8(ascii: "e") } ?? text.count
        var exponent = 0
        for byte in text[end...] where byte &- UInt8(ascii: "0") < 10 {
            exponent = min(exponent * 10 + Int(byte - UInt8(ascii: "0")), Self.exponentMax)
        }
        return (end, text[end...].contains(UInt8(ascii: "-")) ? -exponent : exponent)
    }

    private init(long text: UnsafeRawBufferPointer, isNegative: Bool, scale: Int) {
        let (end, exponent) = Self.exponent(of: text)
        let mantissa = text[(isNegative ? 1 : 0)..<end]
        let limit = Self.powers[Self.precisionMax]
        let tenth = Self.powers[Self.precisionMax - 1]
        // The digits that are still to come before the point of the result.
        var wanted = mantissa.prefix { $0 != UInt8(ascii: ".") }.count + exponent + scale
        var magnitude: Int128 = 0
        for byte in mantissa where byte != UInt8(ascii: ".") {
            if wanted > 0 {
                let digit = Int128(byte - UInt8(ascii: "0"))
                magnitude = magnitude < tenth ? magnitude &* 10 &+ digit : limit
                wanted -= 1
            } else if byte != UInt8(ascii: "0") {
                isExact = false
            }
        }
        while wanted > 0, magnitude != 0, magnitude != limit {
            magnitude = magnitude < tenth ? magnitude &* 10 : limit
            wanted -= 1
        }
        floor = !isNegative ? magnitude : isExact ? -magnitude : -magnitude - 1
    }

    /// nil unless the text is a number without a fraction, and fits.
    package static func integer(_ text: UnsafeRawBufferPointer) -> Int64? {
        guard JSONScanner(text)?.number(at: 0) == text.count else { return nil }
        let number = ExactNumber(text, scale: 0)
        return number.isExact ? Int64(exactly: number.floor) : nil
    }

    /// The form that is the same for all ways to write a number; nil for another text. Frozen: the
    /// keys of SQL tables have it.
    package static func canonical(_ text: UnsafeRawBufferPointer) -> Bytes? {
        guard JSONScanner(text)?.number(at: 0) == text.count else { return nil }
        let (zero, point) = (UInt8(ascii: "0"), UInt8(ascii: "."))
        let (end, written) = exponent(of: text)
        let all = text[..<end].filter { $0 >= zero }
        guard let last = all.lastIndex(where: { $0 != zero }) else { return [zero] }
        var digits = Bytes(all[...last].drop { $0 == zero })
        let fractionCount = text.firstIndex(of: point).map { end - $0 - 1 } ?? 0
        let exponent = written - fractionCount + all.count - 1 - last
        let whole = digits.count + exponent
        if exponent > paddingMax || whole < -paddingMax {
            digits += "e\(exponent)".utf8
        } else if exponent >= 0 {
            digits += repeatElement(zero, count: exponent)
        } else {
            digits.insert(contentsOf: repeatElement(zero, count: max(1 - whole, 0)), at: 0)
            digits.insert(point, at: max(whole, 1))
        }
        return text[0] == UInt8(ascii: "-") ? [text[0]] + digits : digits
    }

    /// Whether a number has at most so many digits.
    package static func fits(_ number: Int128, precision: Int) -> Bool {
        number.magnitude < powers[precision].magnitude
    }

    /// Writes exactly `scale` digits after the point.
    package static func append(_ number: Int128, scale: Int, to bytes: inout Bytes) {
        if number < 0 { bytes.append(UInt8(ascii: "-")) }
        let start = bytes.count
        if let word = UInt64(exactly: number.magnitude) {
            bytes.appendDecimal(word)
        } else {
            bytes.append(contentsOf: String(number.magnitude).utf8)
        }
        guard scale > 0 else { return }
        let missing = scale + 1 - (bytes.count - start)
        if missing > 0 {
            bytes.insert(contentsOf: repeatElement(UInt8(ascii: "0"), count: missing), at: start)
        }
        bytes.insert(UInt8(ascii: "."), at: bytes.count - scale)
    }
}
