/// The names in a JSON Pointer (RFC 6901), for the paths of claims and of columns.
package import Base

package enum PointerParts {
    private static let (slash, tilde) = (UInt8(ascii: "/"), UInt8(ascii: "~"))

    /// nil unless the text begins with a slash, and has only the escapes `~0` and `~1`.
    package static func read(_ pointer: Bytes) -> [Bytes]? {
        guard pointer.first == slash else { return nil }
        var parts: [Bytes] = []
        var rest = pointer[...]
        while let byte = rest.popFirst() {
            switch (byte, byte == tilde ? rest.popFirst() : nil) {
            case (slash, _): parts.append([])
            case (tilde, UInt8(ascii: "0")): parts[parts.count - 1].append(tilde)
            case (tilde, UInt8(ascii: "1")): parts[parts.count - 1].append(slash)
            case (tilde, _): return nil
            default: parts[parts.count - 1].append(byte)
            }
        }
        return parts
    }

    package static func pointer(to parts: [Bytes]) -> Bytes {
        var pointer = Bytes()
        for part in parts {
            pointer.append(slash)
            for byte in part {
                switch byte {
                case tilde: pointer += "~0".utf8
                case slash: pointer += "~1".utf8
                default: pointer.append(byte)
                }
            }
        }
        return pointer
    }
}
