/// A URL from which a node may fetch keys: HTTPS, or plain HTTP on loopback.
///
/// The check of a token and the fetch use this one parser, so they cannot disagree on the host.

package struct KeyAddress: Hashable, Sendable {
    package let isSecure: Bool
    /// In lower case, and without the brackets of an IPv6 address.
    package let host: String
    package let port: Int
    /// The value of the field `Host`.
    package let authority: String
    /// The path and the query.
    package let target: String

    /// Returns nil also for a user name, a fragment, and bytes other than visible ASCII.
    package init?(_ url: String) {
        isSecure = url.hasPrefix("https://")
        guard isSecure || url.hasPrefix("http://"),
            url.utf8.allSatisfy({ 0x21...0x7E ~= $0 && $0 != UInt8(ascii: "#") })
        else { return nil }
        let rest = url.dropFirst((isSecure ? "https://" : "http://").count)
        authority = rest.prefix { $0 != "/" && $0 != "?" }.lowercased()
        let path = rest.dropFirst(authority.count)
        target = path.first == "/" ? String(path) : "/\(path)"
        guard let (host, suffix) = Self.split(authority) else { return nil }
        self.host = String(host)
        if suffix.isEmpty {
            port = isSecure ? 443 : 80
        } else {
            let digits = suffix.dropFirst()
            guard suffix.first == ":", digits.allSatisfy(\.isNumber), let number = UInt16(digits),
                number > 0
            else { return nil }
            port = Int(number)
        }
        guard isSecure || isLoopback else { return nil }
    }

    /// Only the usual spellings count, because a resolver may take any other for a name.
    package var isLoopback: Bool {
        let parts = host.split(separator: ".", omittingEmptySubsequences: false)
        let isNumeric = parts.allSatisfy { part in UInt8(part).map { "\($0)" } == String(part) }
        return host == "localhost" || host == "::1"
            || isNumeric && parts.count == 4 && parts[0] == "127"
    }

    private static func split(_ authority: String) -> (host: Substring, suffix: Substring)? {
        guard authority.first == "[" else {
            let host = authority.prefix { $0.isLetter || $0.isNumber || "-._".contains($0) }
            return host.isEmpty ? nil : (host, authority[host.endIndex...])
        }
        let host = authority.dropFirst().prefix { $0.isHexDigit || ":.".contains($0) }
        let rest = authority[host.endIndex...]
        return host.contains(":") && rest.first == "]" ? (host, rest.dropFirst()) : nil
    }
}
