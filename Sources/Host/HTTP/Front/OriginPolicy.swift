/// Refuses requests from foreign web pages. Every request of every protocol is checked here once.
///
/// With DNS rebinding, a browser sends a foreign page's requests to this node under the page's host
/// name. Therefore only known host names are allowed. All IP literals are allowed, because a
/// rebound page always has a host name. With TLS every name is allowed unless the certificate has a
/// wildcard: the browser looks for the page's own name and does not find it in the certificate.
/// Cross-site requests (CSRF) are recognised by `Origin` or `Sec-Fetch-Site`, which programs do not
/// send. `--allow-origin` allows the pages of single origins; `CrossOrigin` defines which requests
/// these may send.
internal import API
internal import Base

struct OriginPolicy {
    private let names: Set<Bytes>
    /// The last accepted authority. Nearly all requests have the same one, so it is checked once.
    private var approved: Bytes?
    /// The last authority that was accepted only because of the certificate.
    private var vouchedFor: Bytes?
    private let allowsEveryName: Bool
    private let origins: [Bytes]

    init(allowedHosts: [String], allowedOrigins: [String] = []) {
        origins = allowedOrigins.map { Bytes($0.utf8) }
        names = Set(allowedHosts.map { Bytes($0.utf8).map(lowered) } + [Bytes("localhost".utf8)])
        allowsEveryName = allowedHosts.contains("*")
    }

    /// Returns nil if the request is allowed. `authority` is nil for an HTTP/1.0 request without a
    /// Host field.
    mutating func refusal(
        _ method: Method, _ target: Bytes, authority: Bytes?, isNameProven: Bool, origin: Bytes?,
        secFetchSite: Bytes?
    ) -> Problem? {
        if let authority, authority != approved, !isNameProven || authority != vouchedFor {
            guard let host = Self.host(of: authority) else {
                return Problem(
                    .malformedRequest,
                    "The authority (Host) is not a host name or an IP literal, with a port or not."
                )
            }
            if allows(host) {
                approved = authority
            } else if isNameProven {
                vouchedFor = authority
            } else {
                return Self.forbidden(host)
            }
        }
        if let origin, !Self.isSame(origin, authority) {
            if allowed(origin) != nil {
                return CrossOrigin.isOpen(method, target) ? nil : CrossOrigin.forbidden
            }
            return Problem(
                .originForbidden,
                "A web page of another origin may not use this node (Origin field). To allow it, "
                    + "start the node with --allow-origin and the page's scheme and host.")
        }
        if let secFetchSite, equalIgnoringCase(secFetchSite, "cross-site".utf8) {
            return Problem(
                .originForbidden,
                "A web page of another site may not use this node (Sec-Fetch-Site field).")
        }
        return nil
    }

    /// Returns the allowed origin that equals `origin`, or nil.
    func allowed(_ origin: Bytes?) -> Bytes? {
        guard !origins.isEmpty, let origin else { return nil }
        return origins.first { equalIgnoringCase($0, origin) }
    }

    /// Maximum size of a host name (RFC 1035 §2.3.4). Longer ones are shortened in the response.
    private static let hostBytesMax = 253

    /// `host` has passed `host(of:)`, so the response and the log can safely contain it.
    private static func forbidden(_ host: Bytes) -> Problem {
        let name = String(decoding: host.prefix(hostBytesMax), as: UTF8.self)
        return Problem(
            .hostForbidden,
            "This node does not answer to the name \(name) in the Host field. Use its address or "
                + "localhost, or start it with --allow-host \(name).")
    }

    private func allows(_ host: Bytes) -> Bool {
        if allowsEveryName || Self.isAddress(host) || names.contains(host) { return true }
        return host.count > 10 && host.suffix(10).elementsEqual(".localhost".utf8)
    }

    /// The host of `host[:port]` in lower case without a final dot; nil if the authority is
    /// malformed.
    static func host(of authority: Bytes) -> Bytes? {
        var host = authority[...]
        if authority.first == UInt8(ascii: "[") {
            guard let end = authority.firstIndex(of: UInt8(ascii: "]")) else { return nil }
            host = authority[...end]
        } else if let colon = authority.firstIndex(of: UInt8(ascii: ":")) {
            host = authority[..<colon]
        }
        let port = authority[host.endIndex...]
        guard port.isEmpty || port.first == UInt8(ascii: ":"), port.count <= 6,
            port.dropFirst().allSatisfy(isDigit)
        else { return nil }
        if host.last == UInt8(ascii: "."), host.count > 1 { host = host.dropLast() }
        guard !host.isEmpty else { return nil }
        if host.first == UInt8(ascii: "[") {
            let inside = host.dropFirst().dropLast()
            return inside.isEmpty || !inside.allSatisfy(isAddressByte) ? nil : host.map(lowered)
        }
        return host.allSatisfy(isNameByte) ? host.map(lowered) : nil
    }

    /// Whether the origin is `http://` or `https://` with the host and port of the request. `null`
    /// never matches.
    static func isSame(_ origin: Bytes, _ authority: Bytes?) -> Bool {
        guard let authority else { return false }
        for scheme: StaticString in ["http://", "https://"] {
            let count = scheme.utf8CodeUnitCount
            let prefix = UnsafeBufferPointer(start: scheme.utf8Start, count: count)
            if origin.count > count, equalIgnoringCase(origin.prefix(count), prefix),
                equalIgnoringCase(origin.dropFirst(count), authority)
            {
                return true
            }
        }
        return false
    }

    private static func isAddress(_ host: Bytes) -> Bool {
        if host.first == UInt8(ascii: "[") { return true }
        let parts = host.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
        return parts.count == 4
            && parts.allSatisfy { part in
                (1...3).contains(part.count) && part.allSatisfy(isDigit)
                    && part.reduce(0) { $0 * 10 + Int($1 - UInt8(ascii: "0")) } <= 255
            }
    }

    private static func isDigit(_ byte: UInt8) -> Bool {
        byte >= UInt8(ascii: "0") && byte <= UInt8(ascii: "9")
    }

    private static func isAddressByte(_ byte: UInt8) -> Bool {
        let lower = lowered(byte)
        return isDigit(byte) || (lower >= UInt8(ascii: "a") && lower <= UInt8(ascii: "f"))
            || byte == UInt8(ascii: ":") || byte == UInt8(ascii: ".")
    }

    /// Whether a byte of a registered name (RFC 3986 §3.2.2) can occur in a host name.
    /// Percent-encoding is not allowed.
    private static func isNameByte(_ byte: UInt8) -> Bool {
        let lower = lowered(byte)
        return isDigit(byte) || (lower >= UInt8(ascii: "a") && lower <= UInt8(ascii: "z"))
            || byte == UInt8(ascii: "-") || byte == UInt8(ascii: ".") || byte == UInt8(ascii: "_")
    }
}
