/// The interface between the HTTP front and the core.
///
/// One `Front` and one `Serving` belong to the same event loop and call each other only there. The
/// front converts bytes to requests and responses to bytes. It does not know the routes. It itself
/// responds to invalid HTTP and to requests over a limit.
package import API
package import Base

package protocol Serving: AnyObject {
    /// A complete request has arrived. The core responds at once or later with `Front.respond`.
    func serve(_ request: Request, _ exchange: ExchangeID)

    /// The client has reset the stream or closed the connection, so the work can stop.
    ///
    /// When it has ended, the core calls `Front.release`, or `Front.respond` if a response was
    /// ready before; that is dropped. Until then the request counts as an open stream, so that a
    /// client gains nothing by cancelling. The front stops counting it after
    /// `Limits.requestTimeoutDefault`.
    func cancel(_ exchange: ExchangeID)

    /// A connection has closed, after its requests were cancelled.
    func close(_ connection: ExchangeID)
    /// A response that the core sends with `Front.stream` has room for its next part. After
    /// `cancel`, the last step of such a response replaces `Front.release`.
    func resume(_ exchange: ExchangeID)

    /// The next piece of a streamed request body, once for each `Front.readBody`.
    func take(_ piece: BodyPiece, _ exchange: ExchangeID)

    /// A client opened a peer stream. `Front.answer` accepts it, and `Front.respond` with a problem
    /// refuses it. Its end is reported by `cancel`.
    func open(_ exchange: ExchangeID, from source: StreamSource)

    /// Further data of such a stream: at most one window until `Front.consume` extends it.
    func receive(_ bytes: Bytes, _ exchange: ExchangeID)
}

extension Serving {
    package func close(_ connection: ExchangeID) {}
}

/// The other end of a stream, as far as its connection identifies it.
package struct StreamSource: Hashable, Sendable {
    package var certificate: TLSPeerCertificate
    /// The address as text for the log.
    package var address: String

    package init(certificate: TLSPeerCertificate, address: String) {
        self.certificate = certificate
        self.address = address
    }
}
