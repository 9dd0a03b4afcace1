/// Removes and adds the escapes of JSON strings. Its input has passed the `JSONScanner`.
package import Base

package enum JSONStrings {
    private static let quote = UInt8(ascii: "\"")
    private static let backslash = UInt8(ascii: "\\")

    /// The character of a backslash and this letter; nil for `u`, and for an invalid escape.
    package static func character(escapedAs letter: UInt8) -> UInt8? {
        switch letter {
        case quote, backslash, UInt8(ascii: "/"): letter
        case UInt8(ascii: "b"): 0x08
        case UInt8(ascii: "t"): 0x09
        case UInt8(ascii: "n"): 0x0A
        case UInt8(ascii: "f"): 0x0C
        case UInt8(ascii: "r"): 0x0D
        default: nil
        }
    }

    /// The text between the quotes of a string, without escapes; nil if it has half of a surrogate
    /// pair, which JSON can spell but which is no text.
    package static func unescaped(_ content: UnsafeRawBufferPointer) -> Bytes? {
        let (text, isText) = decoded(content)
        return isText ? text : nil
    }

    /// The same for any string. Half of a pair gets the three bytes of its number, as in WTF-8.
    package static func decoded(_ content: UnsafeRawBufferPointer) -> (bytes: Bytes, isText: Bool) {
        var (text, isText) = (Bytes(), true)
        text.reserveCapacity(content.count)
        var offset = 0
        while let escape = content[offset...].firstIndex(of: backslash) {
            text.append(contentsOf: UnsafeRawBufferPointer(rebasing: content[offset..<escape]))
            if let character = character(escapedAs: content[escape + 1]) {
                text.append(character)
                offset = escape + 2
                continue
            }
            var value = unit(of: content, at: escape) ?? 0
            offset = escape + 6
            if UTF16.isLeadSurrogate(UInt16(value)), let trail = unit(of: content, at: offset),
                UTF16.isTrailSurrogate(UInt16(trail))
            {
                value = 0x10000 + ((value - 0xD800) << 10) + (trail - 0xDC00)
                offset += 6
            }
            guard let scalar = Unicode.Scalar(value) else {
                let (middle, low) = (UInt8(value >> 6 & 0x3F), UInt8(value & 0x3F))
                text += [0xED, 0x80 | middle, 0x80 | low]
                isText = false
                continue
            }
            UTF8.encode(scalar) { text.append($0) }
        }
        text.append(contentsOf: UnsafeRawBufferPointer(rebasing: content[offset...]))
        return (text, isText)
    }

    /// Lends the decoded content of a string, and copies it only if it has escapes.
    @inline(__always)
    package static func withContent<Result>(
        of string: JSONScanner.Token, in json: UnsafeRawBufferPointer,
        _ body: (UnsafeRawBufferPointer) -> Result
    ) -> Result {
        let content = UnsafeRawBufferPointer(rebasing: json[string.start + 1..<string.end - 1])
        return string.hasEscapes ? decoded(content).bytes.withUnsafeBytes(body) : body(content)
    }

    /// The number of `\uXXXX`; nil if something else is at the offset.
    private static func unit(of content: UnsafeRawBufferPointer, at offset: Int) -> UInt32? {
        guard content[offset...].starts(with: [backslash, UInt8(ascii: "u")]) else { return nil }
        return content[offset + 2..<offset + 6].reduce(0) {
            $0 << 4 | UInt32(PercentCoding.hexDigit($1) ?? 0)
        }
    }

    /// Appends text as a string with its quotes.
    package static func append(_ text: UnsafeRawBufferPointer, to json: inout Bytes) {
        guard TextScan.plainPrefix(text, isASCIIOnly: false) == text.count else {
            var writer = JSONWriter()
            writer.string(text)
            return json.append(contentsOf: writer.bytes)
        }
        json.append(quote)
        json.append(contentsOf: text)
        json.append(quote)
    }

    /// A value without white space and without needless escapes, and whether all its strings are
    /// text. The others keep their spelling.
    package static func compact(_ value: UnsafeRawBufferPointer) -> (json: Bytes, isText: Bool) {
        var (json, isText) = (Bytes(capacity: value.count), true)
        // The bytes from `kept` up to `offset` stay as they are.
        var (kept, offset) = (0, 0)
        while offset < value.count {
            if value[offset] == quote {
                let string = JSONScanner.token(at: offset, of: value)
                offset = string.end
                guard string.hasEscapes else { continue }
                guard let text = unescaped(value.part(string.start + 1..<string.end - 1)) else {
                    isText = false
                    continue
                }
                json.append(contentsOf: value.part(kept..<string.start))
                text.withUnsafeBytes { append($0, to: &json) }
                kept = offset
            } else if JSONScanner.isSpace(value[offset]) {
                json.append(contentsOf: value.part(kept..<offset))
                offset += 1
                kept = offset
            } else {
                offset += 1
            }
        }
        json.append(contentsOf: value.part(kept..<offset))
        return (json, isText)
    }
}

extension Bytes {
    /// Appends the content of a JSON string. Returns false if it is no text.
    package mutating func append(_ string: JSONScanner.Token, of json: UnsafeRawBufferPointer)
        -> Bool
    {
        let content = UnsafeRawBufferPointer(rebasing: json[string.start + 1..<string.end - 1])
        if string.hasEscapes {
            guard let text = JSONStrings.unescaped(content) else { return false }
            self += text
        } else {
            self += content
        }
        return true
    }
}
