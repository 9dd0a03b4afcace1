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

    /// Passes the digits, which are valid only during the call.
    // Hot path: the version of every entry of a page.
    package func withDecimal(_ body: (UnsafeRawBufferPointer) -> Void) {
        let group: UInt64 = 100_000_000
        let (high, middle) = (
            (self / group / group).eightDigits, (self / group % group).eightDigits
        )
        let low = (self % group).eightDigits
        var zeroBits = high.trailingZeroBitCount
        if zeroBits == 64 { zeroBits &+= middle.trailingZeroBitCount }
        // The last digit remains, also if it is a zero.
        if zeroBits == 128 { zeroBits &+= (low | 1 << 56).trailingZeroBitCount }
        let zeros: UInt64 = 0x3030_3030_3030_3030
        let text = (
            (high | zeros).littleEndian, (middle | zeros).littleEndian, (low | zeros).littleEndian
        )
        withUnsafeBytes(of: text) {
            body(UnsafeRawBufferPointer(rebasing: $0[(zeroBits &>> 3)...]))
        }
    }

    /// The digits of a number below 10^8, the first one in the lowest byte. Each step divides all
    /// parts of the word at once, by a multiplication and a shift.
    @inline(__always)
    private var eightDigits: UInt64 {
        let fours: UInt64 = (self / 10_000) | (self % 10_000) &<< 32
        let hundreds: UInt64 = (fours &* 10_486) &>> 20 & 0x7F_0000_007F
        let pairs: UInt64 = hundreds | (fours &- hundreds &* 100) &<< 16
        let tens: UInt64 = (pairs &* 103) &>> 10 & 0x000F_000F_000F_000F
        return tens | (pairs &- tens &* 10) &<< 8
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
        value.withDecimal { append(contentsOf: $0) }
    }

    package mutating func appendDecimal(_ value: Int) {
        if value < 0 { append(UInt8(ascii: "-")) }
        appendDecimal(UInt64(value.magnitude))
    }
}
