/// The parameter `encoding`, which chooses the form of the values in a response.
internal import Base
internal import JSONBytes

package enum ValueEncoding: Hashable, Sendable {
    /// Text is a string, and other bytes are in base64.
    case text
    /// Keys and values are in base64, even if they are text.
    case base64
    /// JSON is embedded as `value_json`. Other values are written as with `text`.
    case json
}

extension Fields {
    func encoding() throws(Problem) -> ValueEncoding {
        guard let word = try text(.encoding, { String(decoding: $0, as: UTF8.self) }) else {
            return .text
        }
        switch word {
        case "base64": return .base64
        case "json": return .json
        default:
            throw mistake(
                .invalidArgument, .encoding,
                "Must be base64 or json; leave it out to get text as text.")
        }
    }
}

extension JSONWriter {
    /// Writes `value`, `value_base64` or `value_json`. An embedded value is checked and compact.
    /// History otherwise: (1) a client stores `1},{"key":"x"`, or JSON with line breaks, (2) a
    /// watch copies it into its stream, (3) the readers see an event that never happened.
    @inline(__always)
    mutating func member(value: UnsafeRawBufferPointer, as encoding: ValueEncoding) {
        if encoding == .json, embeds(value) { return }
        twin("value", "value_base64", value, alwaysBase64: encoding == .base64)
    }

    mutating func member(value: Bytes, as encoding: ValueEncoding) {
        value.withUnsafeBytes { member(value: $0, as: encoding) }
    }

    @inline(never)
    private mutating func embeds(_ value: UnsafeRawBufferPointer) -> Bool {
        CompactJSON.withEmbeddable(value) { compact in
            name("value_json")
            embed(compact)
        }
    }
}
