/// Recognizes the kind of an input by its first bytes, because a pipe has no file name.
internal import Base

struct ImportStart {
    private let start: Bytes

    /// White space and the bytes of a byte-order mark.
    private static let blanks: Set<UInt8> = [0x20, 0x09, 0x0A, 0x0D, 0xEF, 0xBB, 0xBF]

    init(_ start: Bytes) { self.start = start }

    private var first: UInt8? { start.first { !Self.blanks.contains($0) } }

    var isBlank: Bool { first == nil }
    var isArray: Bool { first == UInt8(ascii: "[") }
    /// Whether it begins as JSON does.
    var isBracketed: Bool { isArray || first == UInt8(ascii: "{") }

    var hasLaterJSON: Bool {
        String(decoding: start.prefix(1 << 10), as: UTF8.self).contains(/\R\[?\s*\{\s*"[^"]+"\s*:/)
    }

    /// Whether the first line that is not a comment is `NAME=value`.
    var isAssignments: Bool {
        let lines = String(decoding: start, as: UTF8.self).split(whereSeparator: \.isNewline)
        let first = lines.first { !$0.contains(/^\u{FEFF}?\s*(#|$)/) }
        return first?.contains(/^\u{FEFF}?(?!(?i:sep)=)(export +)?[A-Za-z_][A-Za-z0-9_.]*=/)
            ?? false
    }
}

extension ImportInput.Source {
    /// Recognizes text inside of an archive or an HTTP response.
    func wrapping(of start: Bytes) -> (fact: String, advice: String)? {
        // The header of a tar archive has this at its end.
        if start.dropFirst(257).starts(with: "ustar".utf8), start.prefix(257).contains(0) {
            return ("the input is a tar archive", command(after: "tar -xOf"))
        }
        guard start.starts(with: "HTTP/".utf8) else { return nil }
        return (
            "the input begins with the header of an HTTP response",
            command(after: "sed '1,/^\\r*$/d'", because: "or curl without -i")
        )
    }
}
