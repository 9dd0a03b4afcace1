/// How the values of a column are written in a row and in a key. This format is frozen.
///
/// Equal SQL values have equal key segments. The segments of integers, dates and timestamps also
/// sort like their values, and none is a prefix of another, so they support ranges.
package import Base
package import JSONBytes

/// A value that depends on no setting of the session.
package enum SQLCell: Equatable, Sendable {
    case null
    /// An integer, a Boolean as 0 or 1, or a date or timestamp as `Calendar` counts it. The
    /// extremes of the last two mean infinity.
    case integer(Int64)
    /// Text, bytes, JSON, or the digits of a number.
    case bytes(Bytes)
}

package enum Encoding: String, CaseIterable, Sendable {
    case integer, boolean, date, timestamp, decimal, float32, float64, text
    /// Text whose trailing spaces do not count: `char(n)`.
    case padded
    case bytes, json
    /// PostgreSQL's text for a type in which equal values have equal text, such as `uuid`.
    case label
    /// PostgreSQL's text for any other type.
    case other

    package var isOrdered: Bool { self == .integer || self == .date || self == .timestamp }
    var canBeKey: Bool { self != .json && self != .other }

    private static let nonFinite = ["NaN", "Infinity", "-Infinity"].map { Bytes($0.utf8) }

    /// The member of a row; nil for NULL.
    package func member(_ cell: SQLCell) -> JSON? {
        switch (cell, self) {
        case (.null, _): nil
        case (.integer(let value), .boolean): JSON(literal: value != 0)
        case (.integer(let value), .date), (.integer(let value), .timestamp):
            JSON(string: timeText(value))
        case (.integer(let value), _): JSON(literal: value)
        case (.bytes(let text), .decimal), (.bytes(let text), .float32),
            (.bytes(let text), .float64):
            Self.nonFinite.contains(text) ? JSON(string: text) : JSON(text)
        case (.bytes(let text), .json): JSON(text)
        case (.bytes(let bytes), .bytes): JSON(string: Base64.encode(bytes))
        case (.bytes(let text), _): JSON(string: text)
        }
    }

    /// nil if the member is not exactly a value of this encoding.
    package func cell(_ member: JSON) -> SQLCell? {
        // A JSON column writes SQL's NULL as a missing member, so `null` is JSON's own.
        if self != .json, member.isNull { return .null }
        switch self {
        case .integer:
            if member.text.count <= 18, let plain = UInt64(decimal: member.text) {
                return .integer(Int64(plain))
            }
            return member.integer.map(SQLCell.integer)
        case .boolean: return member.bool.map { .integer($0 ? 1 : 0) }
        case .date, .timestamp: return member.string.flatMap(time).map(SQLCell.integer)
        case .decimal, .float32, .float64:
            if let text = member.string {
                return Self.nonFinite.contains(text) ? .bytes(text) : nil
            }
            return member.canonicalNumber == nil ? nil : .bytes(Bytes(member.text))
        // Invalid base64 is a mismatch like any other.
        case .bytes: return member.string.flatMap { try? Base64.decode($0) }.map(SQLCell.bytes)
        case .json: return Self.text(Bytes(member.text))
        case .text, .padded, .label, .other: return member.string.flatMap(Self.text)
        }
    }

    package func segment(_ cell: SQLCell) -> Bytes {
        switch (cell, self) {
        case (.null, _): return [ascii("~")]
        case (.integer(let value), .boolean): return Bytes("\(value != 0)".utf8)
        case (.integer(let value), .date), (.integer(let value), .timestamp):
            let isDate = self == .date
            let days =
                isDate ? value : Int64(CivilTime(microseconds: Int(value)).days)
            // Earlier times begin with `-` and later ones with `@`, on either side of the digits.
            guard SQLTime.fourDigitYears.contains(days) else {
                return (value < 0 ? [] : [ascii("@")]) + Self.digits(value)
            }
            return isDate
                ? SQLTime.text(days: value)
                : SQLTime.text(microseconds: value, alwaysWithFraction: true)
        case (.integer(let value), _): return Self.digits(value)
        case (.bytes(let text), .decimal): return JSON(text).canonicalNumber ?? text
        case (.bytes(let text), .float32), (.bytes(let text), .float64):
            let written = String(decoding: text, as: UTF8.self)
            let shortest =
                self == .float32 ? Float(written)?.description : Double(written)?.description
            return shortest.flatMap { JSON(literal: $0).canonicalNumber } ?? text
        case (.bytes(let text), .padded):
            let end = text.lastIndex { $0 != ascii(" ") }.map { $0 + 1 } ?? 0
            return Self.escape(Bytes(text[..<end]))
        case (.bytes(let bytes), .bytes): return Self.escape(bytes) { $0 >= 0x80 }
        case (.bytes(let text), _): return Self.escape(text)
        }
    }

    /// The segment for the name of a schema, table, index or sequence. Dots are escaped, because
    /// they separate a table from its indexes.
    package static func segment(name: Bytes) -> Bytes { escape(name) { $0 == ascii(".") } }

    /// The inverse of `segment(name:)`; nil for a segment that no name has.
    static func name(ofSegment text: Bytes) -> Bytes? {
        let parts = text.split(separator: ascii("~"), omittingEmptySubsequences: false)
        var name = Bytes(parts[0])
        for part in parts.dropFirst() {
            guard let byte = UInt8(String(decoding: part.prefix(2), as: UTF8.self), radix: 16)
            else { return nil }
            name += [byte] + part.dropFirst(2)
        }
        return segment(name: name) == text ? name : nil
    }

    static func escaped(_ byte: UInt8) -> Bytes {
        func digit(_ half: UInt8) -> UInt8 { half + (half < 10 ? 48 : 55) }
        return [ascii("~"), digit(byte >> 4), digit(byte & 15)]
    }

    private static func escape(_ text: Bytes, also: (UInt8) -> Bool = { _ in false }) -> Bytes {
        var segment = Bytes()
        segment.reserveCapacity(text.count)
        for byte in text {
            let isLetter = (0x61...0x7A).contains(byte | 0x20)
            let isPlain = isLetter || isDigit(byte) || byte >= 0x80 || "-._@:".utf8.contains(byte)
            if isPlain, !also(byte) {
                segment.append(byte)
            } else {
                segment += escaped(byte)
            }
        }
        return segment
    }

    /// 19 digits; for a negative n, `-` and the digits of 2^63 + n.
    private static func digits(_ value: Int64) -> Bytes {
        var text = Bytes(capacity: 20)
        if value < 0 { text.append(ascii("-")) }
        text.append(UInt64(bitPattern: value) & ~(1 << 63), digits: 19)
        return text
    }

    /// PostgreSQL's text is UTF-8 without zero bytes.
    private static func text(_ bytes: Bytes) -> SQLCell? {
        TextScan.isUTF8(bytes) && !bytes.contains(0) ? .bytes(bytes) : nil
    }

    private func timeText(_ value: Int64) -> Bytes {
        if value == .max { return Bytes("infinity".utf8) }
        if value == .min { return Bytes("-infinity".utf8) }
        return self == .date
            ? SQLTime.text(days: value)
            : SQLTime.text(microseconds: value, alwaysWithFraction: false)
    }

    private func time(_ text: Bytes) -> Int64? {
        if text.elementsEqual("infinity".utf8) { return .max }
        if text.elementsEqual("-infinity".utf8) { return .min }
        return self == .date ? SQLTime.days(text[...]) : SQLTime.microseconds(text)
    }
}
