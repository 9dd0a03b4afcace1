/// The server to which a client connects: scheme, host and port of a URL.
///
/// Foundation's `URL` is not used because it normalises paths. Keys are bytes, and `a/../b` has to
/// reach the server as written. User information and fragments are refused.
package import Base

package struct Origin: Hashable, Sendable, CustomStringConvertible {
    package enum Scheme: String, Hashable, Sendable {
        case http, https
    }

    package var scheme: Scheme
    /// The host without the brackets of an IPv6 literal.
    package var host: String
    package var port: Int
    /// The path below which a reverse proxy offers the server, without a slash at its end.
    package private(set) var basePath = ""

    /// Martlet's port, used if a URL contains none.
    package static let portDefault = 7171

    package init(scheme: Scheme, host: String, port: Int) {
        self.scheme = scheme
        self.host = host
        self.port = port
    }

    /// Reads `http://host:port/path?query`. The target is everything after the authority, or `/`.
    /// The default scheme is `http`.
    package static func parse(_ url: String, portDefault: Int = Origin.portDefault)
        throws(ClientError) -> (origin: Origin, target: Bytes)
    {
        func refused(_ reason: String) -> ClientError { .invalidURL(url: url, reason: reason) }
        var scheme = Scheme.http
        var rest = Substring(url)
        if let separator = rest.firstRange(of: "://") {
            let name = rest[..<separator.lowerBound].lowercased()
            guard let known = Scheme(rawValue: name) else {
                throw refused("the scheme is \(name), not http or https")
            }
            scheme = known
            rest = rest[separator.upperBound...]
        }
        // A password may contain any character, so no part before the `@` is repeated.
        if let end = rest.lastIndex(of: "@"), !Self.beginsWithAddress(rest[..<end]) {
            let shown = "\(scheme.rawValue)://***\(rest[end...])"
            throw .invalidURL(url: shown, reason: "it has user information")
        }
        let authorityEnd = rest.firstIndex { "/?#".contains($0) } ?? rest.endIndex
        let authority = rest[..<authorityEnd]
        let tail = rest[authorityEnd...]
        guard !tail.utf8.contains(UInt8(ascii: "#")) else { throw refused("it has a fragment") }
        guard tail.utf8.allSatisfy({ $0 > 0x20 && $0 != 0x7F }) else {
            throw refused("its path has white space or a control character; percent-encode it")
        }
        let (host, portText) = try split(authority, refused)
        guard !host.isEmpty else { throw refused("it has no host") }
        var port = portDefault
        if let portText {
            guard let number = Int(portText), (1...65535).contains(number) else {
                throw refused("the port is \"\(portText)\", not a number from 1 to 65535")
            }
            port = number
        }
        let target = tail.first == "/" ? Bytes(tail.utf8) : [UInt8(ascii: "/")] + Bytes(tail.utf8)
        return (Origin(scheme: scheme, host: String(host), port: port), target)
    }

    /// Reads a URL whose path precedes the target of every request. A path means a proxy, so the
    /// default port is then that of the scheme.
    package static func parse(base url: String) throws(ClientError) -> Origin {
        var (origin, path) = try parse(url)
        guard !path.contains(UInt8(ascii: "?")) else {
            throw .invalidURL(url: url, reason: "it has a query")
        }
        while path.last == UInt8(ascii: "/") { path.removeLast() }
        guard !path.isEmpty else { return origin }
        origin = try parse(url, portDefault: origin.scheme == .https ? 443 : 80).origin
        origin.basePath = String(decoding: path, as: UTF8.self)
        // Below the URL of a key, every put would succeed and write another key than it names.
        guard !["/v1/kv/", "/v1/raw/"].contains(where: { (origin.basePath + "/").contains($0) })
        else { throw .invalidURL(url: url, reason: "it names keys; leave out /v1 and the rest") }
        return origin
    }

    /// Whether a host and its port end within this text, so that the rest belongs to a path.
    private static func beginsWithAddress(_ text: Substring) -> Bool {
        guard let end = text.firstIndex(where: "/?".contains), !text[..<end].contains("@") else {
            return false
        }
        let afterHost = text[..<end].split(separator: "]", omittingEmptySubsequences: false).last
        return afterHost?.drop { $0 != ":" }.dropFirst().allSatisfy(\.isNumber) ?? true
    }

    private static func split(
        _ authority: Substring, _ refused: (String) -> ClientError
    ) throws(ClientError) -> (host: Substring, port: Substring?) {
        if authority.first == "[" {
            guard let close = authority.firstIndex(of: "]") else {
                throw refused("the bracket around its IPv6 address is not closed")
            }
            let host = authority[authority.index(after: authority.startIndex)..<close]
            let after = authority[authority.index(after: close)...]
            if after.isEmpty { return (host, nil) }
            guard after.first == ":" else { throw refused("\"\(after)\" follows its address") }
            return (host, after.dropFirst())
        }
        guard let colon = authority.firstIndex(of: ":") else { return (authority, nil) }
        let port = authority[authority.index(after: colon)...]
        guard !port.contains(":") else {
            throw refused("an IPv6 address needs brackets, as in http://[::1]:7171")
        }
        return (authority[..<colon], port)
    }

    /// `host:port` for a Host field or an error message.
    package var authority: String {
        host.utf8.contains(UInt8(ascii: ":")) ? "[\(host)]:\(port)" : "\(host):\(port)"
    }

    package var description: String { "\(scheme.rawValue)://\(authority)\(basePath)" }
}
