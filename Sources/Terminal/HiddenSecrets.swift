/// Removes secrets from messages and log lines, which repeat what a user has typed.
///
/// Every way to standard error passes through here, so no single message has to remember it.
private import Base

extension String {
    /// The text without the secrets of tokens, and without the user and password of URLs.
    package var hidingSecrets: String {
        var (rest, shown) = (Bytes(utf8)[...], Bytes())
        while let byte = rest.first {
            if let (kept, hidden) = Self.token(at: rest) ?? Self.credentials(at: rest) {
                shown += rest.prefix(kept) + "***".utf8
                rest = rest.dropFirst(kept + hidden)
            } else {
                shown.append(byte)
                rest = rest.dropFirst()
            }
        }
        return String(decoding: shown, as: UTF8.self)
    }

    /// A secret has 64 digits. A part of one is hidden too.
    private static let secretDigitsMin = 16

    private static func token(at text: ArraySlice<UInt8>) -> (kept: Int, hidden: Int)? {
        guard text.starts(with: "mlt_".utf8) || text.starts(with: "mlp_".utf8) else { return nil }
        let digits = text.dropFirst(4).prefix { "0123456789abcdef".utf8.contains($0) }.count
        return digits >= secretDigitsMin ? (4, digits) : nil
    }

    /// A password may contain a slash or `@`. A quote ends the URL, so that JSON stays valid.
    private static func credentials(at text: ArraySlice<UInt8>) -> (kept: Int, hidden: Int)? {
        guard text.starts(with: "://".utf8) else { return nil }
        let url = text.dropFirst(3).prefix { $0 > 0x20 && $0 != UInt8(ascii: "\"") }
        return url.lastIndex(of: UInt8(ascii: "@")).map { (3, $0 - url.startIndex) }
    }
}
