/// The configuration file: `key = value` lines in TOML 1.0, each key at the top level.
///
/// Martlet has its own parser because the error for an unknown key must name its line.
/// swift-configuration cannot list unknown keys, and TOMLKit does not keep positions. Every
/// accepted file has the same meaning in any TOML parser. Sections, dates, floating point and
/// values over several lines are refused, because no setting needs them.

package struct SettingsFile: Hashable, Sendable {
    package enum Value: Hashable, Sendable {
        case text(String)
        case integer(Int)
        case boolean(Bool)
        case list([String])
    }

    package struct Entry: Hashable, Sendable {
        package var key: String
        package var value: Value
        /// From 1.
        package var line: Int
    }

    package var path: String
    package var entries: [Entry]

    package init(path: String, text: String) throws(SettingsError) {
        self.path = path
        entries = []
        // Some editors write a byte order mark, which TOML does not allow. It is skipped.
        let text = text.hasPrefix("\u{FEFF}") ? text.dropFirst() : text[...]
        // `\r\n` is one Character, so this splits files with either line ending.
        let lines = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        for (index, line) in lines.enumerated() {
            var reader = LineReader(line, path: path, number: index + 1)
            guard let (key, value) = try reader.entry() else { continue }
            if let first = entries.first(where: { $0.key == key }) {
                throw .syntax(
                    path: path, line: index + 1,
                    "\(key) is set a second time (first in line \(first.line))")
            }
            entries.append(Entry(key: key, value: value, line: index + 1))
        }
    }
}

/// Parses one line from left to right. Every error names what was expected.
private struct LineReader {
    private var rest: Substring
    private let path: String
    private let number: Int

    init(_ line: Substring, path: String, number: Int) {
        rest = line
        self.path = path
        self.number = number
    }

    /// Nil for a line that is blank or a comment.
    mutating func entry() throws(SettingsError) -> (String, SettingsFile.Value)? {
        skipBlanks()
        if rest.isEmpty || rest.first == "#" { return nil }
        if rest.first == "[" {
            throw fault("sections are not supported: write every key at the top level")
        }
        let key = rest.prefix { $0.isASCII && ($0.isLetter || $0.isNumber || "_-".contains($0)) }
        guard !key.isEmpty else { throw fault("a key was expected") }
        rest = rest[key.endIndex...]
        skipBlanks()
        guard take("=") else { throw fault("`=` was expected after \(key)") }
        skipBlanks()
        let value = try value(of: String(key))
        skipBlanks()
        guard rest.isEmpty || rest.first == "#" else {
            throw fault("nothing but a comment may follow the value of \(key)")
        }
        return (String(key), value)
    }

    private mutating func value(of key: String) throws(SettingsError) -> SettingsFile.Value {
        switch rest.first {
        case "\"", "'": return .text(try text())
        case "[": return .list(try list())
        default:
            let word = rest.prefix { !" \t#,]".contains($0) }
            rest = rest[word.endIndex...]
            switch word {
            case "true": return .boolean(true)
            case "false": return .boolean(false)
            case "": throw fault("\(key) has no value")
            default:
                guard let integer = LineReader.integer(word) else {
                    // A URL with a user may contain a password.
                    let shown = word.contains("@") ? "…" : word
                    throw fault("a text needs quotation marks: \(key) = \"\(shown)\"")
                }
                return .integer(integer)
            }
        }
    }

    /// A decimal number as in TOML, with optional `_` between digits and without leading zeros.
    private static func integer(_ word: Substring) -> Int? {
        let digits = word.drop { $0 == "+" || $0 == "-" }
        guard word.count - digits.count <= 1, digits.first != "_", digits.last != "_",
            !digits.contains("__"), digits == "0" || digits.first != "0"
        else { return nil }
        return Int(word.replacing("_", with: ""))
    }

    private mutating func list() throws(SettingsError) -> [String] {
        invariantTake("[")
        var items: [String] = []
        while true {
            skipBlanks()
            if take("]") { return items }
            guard rest.first == "\"" || rest.first == "'" else {
                throw fault("a list needs texts in quotation marks, and `]` on the same line")
            }
            items.append(try text())
            skipBlanks()
            if take(",") { continue }
            guard take("]") else { throw fault("`,` or `]` was expected in the list") }
            return items
        }
    }

    private mutating func text() throws(SettingsError) -> String {
        if rest.hasPrefix("\"\"\"") || rest.hasPrefix("'''") {
            throw fault("a text over several lines is not supported")
        }
        guard let quote = rest.popFirst() else { throw fault("a text was expected") }
        var text = ""
        while let character = rest.popFirst() {
            if character == quote { return text }
            if character == "\\", quote == "\"" {
                text.unicodeScalars.append(try escaped())
            } else {
                let isControl = character.unicodeScalars.contains {
                    ($0.value < 0x20 && $0 != "\t") || $0.value == 0x7F
                }
                if isControl { throw fault("a control character in a text") }
                text.append(character)
            }
        }
        throw fault("the text has no closing quotation mark")
    }

    private mutating func escaped() throws(SettingsError) -> Unicode.Scalar {
        switch rest.popFirst() {
        case "b": return "\u{8}"
        case "t": return "\t"
        case "n": return "\n"
        case "f": return "\u{C}"
        case "r": return "\r"
        case "\"": return "\""
        case "\\": return "\\"
        case "u": return try scalar(digits: 4)
        case "U": return try scalar(digits: 8)
        default: throw fault("an unknown escape; a backslash itself is written `\\\\`")
        }
    }

    private mutating func scalar(digits count: Int) throws(SettingsError) -> Unicode.Scalar {
        let digits = rest.prefix(count)
        guard digits.count == count, digits.allSatisfy({ $0.isASCII && $0.isHexDigit }),
            let number = UInt32(digits, radix: 16), let scalar = Unicode.Scalar(number)
        else { throw fault("\(count) hexadecimal digits of a Unicode scalar were expected") }
        rest = rest.dropFirst(count)
        return scalar
    }

    private mutating func skipBlanks() { rest = rest.drop { $0 == " " || $0 == "\t" } }

    private mutating func take(_ character: Character) -> Bool {
        guard rest.first == character else { return false }
        rest = rest.dropFirst()
        return true
    }

    private mutating func invariantTake(_ character: Character) {
        precondition(take(character), "the caller saw \(character)")
    }

    private func fault(_ what: String) -> SettingsError {
        .syntax(path: path, line: number, what)
    }
}
