/// A well-formed JSON value as it was written, for clients that must keep all digits of numbers.
package import Base

package struct JSONText: Sendable {
    package typealias Member = (name: Bytes, value: JSONText)

    package let bytes: Bytes

    private init(checked bytes: Bytes) { self.bytes = bytes }

    package init(_ flag: Bool) { bytes = Bytes(flag.description.utf8) }

    package init(string: Bytes) {
        var json = Bytes()
        string.withUnsafeBytes { JSONStrings.append($0, to: &json) }
        bytes = json
    }

    package init?(number: Bytes) {
        let end = number.withUnsafeBytes { JSONScanner($0)?.number(at: 0) }
        guard end == number.count else { return nil }
        bytes = number
    }

    package init(members: [Member]) {
        var json = [UInt8(ascii: "{")]
        for (name, value) in members {
            if json.count > 1 { json.append(UInt8(ascii: ",")) }
            name.withUnsafeBytes { JSONStrings.append($0, to: &json) }
            json.append(UInt8(ascii: ":"))
            json += value.bytes
        }
        bytes = json + [UInt8(ascii: "}")]
    }

    package static let null = JSONText(checked: Bytes("null".utf8))

    /// The members without white space; nil unless the text is one object whose names are text.
    package static func members(of object: Bytes) -> [Member]? {
        object.withUnsafeBytes { text in
            var members: [Member]? = []
            let isObject = JSONScanner(text)?.forEachMember { nameToken, token in
                var name = Bytes()
                guard name.append(nameToken, of: text) else { return members = nil }
                let value = UnsafeRawBufferPointer(rebasing: text[token.range])
                let json = token.hasEscapes ? JSONStrings.compact(value).json : Bytes(value)
                members?.append((name, JSONText(checked: json)))
            }
            return isObject == true ? members : nil
        }
    }

    package var isNumber: Bool { "-0123456789".utf8.contains(bytes[0]) }

    /// The content of a string; nil for other values.
    package var string: Bytes? {
        guard bytes[0] == UInt8(ascii: "\"") else { return nil }
        return bytes.dropFirst().dropLast().withUnsafeBytes(JSONStrings.unescaped)
    }
}
