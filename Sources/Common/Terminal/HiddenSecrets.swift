/// Removes secrets from messages and log lines, which repeat what a user has typed.
///
/// Every way to standard error passes through here, so no single message has to remember it. Event
/// loops write log lines, so the time is linear in the length of the text.
private import Base

extension String {
    /// The text without the secrets of tokens, and without the user and password of URLs.
    package var hidingSecrets: String {
        guard mayHaveSecrets else { return self }
        var (rest, shown) = (Bytes(utf8)[...], Bytes())
        shown.reserveCapacity(rest.count)
        while !rest.isEmpty {
            // A quote ends a word too, so that JSON stays valid.
            var word = rest.prefix { $0 > 0x20 && $0 != UInt8(ascii: "\"") }
            let separator = rest[word.endIndex...].prefix(1)
            rest = rest[separator.endIndex...]
            // A password may contain a slash or `@`.
            if let end = word.lastIndex(of: UInt8(ascii: "@")),
                let start = word[..<end].firstRange(of: "://".utf8)?.upperBound
            {
                word = word[..<start] + "***".utf8 + word[end...]
            }
            Self.append(word, to: &shown)
            shown += separator
        }
        return String(decoding: shown, as: UTF8.self)
    }

    /// A quick test that lets most log lines skip the search for secrets: a password needs `@`, a
    /// secret `ml`, and a JWT `yJ`.
    private var mayHaveSecrets: Bool {
        var previous: UInt8 = 0
        return utf8.contains { byte in
            defer { previous = byte }
            return byte == UInt8(ascii: "@")
                || previous == UInt8(ascii: "m") && byte == UInt8(ascii: "l")
                || previous == UInt8(ascii: "y") && byte == UInt8(ascii: "J")
        }
    }

    /// A secret has 64 digits. A part of one is hidden too.
    private static let secretDigitsMin = 16

    private static func isPartOfJWT(_ byte: UInt8) -> Bool {
        switch Unicode.Scalar(byte) {
        case "a"..."z", "A"..."Z", "0"..."9", "-", "_", ".": true
        default: false
        }
    }

    private static func append(_ word: ArraySlice<UInt8>, to shown: inout Bytes) {
        var rest = word
        while let byte = rest.popFirst() {
            shown.append(byte)
            // The claims of a JWT begin like this, and its signature follows them.
            if shown.suffix(4).elementsEqual(".eyJ".utf8) {
                shown += "***".utf8
                rest = rest.drop(while: isPartOfJWT)
            }
            guard byte == UInt8(ascii: "_"),
                ["mlt_", "mlp_"].contains(where: { shown.suffix(4).elementsEqual($0.utf8) })
            else { continue }
            let digits = rest.prefix { "0123456789abcdef".utf8.contains($0) }.count
            guard digits >= secretDigitsMin else { continue }
            shown += "***".utf8
            rest = rest.dropFirst(digits)
        }
    }
}
