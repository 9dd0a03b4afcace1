/// Converts the values of a program to stored bytes and back.
///
/// Members are sorted, so that a repetition from another process has the same bytes. Dates are RFC
/// 3339, which queries read as `timestamp`. They always have six digits of a fraction, so that the
/// order of their texts is that of their times.
internal import Base
internal import FoundationEssentials

enum ValueCoding {
    /// The seconds since 1970 of the years 1 to 9999, which queries can read. Their first instant
    /// stands for `Date.distantPast`, which is 1 January of the Julian year 1, two days earlier.
    private static let years = -62_135_596_800.0..<253_402_300_800.0

    /// Text and bytes stay as they are, and all else becomes JSON.
    static func stored(_ value: any Encodable) throws -> Bytes {
        switch value {
        case let text as String: Bytes(text.utf8)
        case let data as Data: Bytes(data)
        // The cast alone would accept every empty array.
        case let bytes as Bytes where type(of: value) == Bytes.self || !bytes.isEmpty: bytes
        default: try json(value)
        }
    }

    static func json(_ value: any Encodable) throws -> Bytes {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        encoder.dateEncodingStrategy = .custom { try text(of: $0).encode(to: $1) }
        return Bytes(try encoder.encode(value))
    }

    static func decode<Value: Decodable>(_ type: Value.Type, from json: Bytes) throws -> Value {
        let decoder = JSONDecoder()
        decoder.dateDecodingStrategy = .custom {
            if let date = date(Bytes(try String(from: $0).utf8)) { return date }
            throw DecodingError.dataCorrupted(
                .init(codingPath: $0.codingPath, debugDescription: "A date must be RFC 3339."))
        }
        return try decoder.decode(type, from: Data(json))
    }

    /// The inverse of `stored`. JSON comes first, because other programs may store text that way.
    static func decode<Value: Decodable>(_ type: Value.Type, fromStored value: Bytes) throws
        -> Value
    {
        do { return try decode(type, from: value) } catch let error as DecodingError {
            let unchanged: Any? =
                switch type {
                case is String.Type, is String?.Type: String(validating: value, as: UTF8.self)
                case is Data.Type, is Data?.Type: Data(value)
                case is Bytes.Type, is Bytes?.Type: value
                default: nil
                }
            guard let unchanged, let result = unchanged as? Value else { throw error }
            return result
        }
    }

    static func date(_ text: Bytes) -> Date? {
        text.withUnsafeBytes { CivilTime($0, allowing: .anyFraction) }.map {
            let seconds = Double($0.days * 86_400) + Double($0.microsecondOfDay) / 1e6
            return seconds == years.lowerBound ? .distantPast : Date(timeIntervalSince1970: seconds)
        }
    }

    static func text(of date: Date) throws -> String {
        let seconds = date == .distantPast ? years.lowerBound : date.timeIntervalSince1970
        guard years.contains(seconds) else {
            throw MartletError(argument: "A date must be in the years 1 to 9999.")
        }
        var text = Bytes()
        CivilTime(microseconds: Int((seconds * 1e6).rounded()))
            .append(to: &text, alwaysWithFraction: true)
        return String(decoding: text, as: UTF8.self) + "Z"
    }
}
