/// A JSON value as its text, read one level at a time.
///
/// Numbers keep their digits, and members that are not asked for are copied without being decoded.
/// Nothing recurses, so no depth of nesting overflows the stack. Nested values are only checked
/// when they are read. Every accessor returns nil if the text is not what it asks for.
package import Base

package struct JSON: Sendable {
    package typealias Member = (name: ArraySlice<UInt8>, value: JSON)

    package let text: ArraySlice<UInt8>

    package init(_ text: Bytes) { self.text = text[...] }

    private init(slice: ArraySlice<UInt8>) { text = slice }

    package var isNull: Bool { text.elementsEqual("null".utf8) }

    package var bool: Bool? {
        text.elementsEqual("true".utf8) ? true : text.elementsEqual("false".utf8) ? false : nil
    }

    package var string: Bytes? {
        guard text.count >= 2, text.first == ascii("\""), text.last == ascii("\"") else {
            return nil
        }
        return Self.unescape(text.dropFirst().dropLast())
    }

    package var object: JSONObject? {
        guard let parts = split(open: ascii("{"), close: ascii("}")) else { return nil }
        var members: [Member] = []
        members.reserveCapacity(parts.count / 2)
        for index in stride(from: 0, to: parts.count - 1, by: 2) {
            let name = text[parts[index]]
            guard name.first == ascii("\"") else { return nil }
            var plain = name.dropFirst().dropLast()
            if plain.contains(ascii("\\")) {
                guard let unescaped = Self.unescape(plain) else { return nil }
                plain = unescaped[...]
            }
            members.append((plain, JSON(slice: text[parts[index + 1]])))
        }
        return JSONObject(members: members)
    }

    package var array: [JSON]? {
        split(open: ascii("["), close: ascii("]"))?.map { JSON(slice: text[$0]) }
    }

    /// The positions of the elements of an array, or of the names and values of an object.
    // Hot path: three times for each row of a scan.
    private func split(open: UInt8, close: UInt8) -> [Range<Int>]? {
        let (offset, isObject) = (text.startIndex, open == ascii("{"))
        return text.withUnsafeBufferPointer { bytes in
            var at = Self.skipSpace(bytes, from: 0)
            guard at < bytes.count, bytes[at] == open else { return nil }
            at = Self.skipSpace(bytes, from: at + 1)
            var parts: [Range<Int>] = []
            parts.reserveCapacity(16)
            while at < bytes.count, !(parts.isEmpty && bytes[at] == close) {
                guard let end = Self.endOfValue(bytes, from: at) else { return nil }
                parts.append(offset + at..<offset + end)
                at = Self.skipSpace(bytes, from: end)
                let isName = isObject && parts.count % 2 == 1
                guard at < bytes.count else { return nil }
                if !isName, bytes[at] == close { break }
                guard bytes[at] == (isName ? ascii(":") : ascii(",")) else { return nil }
                at = Self.skipSpace(bytes, from: at + 1)
            }
            return at < bytes.count && Self.skipSpace(bytes, from: at + 1) == bytes.count
                ? parts : nil
        }
    }

    private static func isSpace(_ byte: UInt8) -> Bool {
        byte == 0x20 || byte == 0x0A || byte == 0x0D || byte == 0x09
    }

    private static func skipSpace(_ bytes: UnsafeBufferPointer<UInt8>, from start: Int) -> Int {
        var at = start
        while at < bytes.count, isSpace(bytes[at]) { at += 1 }
        return at
    }

    private static func endOfValue(_ bytes: UnsafeBufferPointer<UInt8>, from start: Int) -> Int? {
        var (at, depth) = (start, 0)
        while at < bytes.count {
            switch bytes[at] {
            case 0x22:
                at += 1
                while at < bytes.count, bytes[at] != 0x22 { at += bytes[at] == 0x5C ? 2 : 1 }
                guard at < bytes.count else { return nil }
                if depth == 0 { return at + 1 }
            case 0x5B, 0x7B: depth += 1
            case 0x5D where depth > 0, 0x7D where depth > 0:
                depth -= 1
                if depth == 0 { return at + 1 }
            case 0x5D, 0x7D, 0x2C, 0x3A, 0x20, 0x0A, 0x0D, 0x09:
                if depth == 0 { return at > start ? at : nil }
            default: break
            }
            at += 1
        }
        return nil
    }

    private static func unescape(_ text: ArraySlice<UInt8>) -> Bytes? {
        text.withUnsafeBufferPointer { bytes in
            var result = Bytes()
            result.reserveCapacity(bytes.count)
            var at = 0
            while at < bytes.count {
                let start = at
                while at < bytes.count, bytes[at] != 0x5C { at += 1 }
                result.append(contentsOf: UnsafeBufferPointer(rebasing: bytes[start..<at]))
                guard at < bytes.count else { break }
                guard at + 1 < bytes.count else { return nil }
                switch bytes[at + 1] {
                case 0x22, 0x5C, 0x2F: result.append(bytes[at + 1])
                case ascii("b"): result.append(0x08)
                case ascii("f"): result.append(0x0C)
                case ascii("n"): result.append(0x0A)
                case ascii("r"): result.append(0x0D)
                case ascii("t"): result.append(0x09)
                default:
                    guard let scalar = scalar(bytes, at: &at) else { return nil }
                    result.append(contentsOf: scalar.utf8)
                    continue
                }
                at += 2
            }
            return result
        }
    }

    /// Reads `\uXXXX`, or two of them that form a surrogate pair.
    private static func scalar(
        _ bytes: UnsafeBufferPointer<UInt8>, at: inout Int
    ) -> Unicode.Scalar? {
        func unit() -> UInt32? {
            guard at + 6 <= bytes.count, bytes[at] == 0x5C, bytes[at + 1] == ascii("u") else {
                return nil
            }
            let digits = bytes[at + 2..<at + 6].compactMap(PercentCoding.hexDigit)
            at += 6
            return digits.count == 4 ? digits.reduce(0) { $0 << 4 | UInt32($1) } : nil
        }
        guard let first = unit() else { return nil }
        guard (0xD800..<0xDC00).contains(first) else { return Unicode.Scalar(first) }
        guard let second = unit(), (0xDC00..<0xE000).contains(second) else { return nil }
        return Unicode.Scalar(0x10000 + (first - 0xD800) << 10 + (second - 0xDC00))
    }
}

