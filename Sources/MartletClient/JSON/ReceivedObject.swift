/// An object in a response. It is read one level at a time, so that values keep their text.
internal import Base
internal import JSONBytes

struct ReceivedObject {
    private let document: Bytes
    /// The places of the names and the values, in turns.
    private let parts: [Range<Int>]

    init?(_ document: Bytes) {
        let parts = document.withUnsafeBytes { JSONScanner.parts(of: $0, asObject: true) }
        guard let parts else { return nil }
        self.document = document
        self.parts = parts
    }

    /// The JSON of a member. The names that a node chooses have no escapes.
    func json(_ name: String) -> Bytes? {
        for index in stride(from: 0, to: parts.count, by: 2)
        where document[parts[index].dropFirst().dropLast()].elementsEqual(name.utf8) {
            return Bytes(document[parts[index + 1]])
        }
        return nil
    }

    /// The content of the string `name`, or of `name_base64`.
    func bytes(_ name: String) -> Bytes? {
        // A malformed member counts as absent.
        string(name) ?? string(name + "_base64").flatMap { try? Base64.decode($0) }
    }

    func text(_ name: String) -> String? {
        string(name).map { String(decoding: $0, as: UTF8.self) }
    }

    /// A whole number, with or without quotes.
    func number<Number: FixedWidthInteger>(_ name: String) -> Number? {
        Number(String(decoding: string(name) ?? json(name) ?? [], as: UTF8.self))
    }

    func flag(_ name: String) -> Bool? { Bool(String(decoding: json(name) ?? [], as: UTF8.self)) }

    func object(_ name: String) -> ReceivedObject? { json(name).flatMap(ReceivedObject.init) }

    /// The JSON of each element of an array.
    func elements(_ name: String) throws -> [Bytes] {
        let array = try required(json(name))
        let places = array.withUnsafeBytes { JSONScanner.parts(of: $0, asObject: false) }
        return try required(places).map { Bytes(array[$0]) }
    }

    func objects(_ name: String) throws -> [ReceivedObject] {
        try elements(name).map { try required(ReceivedObject($0)) }
    }

    /// The strings of an array, which may be absent.
    func texts(_ name: String) throws -> [String] {
        try (json(name) == nil ? [] : elements(name)).map {
            let content = $0.withUnsafeBytes(JSONScanner.content(ofString:))
            return String(decoding: try required(content), as: UTF8.self)
        }
    }

    private func string(_ name: String) -> Bytes? {
        json(name)?.withUnsafeBytes(JSONScanner.content(ofString:))
    }
}
