/// A JSON value as its text, read one level at a time.
///
/// Numbers keep their digits, and members that are not asked for are copied without being decoded.
/// Nothing recurses, so no depth of nesting overflows the stack. Nested values are only checked
/// when they are read. Every accessor returns nil if the text is not what it asks for.
package import Base
internal import JSONBytes

package struct JSON: Sendable {
    package typealias Member = (name: ArraySlice<UInt8>, value: JSON)

    /// The most digits of an exponent. PostgreSQL's `numeric` ends at 10^131072.
    private static let exponentDigits = 6

    package let text: ArraySlice<UInt8>

    package init(_ text: Bytes) { self.text = text[...] }

    private init(slice: ArraySlice<UInt8>) { text = slice }

    package var isNull: Bool { text.elementsEqual("null".utf8) }

    package var bool: Bool? {
        text.elementsEqual("true".utf8) ? true : text.elementsEqual("false".utf8) ? false : nil
    }

    package var string: Bytes? { text.withUnsafeBytes(JSONScanner.content) }
    var integer: Int64? { text.withUnsafeBytes(ExactNumber.integer) }

    var canonicalNumber: Bytes? {
        let exponent = text.drop { $0 | 0x20 != ascii("e") }
        guard exponent.count(where: isDigit) <= Self.exponentDigits else { return nil }
        return text.withUnsafeBytes(ExactNumber.canonical)
    }

    // Hot path: three times for each row of a scan.
    package var object: JSONMembers? {
        guard let parts = parts(asObject: true) else { return nil }
        var members: [Member] = []
        members.reserveCapacity(parts.count / 2)
        for index in stride(from: 0, to: parts.count, by: 2) {
            var name = part(parts[index]).text.dropFirst().dropLast()
            if name.contains(ascii("\\")) {
                guard let unescaped = part(parts[index]).string else { return nil }
                name = unescaped[...]
            }
            members.append((name, part(parts[index + 1])))
        }
        return JSONMembers(members: members)
    }

    package var array: [JSON]? { parts(asObject: false)?.map(part) }

    private func parts(asObject: Bool) -> [Range<Int>]? {
        text.withUnsafeBytes { JSONScanner.parts(of: $0, asObject: asObject) }
    }

    private func part(_ range: Range<Int>) -> JSON {
        JSON(slice: text.dropFirst(range.lowerBound).prefix(range.count))
    }
}

package struct JSONMembers: Sendable {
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
        // Hot path: once for each written row. A member takes two quotes, a colon and a comma.
        var text = Bytes(
            capacity: members.reduce(2) { $0 + $1.name.count + $1.value.text.count + 4 })
        text.append(ascii("{"))
        for (name, value) in members {
            if text.count > 1 { text.append(ascii(",")) }
            if name.withUnsafeBytes({ TextScan.plainPrefix($0) }) == name.count {
                text.append(ascii("\""))
                text += name
                text.append(ascii("\""))
            } else {
                text += JSON(string: Bytes(name)).text
            }
            text.append(ascii(":"))
            text += value.text
        }
        text.append(ascii("}"))
        return JSON(text)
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
