/// Receives the responses of a `ClientConnection`: the load generator, the `async` client and the
/// connections between stores implement it.
///
/// All calls are made on the connection's event loop, with the exchange number that was passed to
/// `submit`. A receiver may submit further requests in them. Every exchange ends with exactly one
/// `completed` or `failed`.
package protocol ClientReceiver: AnyObject {
    /// False saves the calls for header fields. It is read once, when the connection is created.
    var wantsHeaders: Bool { get }
    /// The protocol is known, and requests may be submitted.
    func connected(_ connection: ClientConnection)
    func received(status: Int, _ exchange: Int)
    /// The name is in lower case only if the server sent it that way, as HTTP/2 requires.
    func received(
        header name: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer, _ exchange: Int)
    func received(body: UnsafeRawBufferPointer, _ exchange: Int)
    func completed(_ exchange: Int)
    func failed(_ exchange: Int, _ error: ClientError)
    /// The server answered a ping.
    func ponged()
    /// The last call, after every exchange has ended. The error is nil if the connection ended in
    /// order.
    func disconnected(_ connection: ClientConnection, _ error: ClientError?)
}

extension ClientReceiver {
    package func ponged() {}
}
