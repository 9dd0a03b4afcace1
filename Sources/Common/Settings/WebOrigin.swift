/// The origin of a web page, as a browser writes it into the Origin field: scheme, host, and the
/// port unless it is the scheme's own.
///
/// Any scheme is accepted, because packaged applications and browser extensions have their own.

struct WebOrigin: Hashable, Sendable {
    let text: String

    /// Nil for a text that no browser sends: with a path or a wildcard, or without a scheme.
    init?(_ stated: String) {
        let lower = stated.lowercased()
        guard let colon = lower.firstRange(of: "://") else { return nil }
        let scheme = lower[..<colon.lowerBound]
        let authority = lower[colon.upperBound...]
        let isScheme = scheme.utf8.allSatisfy { Self.isNameByte($0) || $0 == UInt8(ascii: "+") }
        let isAuthority = authority.utf8.allSatisfy { byte in
            Self.isNameByte(byte) || "_:[]".utf8.contains(byte)
        }
        guard !scheme.isEmpty, !authority.isEmpty, isScheme, isAuthority else { return nil }
        let port = ["http": ":80", "https": ":443"][scheme]
        let hasOwnPort = port.map(authority.hasSuffix) ?? false
        text = "\(scheme)://" + (hasOwnPort ? authority.dropLast(port?.count ?? 0) : authority)
    }

    /// A correct origin similar to the wrong text.
    static func example(for text: String) -> String {
        let host = (text.firstRange(of: "://").map { text[$0.upperBound...] } ?? text[...])
            .prefix { $0 != "/" }
        let scheme = text.lowercased().hasPrefix("http://") ? "http" : "https"
        return WebOrigin("\(scheme)://\(host)")?.text ?? "https://app.example"
    }

    private static func isNameByte(_ byte: UInt8) -> Bool {
        (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte)
            || (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte)
            || byte == UInt8(ascii: "-") || byte == UInt8(ascii: ".")
    }
}
