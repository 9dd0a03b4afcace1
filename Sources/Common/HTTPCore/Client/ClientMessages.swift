/// Requests and responses of the client.
///
/// Field values are strings here, unlike in the server's `Request`, because a client writes its own
/// fields. Trailers and interim (1xx) responses are dropped.
package import Base

package struct ClientHeader: Hashable, Sendable {
    package var name: String
    package var value: String

    package init(_ name: String, _ value: String) {
        self.name = name
        self.value = value
    }
}

package struct ClientRequest: Sendable {
    package var method: String
    /// Path and query, percent-encoded, starting with `/`.
    package var target: Bytes
    /// Fields besides host, content-length and user-agent, which the connection adds.
    package var headers: [ClientHeader]
    /// nil sends neither a body nor a content-length.
    package var body: Bytes?
    /// Maximum time from the call to the last byte of the response; nil uses the client's option.
    package var timeout: Duration?
    /// Maximum time within `timeout` in which no byte is sent or received; nil for no such limit.
    /// It tells a server that hangs from a slow link. Only `HTTPClient.send` applies it.
    package var silence: Duration?

    package init(
        _ method: String, _ target: Bytes, headers: [ClientHeader] = [], body: Bytes? = nil,
        timeout: Duration? = nil
    ) {
        self.method = method
        self.target = target
        self.headers = headers
        self.body = body
        self.timeout = timeout
    }

    package init(
        _ method: String, _ target: String, headers: [ClientHeader] = [], body: Bytes? = nil,
        timeout: Duration? = nil
    ) {
        self.init(method, Bytes(target.utf8), headers: headers, body: body, timeout: timeout)
    }

    /// Whether the request changes nothing on the server, so that it may be repeated after a reused
    /// connection was closed.
    var isSafe: Bool { method == "GET" || method == "HEAD" || method == "OPTIONS" }
}

package struct ClientResponse: Sendable {
    package var status: Int
    /// Fields in the order received, with names in lower case.
    package var headers: [ClientHeader]
    package var body: Bytes

    package init(status: Int, headers: [ClientHeader] = [], body: Bytes = []) {
        self.status = status
        self.headers = headers
        self.body = body
    }

    /// The value of the first field with this lower-case name.
    package subscript(_ name: String) -> String? {
        headers.first { $0.name == name }?.value
    }

    /// The body as text; invalid UTF-8 is repaired.
    package var text: String { String(decoding: body, as: UTF8.self) }
}

/// The options of a client. The defaults suit a command line.
package struct ClientOptions: Sendable {
    package enum Version: String, Hashable, Sendable {
        /// HTTP/1.1, with or without TLS.
        case http1 = "1"
        /// HTTP/2: by prior knowledge in cleartext, by ALPN with TLS.
        case http2 = "2"
        /// The version that the server selects by ALPN; HTTP/1.1 in cleartext.
        case automatic = "auto"
    }

    package var version = Version.automatic
    /// The trusted certificate authorities for an https origin.
    package var trust = TLSContext.Trust.system
    /// Replaces `trust` for connections between stores, which also present a certificate.
    package var peerContext: TLSContext?
    /// The value of an `Authorization` field for every request that has none of its own.
    package var authorization: String?
    /// The `Host` field of HTTP/1.1; nil for the host and the port of the origin.
    package var hostField: String?
    /// Maximum time for name lookup, connection and TLS handshake together.
    package var connectTimeout = Duration.seconds(5)
    /// Further time that only the name lookup may use.
    package var lookupAllowance = Duration.zero
    package var responseTimeout = Duration.seconds(30)
    /// Maximum size of a response body. A larger one fails the exchange.
    package var responseBytesMax = 64 << 20
    /// That size for a client that reads keys. It is above all that a node sends.
    package static let responseBytesOfNode = 2 * Limits.responseBytes
    /// The flow-control window of each HTTP/2 response; nil for the default.
    package var streamWindowBytes: Int?
    /// Maximum number of HTTP/1.1 connections that are kept for reuse.
    package var idleConnections = 8
    /// Whether a cancelled task stops waiting for its response. The request itself continues until
    /// its timeout, so that its connection can be used again.
    package var isCancellable = false

    package init(version: Version = .automatic, trust: TLSContext.Trust = .system) {
        self.version = version
        self.trust = trust
    }

    /// Reads the trusted certificates and creates the context that all https connections share.
    package func makeTLSContext() throws(TLSFileError) -> TLSContext {
        let protocols: [TLSProtocol] =
            switch version {
            case .http1: [.http1]
            case .http2: [.http2]
            case .automatic: [.http2, .http1]
            }
        if let peerContext { return peerContext }
        return try TLSContext.client(trust: trust, protocols: protocols)
    }
}
