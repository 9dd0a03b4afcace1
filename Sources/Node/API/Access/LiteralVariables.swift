/// The warning about a prefix such as `users/{sub}/` in a place that has no variables.
///
/// It is no error, because keys may contain braces, and earlier releases have accepted them.
package import Base
internal import JSONBytes

extension Key {
    /// The first braces that enclose what looks like the name of a claim, such as `{sub}`.
    package var apparentVariable: String? {
        func isOfName(_ byte: UInt8) -> Bool {
            UInt8(ascii: "a")...UInt8(ascii: "z") ~= byte | 0x20
                || UInt8(ascii: "0")...UInt8(ascii: "9") ~= byte || "_-./:~".utf8.contains(byte)
        }
        let pieces = bytes.split(separator: UInt8(ascii: "{"), omittingEmptySubsequences: false)
        for piece in pieces.dropFirst() {
            let name = piece.prefix(while: isOfName)
            if !name.isEmpty, piece.dropFirst(name.count).first == UInt8(ascii: "}") {
                return "{\(String(decoding: name, as: UTF8.self))}"
            }
        }
        return nil
    }
}

extension JSONWriter {
    /// Writes the member `warning`, if one of the prefixes needs it.
    mutating func warnOfVariable(in prefixes: [Key]) {
        if let warning = prefixes.compactMap(\.variableWarning).first { member("warning", warning) }
    }
}

extension Key {
    var variableWarning: String? {
        apparentVariable.map {
            "\($0) matches only keys with these braces. Only the rights of a token with jwt have "
                + "variables."
        }
    }
}
