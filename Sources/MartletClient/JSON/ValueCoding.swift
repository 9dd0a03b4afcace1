/// Converts the values of a program to stored bytes and back.
///
/// Members are sorted, so that a repetition from another process has the same bytes. Dates are RFC
/// 3339 with microseconds, which queries read as `timestamp`.
internal import Base
internal import FoundationEssentials

enum ValueCoding {
    /// The seconds since 1970 of the years 1 to 9999.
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

    static func date(_ text: Bytes) -> Date? {
        text.withUnsafeBytes { CivilTime($0, allowing: .anyFraction) }.map {
            Date(
                timeIntervalSince1970: Double($0.days * 86_400) + Double($0.microsecondOfDay) / 1e6)
        }
    }

    private static func text(of date: Date) throws -> String {
        guard years.contains(date.timeIntervalSince1970) else {
            throw MartletError(argument: "A date must be in the years 1 to 9999.")
        }
        var text = Bytes()
        CivilTime(microseconds: Int((date.timeIntervalSince1970 * 1e6).rounded())).append(to: &text)
        return String(decoding: text, as: UTF8.self) + "Z"
    }
}
