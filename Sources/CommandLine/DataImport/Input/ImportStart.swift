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

    /// Whether it is bracketed, and does not begin with a name such as `[id]`.
    var isJSON: Bool {
        isBracketed && !firstText.contains(/^\u{FEFF}?\s*\[[A-Za-z_]/)
    }

    var firstText: String { String(decoding: start.prefix(1 << 10), as: UTF8.self) }

    var hasLaterJSON: Bool {
        firstText.contains(/\R\[?\s*\{\s*"[^"]+"\s*:/)
    }

    /// Whether the first line that is not a comment is `NAME=value`.
    var isAssignments: Bool {
        let lines = start.split { $0 == 0x0A || $0 == 0x0D }.lazy.map {
            String(decoding: $0, as: UTF8.self)
        }
        let first = lines.first { !$0.contains(/^\u{FEFF}?\s*(#|$)/) }
        return first?.contains(/^\u{FEFF}?(?!(?i:sep)=)(export +)?[A-Za-z_][A-Za-z0-9_.]*=/)
            ?? false
    }
}
