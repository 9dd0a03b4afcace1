/// Integers as decimal ASCII digits, for header fields, query parameters and JSON, and as sixteen
/// hexadecimal digits, for random names and checksums.
extension UInt64 {
    /// Accepts only digits: no sign, space, fraction or leading zero, except for `0` itself.
    @inlinable
    package init?(decimal text: some Collection<UInt8>) {
        guard let first = text.first, first != UInt8(ascii: "0") || text.count == 1 else {
            return nil
        }
        var value: UInt64 = 0
        for byte in text {
            guard byte >= UInt8(ascii: "0"), byte <= UInt8(ascii: "9") else { return nil }
            let (product, overflow) = value.multipliedReportingOverflow(by: 10)
            let (sum, overflowToo) = product.addingReportingOverflow(
                UInt64(byte - UInt8(ascii: "0")))
            if overflow || overflowToo { return nil }
            value = sum
        }
        self = value
    }

    package var hex: String {
        let digits = String(self, radix: 16)
        return String(repeating: "0", count: 16 - digits.count) + digits
    }
}

extension Int64 {
    /// A number as an increment writes it: digits without leading zeros, after a minus sign if it
    /// is negative. nil for everything else, so that an increment never changes how a value is
    /// written.
    package init?(canonical text: Bytes) {
        // The longest number has 20 characters.
        guard text.count <= 20, let number = Int64(String(decoding: text, as: UTF8.self)),
            text.elementsEqual("\(number)".utf8)
        else { return nil }
        self = number
    }
}

extension Bytes {
    package mutating func appendDecimal(_ value: UInt64) {
        if value < 10 {
            append(UInt8(ascii: "0") + UInt8(value))
            return
        }
        // Hot path: the version of every entry of a page. The longest number has 20 digits.
        withUnsafeTemporaryAllocation(of: UInt8.self, capacity: 20) { digits in
            var (rest, start) = (value, digits.count)
            // Two digits per division of 64 bits.
            while rest > 0 {
                let pair = UInt8(truncatingIfNeeded: rest % 100)
                (start, rest) = (start &- 2, rest / 100)
                digits[start] = UInt8(ascii: "0") &+ pair / 10
                digits[start &+ 1] = UInt8(ascii: "0") &+ pair % 10
            }
            if digits[start] == UInt8(ascii: "0") { start += 1 }
            append(contentsOf: UnsafeBufferPointer(rebasing: digits[start...]))
        }
    }

    package mutating func appendDecimal(_ value: Int) {
        if value < 0 { append(UInt8(ascii: "-")) }
        appendDecimal(UInt64(value.magnitude))
    }
}
