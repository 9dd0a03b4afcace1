/// Turns the pieces of an input into valid UTF-8: as they are, or from a named encoding by `iconv`.
///
/// It never guesses an encoding, because most bytes are valid in many of them.
package import Base
internal import Glibc

package final class TextDecoder {
    /// The input has invalid bytes in this line, or ends within a character.
    package struct Invalid: Error, Hashable {
        package let line: Int
    }

    private let converter: iconv_t?
    /// The start of a character that continues in the next piece.
    private var rest = Bytes()
    private var line = 1
    private var previous: UInt8 = 0

    /// The length of the longest character in UTF-8.
    private static let characterBytesMax = 4
    private static let outputBytes = 64 << 10

    /// Returns nil for a name that `iconv` does not know.
    /// - Parameter encoding: nil for UTF-8.
    package init?(encoding: String?) {
        // An empty name means the locale, and a suffix such as //IGNORE drops invalid bytes.
        guard encoding?.isEmpty != true, encoding?.contains("/") != true else { return nil }
        let opened = encoding.flatMap { iconv_open("UTF-8", $0) }
        guard Int(bitPattern: opened) != -1 else { return nil }
        converter = opened
    }

    deinit {
        if let converter { iconv_close(converter) }
    }

    /// Returns the complete characters so far.
    /// - Parameter piece: nil at the end of the input.
    package func text(_ piece: Bytes?) throws(Invalid) -> Bytes {
        var text = rest + (piece ?? [])
        var isValid = true
        if let converter {
            (text, isValid) = convert(text, with: converter, isAtEnd: piece == nil)
        } else {
            let start = text.suffix(Self.characterBytesMax).lastIndex { $0 >= 0xC0 }
            rest = piece == nil ? [] : Bytes(text[(start ?? text.count)...])
            text.removeLast(rest.count)
        }
        if !TextScan.isUTF8(text) {
            let lines = text.split { $0 == 0x0A || $0 == 0x0D }
            let invalid = lines.first { !TextScan.isUTF8(Bytes($0)) }
            (text, isValid) = (Bytes(text[..<(invalid?.startIndex ?? 0)]), false)
        }
        countLines(in: text)
        guard isValid else { throw Invalid(line: line) }
        return text
    }

    /// Converts up to the first invalid byte.
    private func convert(
        _ bytes: Bytes, with converter: iconv_t, isAtEnd: Bool
    ) -> (text: Bytes, isValid: Bool) {
        var input = bytes.map { CChar(truncatingIfNeeded: $0) }
        var output = [CChar](repeating: 0, count: Self.outputBytes)
        var (text, unread, error) = (Bytes(), input.count, E2BIG)
        while error == E2BIG {
            var room = output.count
            error = input.withUnsafeMutableBufferPointer { input in
                output.withUnsafeMutableBufferPointer { output in
                    // Without input, iconv returns a letter that has waited for its accents.
                    var source =
                        unread == 0 ? nil : input.baseAddress?.advanced(by: input.count - unread)
                    var target = output.baseAddress
                    guard unread > 0 || isAtEnd else { return 0 }
                    return iconv(converter, &source, &unread, &target, &room) < 0 ? errno : 0
                }
            }
            output.withUnsafeBytes { text += $0.dropLast(room) }
        }
        rest = Bytes(bytes.suffix(unread))
        return (text, error == 0 || (error == EINVAL && !isAtEnd))
    }

    /// A line ends with LF, CRLF or CR.
    private func countLines(in text: Bytes) {
        guard let first = text.first, let last = text.last else { return }
        func ends(_ byte: UInt8, after before: UInt8) -> Int {
            (byte == 0x0D ? 1 : 0) | ((byte == 0x0A ? 1 : 0) & (before == 0x0D ? 0 : 1))
        }
        // Without branches, the compiler vectorises this loop.
        line += text.withUnsafeBufferPointer { text in
            (1..<text.count).reduce(ends(first, after: previous)) {
                $0 &+ ends(text[$1], after: text[$1 &- 1])
            }
        }
        previous = last
    }
}
