/// One flat JSON object on one line, with its members in the order in which they were added.
///
/// It is used for log lines and for `--json` output that a command creates itself. Responses of the
/// server are printed unchanged.

package struct JSONObject: Hashable, Sendable {
    /// The text without its closing brace.
    private var members = [UInt8(ascii: "{")]

    package init() {}

    package mutating func add(_ name: String, _ value: String) {
        begin(name)
        appendQuoted(value)
    }

    package mutating func add(_ name: String, _ value: Int) { addRaw(name, "\(value)") }

    package mutating func add(_ name: String, _ value: Bool) { addRaw(name, "\(value)") }

    package mutating func add(_ name: String, _ values: [String]) {
        addRaw(name, "[" + values.map(JSONObject.quoted).joined(separator: ",") + "]")
    }

    package mutating func add(_ name: String, _ objects: [JSONObject]) {
        addRaw(name, "[" + objects.map(\.text).joined(separator: ",") + "]")
    }

    /// Adds a value that is JSON already.
    package mutating func addRaw(_ name: String, _ value: String) {
        begin(name)
        members.append(contentsOf: value.utf8)
    }

    package var text: String { String(decoding: members + [UInt8(ascii: "}")], as: UTF8.self) }

    private mutating func begin(_ name: String) {
        if members.count > 1 { members.append(UInt8(ascii: ",")) }
        appendQuoted(name)
        members.append(UInt8(ascii: ":"))
    }

    // Hot path: an event loop logs its slow requests when it has least time.
    private mutating func appendQuoted(_ text: String) {
        var text = text
        let isPlain = text.withUTF8 { bytes in
            guard bytes.allSatisfy(Self.isPlain) else { return false }
            members.append(UInt8(ascii: "\""))
            members.append(contentsOf: bytes)
            members.append(UInt8(ascii: "\""))
            return true
        }
        if !isPlain { members.append(contentsOf: Self.quoted(text).utf8) }
    }

    private static func isPlain(_ byte: UInt8) -> Bool {
        (0x20..<0x7F).contains(byte) && byte != UInt8(ascii: "\"") && byte != UInt8(ascii: "\\")
    }

    /// A JSON string (RFC 8259 §7). It also escapes DEL and the C1 controls, which a terminal would
    /// interpret, and U+2028/2029.
    package static func quoted(_ text: String) -> String {
        if text.utf8.allSatisfy(isPlain) { return "\"" + text + "\"" }
        var result = "\""
        for scalar in text.unicodeScalars {
            switch scalar {
            case "\"": result += "\\\""
            case "\\": result += "\\\\"
            case "\n": result += "\\n"
            case "\r": result += "\\r"
            case "\t": result += "\\t"
            default:
                if scalar.isControl {
                    let hex = String(scalar.value, radix: 16)
                    result += "\\u" + String(repeating: "0", count: 4 - hex.count) + hex
                } else {
                    result.unicodeScalars.append(scalar)
                }
            }
        }
        return result + "\""
    }
}

extension Unicode.Scalar {
    /// Whether a terminal or a program that reads lines could misinterpret the character.
    package var isControl: Bool {
        value < 0x20 || (0x7F...0x9F).contains(value) || value == 0x2028 || value == 0x2029
    }
}
