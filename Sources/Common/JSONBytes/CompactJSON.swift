/// JSON without white space between its tokens. Digits, escapes and the order of members are kept.
package import Base

package enum CompactJSON {
    /// A number without an exponent and with no more characters is within the range of a double.
    private static let safeNumberBytes = 308

    /// nil unless the text is one value of at most `Limits.rowDepth` levels.
    package static func text(of json: UnsafeRawBufferPointer) -> Bytes? {
        JSONScanner.isValue(json, allowsSpace: false) ? Bytes(json) : stripped(json)
    }

    /// The same, without a copy if the text is compact.
    package static func text(of json: Bytes) -> Bytes? {
        json.withUnsafeBytes { JSONScanner.isValue($0, allowsSpace: false) ? json : stripped($0) }
    }

    /// Lends a stored value as compact JSON that a response may contain.
    ///
    /// History: (1) A client stores `1},{"key":"x"`, or JSON with line breaks. (2) A watch copies
    /// it into its stream. (3) The reader sees an event that has not happened.
    /// - Returns: false if the value is not JSON, is `null`, or could break a reader's parser.
    package static func withEmbeddable(
        _ value: UnsafeRawBufferPointer, _ body: (UnsafeRawBufferPointer) -> Void
    ) -> Bool {
        func lend(_ json: UnsafeRawBufferPointer) -> Bool {
            guard JSONKind(json[0]) != .null, isPortable(json) else { return false }
            body(json)
            return true
        }
        let levels = Limits.embeddedDepth
        if JSONScanner.isValue(value, levels: levels, allowsSpace: false) { return lend(value) }
        return stripped(value, levels: levels)?.withUnsafeBytes(lend) ?? false
    }

    /// Whether a refused text opens more than `Limits.rowDepth` levels.
    package static func isTooDeep(_ text: UnsafeRawBufferPointer) -> Bool {
        var (offset, depth) = (0, 0)
        while offset < text.count, depth <= Limits.rowDepth {
            switch text[offset] {
            case UInt8(ascii: "{"), UInt8(ascii: "["): depth += 1
            case UInt8(ascii: "}"), UInt8(ascii: "]"): depth -= 1
            case UInt8(ascii: ","), UInt8(ascii: ":"): break
            case let byte where JSONScanner.isSpace(byte): break
            default: offset = JSONScanner.token(at: offset, of: text).end - 1
            }
            offset += 1
        }
        return depth > Limits.rowDepth
    }

    private static func stripped(
        _ json: UnsafeRawBufferPointer, levels: Int = Limits.rowDepth
    ) -> Bytes? {
        guard JSONScanner.isValue(json, levels: levels, allowsSpace: true) else { return nil }
        var compact = Bytes()
        compact.reserveCapacity(json.count)
        var (start, offset) = (0, 0)
        while offset < json.count {
            if json[offset] == UInt8(ascii: "\"") {
                offset = JSONScanner.token(at: offset, of: json).end
                continue
            }
            if JSONScanner.isSpace(json[offset]) {
                if start < offset { compact += json.part(start..<offset) }
                start = offset + 1
            }
            offset += 1
        }
        compact += json.part(start..<offset)
        return compact
    }

    /// Whether well-formed JSON has no lone surrogate, and no number beyond the range of a double.
    private static func isPortable(_ json: UnsafeRawBufferPointer) -> Bool {
        var offset = 0
        while offset < json.count {
            let isString = json[offset] == UInt8(ascii: "\"")
            guard isString || json[offset] &- UInt8(ascii: "0") < 10 else {
                offset += 1
                continue
            }
            let token = JSONScanner.token(at: offset, of: json)
            let text = json.part(token.range)
            if isString {
                if token.hasEscapes, !JSONStrings.decoded(text).isText { return false }
            } else if text.count > safeNumberBytes
                || text.contains(where: { $0 > UInt8(ascii: "9") })
            {
                guard JSONNumber(text).fitsDouble(text) else { return false }
            }
            offset = token.end
        }
        return true
    }
}

/// The kind of a well-formed value, which its first byte tells.
package enum JSONKind {
    case object, array, string, number, bool, null

    package init(_ first: UInt8) {
        self =
            switch first {
            case UInt8(ascii: "{"): .object
            case UInt8(ascii: "["): .array
            case UInt8(ascii: "\""): .string
            case UInt8(ascii: "t"), UInt8(ascii: "f"): .bool
            case UInt8(ascii: "n"): .null
            default: .number
            }
    }
}

extension UnsafeRawBufferPointer {
    /// The bytes of a range, with offsets from 0.
    package func part(_ range: Range<Int>) -> Self { Self(rebasing: self[range]) }
}

extension Bytes {
    /// `withUnsafeBytes`, but it keeps the type of the error.
    package func lend<Value, Failure>(
        _ body: (UnsafeRawBufferPointer) throws(Failure) -> Value
    ) throws(Failure) -> Value {
        try withUnsafeBufferPointer { (own) throws(Failure) in try body(.init(own)) }
    }
}
