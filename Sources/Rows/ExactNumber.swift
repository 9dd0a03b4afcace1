/// Converts between JSON numbers and integers in units of a decimal's last digit, without rounding.
internal import Base

struct ExactNumber: Hashable, Sendable {
    /// The greatest integer that is not above the number. Beyond 38 digits it is ±10^38.
    private(set) var floor: Int128
    private(set) var isExact = true

    /// 10^0 to 10^38.
    static let powers: [Int128] = (0...ColumnType.precisionMax).map { exponent in
        (0..<exponent).reduce(1) { power, _ in power * 10 }
    }

    /// Digits that always fit into 64 bits.
    private static let digitsOfWord = 18
    /// No value has so many digits that a larger exponent would give another result.
    private static let exponentMax = 1 << 40

    init(whole: Int) { floor = Int128(whole) }

    /// Multiplies a number by 10^`scale`.
    /// - Parameter text: a well-formed JSON number.
    // Hot path: every number that a query uses. Most are short and have no exponent.
    init(_ text: UnsafeRawBufferPointer, scale: Int) {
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
    static func exponent(of text: UnsafeRawBufferPointer) -> (end: Int, exponent: Int) {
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
        let limit = Self.powers[ColumnType.precisionMax]
        let tenth = Self.powers[ColumnType.precisionMax - 1]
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

    /// Whether a number has at most so many digits.
    static func fits(_ number: Int128, precision: Int) -> Bool {
        number.magnitude < powers[precision].magnitude
    }

    /// Writes exactly `scale` digits after the point.
    static func append(_ number: Int128, scale: Int, to bytes: inout Bytes) {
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
