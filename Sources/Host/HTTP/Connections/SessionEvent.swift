/// The events that a session reports to its connection. They are handled outside of nghttp2's
/// callbacks, so that an immediate response does not call the codec again.
package import API
package import Base

package enum SessionEvent: Sendable {
    case request(Request, stream: Int32)
    case cancelled(stream: Int32)
    /// A streamed response has room for its next part.
    case writable(stream: Int32)
    /// The piece of a streamed request body for which the core has asked.
    case body(BodyPiece, stream: Int32)
    /// Another store opened a stream (`PeerStream`). `cancelled` reports its end.
    case opened(stream: Int32)
    case received(Bytes, stream: Int32)
}
