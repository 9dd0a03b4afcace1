/// The segments of numbers in an index with the entry format 2. This format is frozen.
///
/// They sort like their values, and none is a prefix of another. A letter says whether the value is
/// -Infinity, negative, 0, positive, Infinity or NaN, which is the order of PostgreSQL. The number
/// 0.1001 × 10³ continues with its exponent and its digits: `D5000031001.`. A negative one has the
/// complements of all these digits, and ends with a colon, which sorts after them.
package import Base
internal import JSONBytes

extension Encoding {
    /// The digits of an exponent, and what is added to it. Those of a `numeric` are below 140,000.
    private static let exponentDigits = 6
    private static let exponentBias = 500_000
    private static let letters = [
        Bytes("-Infinity".utf8): ascii("A"), Bytes("Infinity".utf8): ascii("E"),
        Bytes("NaN".utf8): ascii("F"),
    ]

    var isNumber: Bool { self == .decimal || self == .float32 || self == .float64 }

    /// The same as `segment` for NULL and for other types.
    package func sortedSegment(_ cell: SQLCell) -> Bytes {
        // The shortest digits of floats have the order of the floats.
        let plain = segment(cell)
        guard isNumber, cell != .null else { return plain }
        if let letter = Self.letters[plain] { return [letter] }
        let (end, written) = plain.withUnsafeBytes(ExactNumber.exponent)
        let digits = plain[..<end].filter(isDigit)
        guard let first = digits.firstIndex(where: { $0 != ascii("0") }),
            let last = digits.lastIndex(where: { $0 != ascii("0") })
        else { return [ascii("C")] }
        let whole = plain[..<end].prefix { $0 != ascii(".") }.count(where: isDigit)
        // Only a write through HTTP can exceed these bounds, with a value that SQL cannot read.
        let exponent = max(-Self.exponentBias, min(written + whole - first, Self.exponentBias - 1))
        var body = Bytes(capacity: Self.exponentDigits + digits.count)
        body.append(UInt64(exponent + Self.exponentBias), digits: Self.exponentDigits)
        body += digits[first...last]
        guard plain[0] == ascii("-") else { return [ascii("D")] + body + [ascii(".")] }
        return [ascii("B")] + body.map { ascii("9") - $0 + ascii("0") } + [ascii(":")]
    }
}