package struct JSONObject: Sendable {
    package var members: [JSON.Member] = []

    /// The last of duplicate members counts.
    package subscript(name: StaticString) -> JSON? {
        let wanted = UnsafeBufferPointer(start: name.utf8Start, count: name.utf8CodeUnitCount)
        return members.last { $0.name.count == wanted.count && $0.name.elementsEqual(wanted) }?
            .value
    }

    /// A member that the cluster writes as text, or in base64 under the name `twin`.
    func bytes(_ name: StaticString, _ twin: StaticString) -> Bytes? {
        if let text = self[name] { return text.string }
        // Invalid base64 is reported by the caller, like a missing member.
        return self[twin]?.string.flatMap { try? Base64.decode($0) }
    }

    var version: UInt64? { self["version"]?.string.flatMap { UInt64(decimal: $0) } }

    mutating func add(_ name: StaticString, _ value: JSON) {
        members.append((Bytes("\(name)".utf8)[...], value))
    }

    var json: JSON {
        var text = [ascii("{")]
        for member in members {
            if text.count > 1 { text.append(ascii(",")) }
            text += JSON(string: Bytes(member.name)).text
            text.append(ascii(":"))
            text += member.value.text
        }
        return JSON(text + [ascii("}")])
    }
}

extension JSON {
    init(string: Bytes) {
        var writer = JSONWriter(reservingCapacity: string.count + 2)
        writer.string(string)
        self.init(writer.bytes)
    }

    init(string: String) { self.init(string: Bytes(string.utf8)) }

    /// A number, `true` or `false`.
    init(literal: some CustomStringConvertible) { self.init(Bytes(literal.description.utf8)) }

    init(array: [JSON]) {
        self.init([ascii("[")] + array.map(\.text).joined(separator: [ascii(",")]) + [ascii("]")])
    }

    init(strings: [Bytes]) { self.init(array: strings.map { JSON(string: $0) }) }

    var strings: [Bytes]? {
        guard let array else { return nil }
        let strings = array.compactMap(\.string)
        return strings.count == array.count ? strings : nil
    }
}
