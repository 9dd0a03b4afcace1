/// The steps of a response whose length is not known when it begins.
///
///     begin → writable → part → writable → part → … → end or abort
///
/// `writable` is the answer of the connection: it follows `begin` and each `part` once, as soon as
/// few bytes are unsent. A producer that waits for it needs no queue, however slow its client is.
package import Base

package enum StreamStep: Hashable, Sendable {
    /// The status and the header fields. The body must be empty.
    case begin(Response)
    case part(Bytes)
    /// The response is complete.
    case end
    /// The parts so far are sent, and then the client sees a failed transfer.
    case abort
}
