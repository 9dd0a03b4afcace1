// Seeded random JSON, random damage to it, and a parser that follows RFC 8259 byte by byte.
package import Base

package struct Grammar {
    var rest: ArraySlice<UInt8>

    package static func isObject(_ text: Bytes) -> Bool {
        isValue(text) && text.first { $0 > 0x20 } == UInt8(ascii: "{")
    }

    package static func isValue(_ text: Bytes) -> Bool {
        var grammar = Grammar(rest: text[...])
        return grammar.value() && grammar.rest.isEmpty
            && String(validating: text, as: UTF8.self) != nil
    }

    mutating func take(_ choices: String) -> Bool {
        guard let first = rest.first, choices.utf8.contains(first) else { return false }
        rest.removeFirst()
        return true
    }

    @discardableResult
    mutating func skip(_ choices: String) -> Bool {
        let count = rest.count
        while take(choices) {}
        return rest.count < count
    }

    /// A value with the white space around it.
    mutating func value(isName: Bool = false) -> Bool {
        skip(" \t\r\n")
        defer { skip(" \t\r\n") }
        if take("\"") { return string() }
        guard !isName else { return false }
        if take("{") { return list("}") { $0.value(isName: true) && $0.take(":") && $0.value() } }
        if take("[") { return list("]") { $0.value() } }
        for word in ["true", "false", "null"] where rest.starts(with: word.utf8) {
            rest.removeFirst(word.count)
            return true
        }
        let digits = "0123456789"
        _ = take("-")
        guard take("0") || skip(digits), !take(".") || skip(digits) else { return false }
        guard take("eE") else { return true }
        _ = take("+-")
        return skip(digits)
    }

    mutating func list(_ end: String, _ item: (inout Grammar) -> Bool) -> Bool {
        skip(" \t\r\n")
        if take(end) { return true }
        repeat {
            guard item(&self) else { return false }
        } while take(",")
        return take(end)
    }

    mutating func string() -> Bool {
        while !take("\"") {
            guard let byte = rest.popFirst(), byte >= 0x20 else { return false }
            guard byte == UInt8(ascii: "\\"), !take("\"\\/bfnrt") else { continue }
            guard take("u") else { return false }
            for _ in 0..<4 where !take("0123456789abcdefABCDEF") { return false }
        }
        return true
    }
}

package struct RandomJSON {
    package var generator: SeededGenerator

    package init(generator: SeededGenerator) { self.generator = generator }

    static let pieces = [
        "a", "plain text of some length", "é", "€", "😀", #"\""#, #"\\"#, #"\n"#, #"\u00e9"#,
        #"\ud83d\ude00"#, #"\ud83d"#, "}", "2026-02-28", "T23:59:59.123", "Z", "+01:00", "AAA=",
        "NaN",
    ]
    static let damage =
        Bytes("{}[]\",:\\u0-+.eE tn\n".utf8) + [0, 0x1F, 0x7F, 0x80, 0xC3, 0xED, 0xFF]

    package mutating func below(_ count: Int) -> Int {
        Int.random(in: 0..<count, using: &generator)
    }
    package mutating func one(of choices: [String]) -> String { choices[below(choices.count)] }
    package mutating func space() -> String { one(of: ["", "", "", " ", "\t\r\n"]) }
    package mutating func digits() -> String {
        (0...below(22)).map { _ in "\(below(10))" }.joined()
    }

    package mutating func value(depth: Int) -> String {
        switch below(depth < 3 ? 7 : 5) {
        case 0: return one(of: ["true", "false", "null"])
        case 1, 2: return "\"" + (0..<below(4)).map { _ in one(of: Self.pieces) }.joined() + "\""
        case 3, 4:
            let whole = one(of: ["0", "7", "1" + digits()])
            let exponent = one(of: ["", "", "e2", "E-3", "e+" + digits()])
            return one(of: ["", "-"]) + whole + one(of: ["", "." + digits()]) + exponent
        case 5:
            let elements = (0..<below(3)).map { _ in value(depth: depth + 1) + space() }
            return "[" + space() + elements.joined(separator: ",") + "]"
        default: return object(depth: depth + 1)
        }
    }

    package mutating func object(depth: Int, with last: [String] = []) -> String {
        let members = (0..<below(4)).map { _ in
            let name = one(of: ["a", #"\u0061"#, "ab", "", "a longer name"])
            return "\"\(name)\"\(space()):\(space())\(value(depth: depth))\(space())"
        }
        return "{" + space() + (members + last).joined(separator: "," + space()) + "}"
    }

    package mutating func damaged(_ text: String) -> Bytes {
        var bytes = Bytes(text.utf8)
        for _ in 0..<below(3) where !bytes.isEmpty {
            let (place, byte) = (below(bytes.count), Self.damage[below(Self.damage.count)])
            switch below(4) {
            case 0: bytes.remove(at: place)
            case 1: bytes.insert(byte, at: place)
            case 2: bytes[place] = byte
            default: bytes.removeLast(min(bytes.count, below(4)))
            }
        }
        return bytes
    }
}
