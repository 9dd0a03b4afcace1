/// Refuses a prefix such as `users/{sub}/` in a place that has no variables, where it would match
/// none of the keys that are meant.
///
/// Keys may contain such braces, so `prefix_base64` still gives them, and responses use that form.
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

extension Fields {
    /// - Parameter advice: how this request can concern the folder of each user, as a sentence.
    func refuseVariable(in prefix: Bytes, advice: String) throws(Problem) {
        guard !names.contains(.prefixBase64), let variable = Key(prefix).apparentVariable else {
            return
        }
        throw mistake(
            .invalidArgument, .prefix,
            "\(variable) is a variable only in the rights of a token with jwt. \(advice) If the "
                + "keys really contain these braces, give prefix_base64.")
    }
}

extension JSONWriter {
    /// Writes a prefix without variables in the form that a request may have.
    mutating func write(literalPrefix prefix: Key) {
        twin("prefix", "prefix_base64", prefix.bytes, alwaysBase64: prefix.apparentVariable != nil)
    }
}
