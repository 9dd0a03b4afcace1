/// Compares and adds well-formed JSON numbers as they are written, without rounding.
///
/// Two numbers are equal if `ExactNumber.canonical` gives them the same form.
package import Base

package struct JSONNumber: Sendable {
    private var sign = 0
    /// The place of the text from its first to its last digit other than 0. It may have the point.
    private var digits = 0..<0
    /// The number is 0.`digits` times 10^`exponent`.
    private var exponent = 0
    /// The digits after the point, including zeros, if it is written without an exponent.
    private let scale: Int

    private static let point = UInt8(ascii: ".")
    /// The `exponent` of the greatest double.
    private static let doubleExponentMax = 309

    package init(_ text: UnsafeRawBufferPointer) {
        let (end, written) = ExactNumber.exponent(of: text)
        let mantissa = text[..<end]
        let point = mantissa.firstIndex(of: Self.point) ?? end
        scale = max(max(end - point - 1, 0) - written, 0)
        guard let first = mantissa.firstIndex(where: { $0 > UInt8(ascii: "0") }),
            let last = mantissa.lastIndex(where: { $0 > UInt8(ascii: "0") })
        else { return }
        sign = text[0] == UInt8(ascii: "-") ? -1 : 1
        digits = first..<last + 1
        exponent = written + point - first + (first > point ? 1 : 0)
    }

    /// - Parameter text: the text of this number.
    package func fitsDouble(_ text: UnsafeRawBufferPointer) -> Bool {
        exponent < Self.doubleExponentMax || Double(number: text) != nil
    }

    /// Negative, zero or positive, as this number is below, at or above another. The time does not
    /// depend on the length of `text`, which is that of this number.
    package func order(_ text: UnsafeRawBufferPointer, to otherText: UnsafeRawBufferPointer) -> Int
    {
        let other = JSONNumber(otherText)
        guard sign == other.sign else { return sign - other.sign }
        guard exponent == other.exponent else { return sign * (exponent - other.exponent) }
        var (left, right) = (text[digits], otherText[other.digits])
        while !left.isEmpty, !right.isEmpty {
            if left.first == Self.point { left.removeFirst() }
            if right.first == Self.point { right.removeFirst() }
            let difference = Int(left.removeFirst()) - Int(right.removeFirst())
            if difference != 0 { return sign * difference }
        }
        return sign * (left.count - right.count)
    }

    /// The sum with the places of the more precise number; nil if it needs more than 38 digits.
    package static func sum(_ left: UnsafeRawBufferPointer, _ right: UnsafeRawBufferPointer)
        -> Bytes?
    {
        func fits(_ units: Int128) -> Bool {
            ExactNumber.fits(units, precision: ExactNumber.precisionMax)
        }
        let scale = max(JSONNumber(left).scale, JSONNumber(right).scale)
        guard scale <= ExactNumber.precisionMax else { return nil }
        let first = ExactNumber(left, scale: scale).floor
        let second = ExactNumber(right, scale: scale).floor
        let (sum, wraps) = first.addingReportingOverflow(second)
        guard fits(first), fits(second), !wraps, fits(sum) else { return nil }
        var text = Bytes()
        ExactNumber.append(sum, scale: scale, to: &text)
        return text
    }
}

extension Double {
    /// nil if a well-formed JSON number is too large.
    package init?(number text: UnsafeRawBufferPointer) {
        guard let value = Double(String(decoding: text, as: UTF8.self)), value.isFinite else {
            return nil
        }
        self = value
    }
}
