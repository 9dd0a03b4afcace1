/// The types of columns, and a value of one of them.
internal import Base
internal import JSONBytes

package enum ColumnType: Hashable, Sendable {
    case int64
    case decimal(precision: Int, scale: Int)
    /// `decimal` without a precision: any number, as the text of its digits.
    case digits
    case float64, text, bool, date, timestamp, bytes, json
    /// A date and a time of day without a zone.
    case localTimestamp
    /// Text with A to Z lowered. Indexes store it, and Unicode's tables change between releases.
    case lowerText
    /// A `timestamp` with nine digits. That one cannot get them, because indexes store its cells.
    case nanoTimestamp

    private static let simple: [ColumnType] = [
        .int64, .digits, .float64, .text, .lowerText, .bool, .date, .timestamp, .localTimestamp,
        .nanoTimestamp, .bytes, .json,
    ]

    static let names = (["decimal(p,s)"] + simple.map(\.name)).joined(separator: ", ")

    package init?(name: String) {
        if let found = Self.simple.first(where: { $0.name == name }) {
            self = found
            return
        }
        guard name.hasPrefix("decimal("), name.hasSuffix(")") else { return nil }
        let numbers = name.utf8.dropFirst("decimal(".utf8.count).dropLast()
            .split(separator: UInt8(ascii: ","), omittingEmptySubsequences: false)
            .map { UInt64(decimal: $0.drop { $0 == UInt8(ascii: " ") }) }
        guard numbers.count == 2, let precision = numbers[0], let scale = numbers[1],
            precision >= max(scale, 1), precision <= ExactNumber.precisionMax
        else { return nil }
        self = .decimal(precision: Int(precision), scale: Int(scale))
    }

    package var name: String {
        switch self {
        case .int64: "int64"
        case .decimal(let precision, let scale): "decimal(\(precision),\(scale))"
        case .digits: "decimal"
        case .float64: "float64"
        case .text: "text"
        case .lowerText: "text_lower"
        case .bool: "bool"
        case .date: "date"
        case .timestamp: "timestamp"
        case .localTimestamp: "timestamp_ntz"
        case .nanoTimestamp: "timestamp_ns"
        case .bytes: "bytes"
        case .json: "json"
        }
    }

    /// Whether values can be compared and grouped. The other two types are text of no useful order.
    var isOrdered: Bool { self != .digits && self != .json }

    /// What to do about a member that does not fit, as a sentence without its full stop.
    func advice(forJSON json: Bytes) -> String {
        (self == .timestamp ? TimeCell.advice(forJSON: json) : nil)
            ?? "Correct the value or the type"
    }

    /// The number of digits after the point; nil for types that are no exact numbers.
    var scale: Int? {
        if case .decimal(_, let scale) = self { scale } else { self == .int64 ? 0 : nil }
    }
}

extension Sequence<UInt8> {
    /// The form of a text in a column of `ColumnType.lowerText`.
    var loweredText: Bytes {
        map { (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains($0) ? $0 | 0x20 : $0 }
    }
}

/// One value of a row. Its column knows its type.
enum Cell {
    case null
    /// An integer, a decimal in units of its last digit, 0 or 1 for a `bool`, or the days,
    /// microseconds or nanoseconds since 1970.
    case number(Int128)
    case float(Double)
    /// Valid until the next cell is read.
    case bytes(UnsafeRawBufferPointer)
}
