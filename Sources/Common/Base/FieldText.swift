/// The common syntax of HTTP header field values: optional white space around each part, and
/// weights.

extension UInt8 {
    /// Optional white space of HTTP (RFC 9110 §5.6.3).
    package var isSpace: Bool { self == 0x20 || self == 0x09 }
}

extension ArraySlice<UInt8> {
    package var trimmingSpace: ArraySlice<UInt8> {
        var trimmed = drop { $0.isSpace }
        while trimmed.last?.isSpace == true { trimmed.removeLast() }
        return trimmed
    }

    /// The weight in thousandths, such as `0`, `0.5` or `1.000`: at most three decimals, and at
    /// most 1 (RFC 9110 §12.4.2). Nil if the text is not a weight.
    package var qualityInThousandths: Int? {
        guard let first, first == UInt8(ascii: "0") || first == UInt8(ascii: "1")
        else { return nil }
        var result = first == UInt8(ascii: "1") ? 1000 : 0
        let rest = dropFirst()
        guard let point = rest.first else { return result }
        guard point == UInt8(ascii: "."), rest.count <= 4 else { return nil }
        var weight = 100
        for digit in rest.dropFirst() {
            guard (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(digit) else { return nil }
            result += Int(digit - UInt8(ascii: "0")) * weight
            weight /= 10
        }
        return result <= 1000 ? result : nil
    }
}
