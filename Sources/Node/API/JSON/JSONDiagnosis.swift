/// Finds the position at which a document is not valid JSON (RFC 8259), and what was expected
/// there.
///
/// simdjson reports that a document is malformed, but not where. This simple parser searches for
/// the position. It runs only for refused documents and only near their start, so a hostile
/// document of megabytes costs little more than its first parse. It checks the structure, but not
/// UTF-8, surrogates or the range of numbers, for which simdjson reports specific errors.
internal import Base

struct JSONDiagnosis {
    /// Number of bytes that are checked, far more than a user types.
    private static let countMax = 64 << 10

    private enum Expectation {
        case value, valueOrEnd, name, nameOrEnd, colon, commaOrEnd, nothing
    }

    private let text: ArraySlice<UInt8>
    private let isWhole: Bool
    private var index: Int
    /// The open brackets.
    private var open: Bytes = []
    private var expectation = Expectation.value

    private init(_ document: Bytes, skipping skipped: Int) {
        text = document.prefix(Self.countMax).dropFirst(skipped)
        isWhole = document.count <= Self.countMax
        index = text.startIndex
    }

    /// Returns nil if there is no error in the checked part.
    /// - Parameter skipped: the number of bytes before the JSON text.
    static func find(in document: Bytes, skipping skipped: Int) -> DecodeError? {
        var diagnosis = JSONDiagnosis(document, skipping: skipped)
        do throws(DecodeError) {
            while try diagnosis.step() {}
            return nil
        } catch {
            return error.offset < diagnosis.text.endIndex || diagnosis.isWhole ? error : nil
        }
    }

    /// Reads one token; returns false at a valid end.
    private mutating func step() throws(DecodeError) -> Bool {
        while index < text.endIndex, text[index].isJSONSpace { index += 1 }
        guard index < text.endIndex else {
            if expectation == .nothing { return false }
            throw wrong
        }
        let byte = text[index]
        switch (expectation, byte) {
        case (.nameOrEnd, UInt8(ascii: "}")), (.valueOrEnd, UInt8(ascii: "]")):
            close()
        case (.commaOrEnd, UInt8(ascii: "}")) where open.last == UInt8(ascii: "{"),
            (.commaOrEnd, UInt8(ascii: "]")) where open.last == UInt8(ascii: "["):
            close()
        case (.commaOrEnd, UInt8(ascii: ",")):
            index += 1
            expectation = open.last == UInt8(ascii: "{") ? .name : .value
        case (.colon, UInt8(ascii: ":")):
            index += 1
            expectation = .value
        case (.name, UInt8(ascii: "\"")), (.nameOrEnd, UInt8(ascii: "\"")):
            try string()
            expectation = .colon
        case (.value, _), (.valueOrEnd, _): try value(byte)
        default: throw wrong
        }
        return true
    }

    private mutating func value(_ byte: UInt8) throws(DecodeError) {
        switch byte {
        case UInt8(ascii: "{"), UInt8(ascii: "["):
            open.append(byte)
            index += 1
            expectation = byte == UInt8(ascii: "{") ? .nameOrEnd : .valueOrEnd
            return
        case UInt8(ascii: "\""): try string()
        case UInt8(ascii: "t"): try word("true")
        case UInt8(ascii: "f"): try word("false")
        case UInt8(ascii: "n"): try word("null")
        case UInt8(ascii: "-"), UInt8(ascii: "0")...UInt8(ascii: "9"): try number()
        default: throw wrong
        }
        expectation = open.isEmpty ? .nothing : .commaOrEnd
    }

    private mutating func close() {
        open.removeLast()
        index += 1
        expectation = open.isEmpty ? .nothing : .commaOrEnd
    }

    private mutating func string() throws(DecodeError) {
        let start = index
        index += 1
        while index < text.endIndex {
            let byte = text[index]
            guard byte >= 0x20 else {
                throw DecodeError(expected: "an escape for a control character", offset: index)
            }
            index += 1
            if byte == UInt8(ascii: "\"") { return }
            if byte == UInt8(ascii: "\\") { try escape() }
        }
        guard isWhole else { return }
        throw DecodeError(expected: "an end to the string that begins", offset: start)
    }

    private mutating func escape() throws(DecodeError) {
        guard index < text.endIndex else { return }
        let byte = text[index]
        index += 1
        if byte == UInt8(ascii: "u") {
            let digits = text[index...].prefix(4)
            guard digits.count < 4 || digits.allSatisfy({ PercentCoding.hexDigit($0) != nil })
            else { throw DecodeError(expected: "four hexadecimal digits", offset: index) }
            index += digits.count
        } else if !"\"\\/bfnrt".utf8.contains(byte) {
            throw DecodeError(expected: "one of \"\\/bfnrtu after the backslash", offset: index - 1)
        }
    }

    private mutating func word(_ word: String) throws(DecodeError) {
        guard text[index...].starts(with: word.utf8) else {
            throw DecodeError(expected: word, offset: index)
        }
        index += word.utf8.count
    }

    private mutating func number() throws(DecodeError) {
        if text[index] == UInt8(ascii: "-") { index += 1 }
        let start = index
        try digits()
        guard text[start] != UInt8(ascii: "0") || index == start + 1 else {
            throw DecodeError(expected: "no zero before other digits", offset: start)
        }
        if index < text.endIndex, text[index] == UInt8(ascii: ".") {
            index += 1
            try digits()
        }
        if index < text.endIndex, text[index] | 0x20 == UInt8(ascii: "e") {
            index += 1
            if index < text.endIndex, "+-".utf8.contains(text[index]) { index += 1 }
            try digits()
        }
    }

    private mutating func digits() throws(DecodeError) {
        let start = index
        while index < text.endIndex, text[index] >= 0x30, text[index] <= 0x39 { index += 1 }
        guard index > start else { throw DecodeError(expected: "a digit", offset: index) }
    }

    private var wrong: DecodeError {
        let closing = open.last == UInt8(ascii: "{") ? "}" : "]"
        let expected =
            switch expectation {
            case .value: "a value"
            case .valueOrEnd: "a value or ]"
            case .name: "a name in double quotes"
            case .nameOrEnd: "a name in double quotes or }"
            case .colon: "a colon after the name"
            case .commaOrEnd: "a comma or \(closing)"
            case .nothing: "nothing after the document"
            }
        return DecodeError(expected: expected, offset: index)
    }
}
