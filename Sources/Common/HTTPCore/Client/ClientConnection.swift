/// One client connection on its event loop: requests in, calls to a `ClientReceiver` out.
///
/// Everything happens on that loop, so there are no locks. `submit` only collects bytes and `flush`
/// writes them to the socket, so that a burst of requests costs one system call. HTTP/2 output
/// stops while the socket is not writable. Response timeouts are the caller's task.
package import Base
package import NIOCore

package final class ClientConnection: ChannelInboundHandler {
    package typealias InboundIn = ByteBuffer
    package typealias OutboundOut = ByteBuffer

    private enum Session {
        case connecting
        case http1(HTTP1ClientSession)
        case http2(HTTP2ClientSession)
        case closed
    }

    package let origin: Origin
    package let options: ClientOptions
    private var session = Session.connecting
    private let tls: TLSContext?
    private var context: ChannelHandlerContext?
    private var output = ByteBuffer()
    /// nil with TLS, where the TLS handler writes to the socket.
    private var socket: SocketOutput?
    private var firstBytesSeen = false
    /// True while the session runs. It calls the receiver, which must not call the session again:
    /// nghttp2 forbids this in its callbacks.
    private var isInSession = false
    /// `close` was called while the session ran, and is carried out afterwards.
    private var isCloseWanted = false
    private let receiver: any ClientReceiver
    private let ready: EventLoopPromise<Void>

    /// Maximum number of bytes written to the socket at once.
    private static let batchBytes = 64 << 10

    private init(
        origin: Origin, options: ClientOptions, tls: TLSContext?, receiver: any ClientReceiver,
        ready: EventLoopPromise<Void>
    ) {
        self.origin = origin
        self.options = options
        self.tls = tls
        self.receiver = receiver
        self.ready = ready
    }

    /// Connects on `loop`, where it has to be called. It succeeds after `receiver.connected`. It
    /// fails with a `ClientError`, and the receiver is then never called. https needs `tls`, which
    /// is created once for many connections.
    package static func connect(
        to origin: Origin, options: ClientOptions, tls: TLSContext?, on loop: any EventLoop,
        receiver: any ClientReceiver
    ) -> EventLoopFuture<Void> {
        loop.preconditionInEventLoop()
        invariant(origin.scheme == .http || tls != nil, "https needs a TLS context")
        let ready = loop.makePromise(of: Void.self)
        let connection = NIOLoopBound(
            ClientConnection(
                origin: origin, options: options, tls: tls, receiver: receiver, ready: ready),
            eventLoop: loop)
        @Sendable func limit(to timeout: Duration) {
            let timer = loop.scheduleTask(in: TimeAmount(timeout)) {
                connection.value.end(.connectTimedOut(address: origin.authority, after: timeout))
            }
            ready.futureResult.whenComplete { _ in timer.cancel() }
        }
        let whole = options.connectTimeout + options.lookupAllowance
        limit(to: whole)
        origin.openSocket(on: loop, within: whole) { channel in
            if options.lookupAllowance > .zero { limit(to: options.connectTimeout) }
            try channel.pipeline.syncOperations.addHandler(connection.value)
        }.whenFailure { ready.fail(ClientError(connecting: origin, $0, after: whole)) }
        return ready.futureResult
    }

    // MARK: Requests

    /// Whether another request may be submitted now.
    package var isOpen: Bool {
        switch session {
        case .connecting, .closed: false
        case .http1(let session): session.isReusable && !isCloseWanted
        case .http2(let session): !session.isDraining && !isCloseWanted
        }
    }

    package var isHTTP2: Bool { if case .http2 = session { true } else { false } }

    /// Collects the request; `flush` sends it. `exchange` is the caller's number for the request
    /// and is not negative.
    package func submit(_ request: borrowing ClientRequest, _ exchange: Int) {
        guard isOpen else {
            return receiver.failed(exchange, .notProcessed(address: origin.authority))
        }
        guard options.authorization != nil || !origin.basePath.isEmpty else {
            return collect(request, exchange)
        }
        var complete = copy request
        if !origin.basePath.isEmpty { complete.target = origin.basePath.utf8 + complete.target }
        if let authorization = options.authorization,
            !complete.headers.contains(where: { $0.name == "authorization" })
        {
            complete.headers.append(ClientHeader("authorization", authorization))
        }
        collect(complete, exchange)
    }

    private func collect(_ request: borrowing ClientRequest, _ exchange: Int) {
        switch session {
        case .connecting, .closed: break
        case .http1(let session): session.submit(request, exchange, into: &output)
        case .http2(let session): session.submit(request, exchange)
        }
    }

    /// Opens a stream whose body is sent with `send`. HTTP/2 only.
    package func open(_ request: borrowing ClientRequest, _ exchange: Int) {
        guard isOpen, case .http2(let session) = session else {
            return receiver.failed(exchange, .notProcessed(address: origin.authority))
        }
        session.open(request, exchange)
    }

    /// Collects a further part of a stream's body; `flush` sends it.
    package func send(_ bytes: Bytes, _ exchange: Int) {
        if case .http2(let session) = session { session.send(bytes, exchange) }
    }

    /// Sends a chunk of an HTTP/1.1 body whose head is flushed. An empty one ends the body.
    /// - Returns: succeeds when the socket has taken it; nil if the connection has ended.
    func sendChunk(_ bytes: Bytes) -> EventLoopFuture<Void>? {
        var chunk = ByteBuffer(string: String(bytes.count, radix: 16) + "\r\n")
        chunk.reserveCapacity(minimumWritableBytes: bytes.count + 2)
        chunk.writeBytes(bytes)
        chunk.writeStaticString("\r\n")
        return context?.writeAndFlush(wrapOutboundOut(chunk))
    }

    /// Bytes of a body that wait for the flow control of HTTP/2.
    package func unsent(_ exchange: Int) -> Int {
        if case .http2(let session) = session { session.unsent(exchange) } else { 0 }
    }

    /// Bytes of all exchanges that the socket has not taken.
    var heldBytes: Int { context.map { SocketOutput.bytesHeld(by: $0.channel) } ?? 0 }

    package func ping() {
        if case .http2(let session) = session { session.ping() }
    }

    /// Sends the submitted requests. A receiver need not call it, because the connection sends at
    /// the end of each turn.
    package func flush() { pump() }

    /// Stops or continues reading the socket, so that a slow receiver slows the server down.
    func setReading(_ isReading: Bool) {
        context?.channel.setOption(.autoRead, value: isReading).assumeIsolated().whenFailure { _ in
            self.end(.closed(address: self.origin.authority))
        }
    }

    /// Abandons a response. HTTP/2 resets the stream; HTTP/1.1 has to close the connection.
    package func cancel(_ exchange: Int, _ error: ClientError) {
        if case .http2(let session) = session {
            session.cancel(exchange, error)
            flush()
        } else {
            end(error)
        }
    }

    /// Closes the connection; open exchanges fail with `closed`. If the receiver calls it, the
    /// connection first reads all input that has already arrived.
    package func close() {
        guard !isInSession else {
            isCloseWanted = true
            return
        }
        isCloseWanted = false
        if case .http2(let session) = session {
            session.goAway()
            pump()
        }
        end(nil)
    }

    // MARK: From the channel

    /// NIO adds this handler to one channel per address of a name, and closes the others when one
    /// connects. TLS is added only here, because its handler would delay closing the others.
    package func channelActive(context: ChannelHandlerContext) {
        // The connect timeout may have passed during the name lookup.
        guard case .connecting = session else { return context.close(promise: nil) }
        self.context = context
        guard origin.scheme == .https, let tls else {
            socket = SocketOutput(of: context.channel)
            return start(options.version == .http2 ? .http2 : .http1)
        }
        let handler = TLSHandler(TLSSession(tls, peerName: origin.host), handshakeTimeout: nil)
        do { try context.pipeline.syncOperations.addHandler(handler, position: .first) } catch {
            end(ClientError(connecting: origin, error, after: options.connectTimeout))
        }
    }

    package func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        // close_notify. Without TLS the channel closes by itself.
        if case ChannelEvent.inputClosed? = event as? ChannelEvent { return end(nil) }
        guard let agreed = event as? TLSHandshakeCompleted else {
            return context.fireUserInboundEventTriggered(event)
        }
        if options.version == .http2, agreed.selectedProtocol != .http2 {
            end(.tlsFailed(address: origin.authority, reason: "it does not offer HTTP/2 by ALPN"))
        } else {
            start(agreed.selectedProtocol ?? .http1)
        }
    }

    package func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let buffer = unwrapInboundIn(data)
        do throws(ClientError) {
            isInSession = true
            defer { isInSession = false }
            try buffer.withUnsafeReadableBytes { bytes -> Result<Void, ClientError> in
                Result { () throws(ClientError) in try feed(bytes) }
            }.get()
        } catch {
            return end(error)
        }
        if isCloseWanted { close() }
    }

    package func channelReadComplete(context: ChannelHandlerContext) {
        pump()
    }

    package func channelWritabilityChanged(context: ChannelHandlerContext) {
        pump()
    }

    package func channelInactive(context: ChannelHandlerContext) {
        if context === self.context { end(nil) }
    }

    package func errorCaught(context: ChannelHandlerContext, error: any Error) {
        guard context === self.context else { return }
        let address = origin.authority
        switch error {
        case let error as ClientError: end(error)
        case TLSFailure.notTLS: end(.peerSpeaksCleartext(address: address))
        case TLSFailure.certificateRejected(let reason):
            end(.certificateRejected(address: address, reason: reason))
        case let error as TLSFailure:
            end(.tlsFailed(address: address, reason: error.description))
        default: end(.closed(address: address))
        }
    }

    private func start(_ version: TLSProtocol) {
        guard case .connecting = session else { return }
        switch version {
        case .http2:
            session = .http2(.init(origin: origin, receiver: receiver, options: options))
        case .http1:
            let authority = options.hostField ?? origin.authority
            session = .http1(HTTP1ClientSession(authority: authority, receiver: receiver))
        }
        receiver.connected(self)
        ready.succeed()
        pump()
    }

    private func feed(_ bytes: UnsafeRawBufferPointer) throws(ClientError) {
        if !firstBytesSeen, !bytes.isEmpty {
            firstBytesSeen = true
            // A TLS alert or handshake record (RFC 8446 §5.1) in place of HTTP.
            if origin.scheme == .http, bytes[0] == 0x15 || bytes[0] == 0x16 {
                throw .peerSpeaksTLS(address: origin.authority)
            }
        }
        switch session {
        case .connecting, .closed: break
        case .http1(let session): try session.feed(bytes)
        case .http2(let session): try session.feed(bytes)
        }
    }

    // Hot path: once per read cycle, not per request.
    private func pump() {
        guard !isInSession, let context else { return }
        do throws(ClientError) {
            if case .http2(let session) = session {
                var more = true
                while more, context.channel.isWritable {
                    more = try fill(session)
                    write(context)
                }
                if session.isFinished { end(nil) }
                if isCloseWanted { close() }
            } else {
                write(context)
                if case .http1(let session) = session, !session.isReusable,
                    session.exchangesOpen == 0
                {
                    end(nil)
                }
            }
        } catch {
            end(error)
        }
    }

    private func fill(_ session: HTTP2ClientSession) throws(ClientError) -> Bool {
        isInSession = true
        defer { isInSession = false }
        return try session.fill(&output, limit: Self.batchBytes)
    }

    private func write(_ context: ChannelHandlerContext) {
        guard output.readableBytes > 0 else { return }
        if let sent = output.withUnsafeReadableBytes({ socket?.send($0, context.channel) }) {
            output.moveReaderIndex(forwardBy: sent)
            if output.readableBytes == 0 { return output.clear() }
        }
        let taken = output
        // Flushing can call `pump` from within, which must not send these bytes again.
        output.moveReaderIndex(forwardBy: taken.readableBytes)
        context.writeAndFlush(wrapOutboundOut(taken), promise: nil)
        if output.readableBytes == 0 { output.clear() }
    }

    /// Ends the connection in all cases: fails the open exchanges, tells the receiver and closes
    /// the channel.
    private func end(_ error: ClientError?) {
        let address = origin.authority
        switch session {
        case .closed: return
        case .connecting:
            session = .closed
            ready.fail(
                error ?? .tlsFailed(address: address, reason: "it closed during the handshake"))
            context?.close(promise: nil)
            context = nil
            return
        case .http1(let http1):
            if error == nil { http1.endOfInput() }
            let isPartial = http1.hasPartialAnswer
            session = .closed
            http1.failAll { isFirst in
                isFirst && isPartial
                    ? error ?? .malformedResponse(reason: "it ends in the middle")
                    : error ?? .closed(address: address)
            }
        case .http2(let http2):
            session = .closed
            http2.failAll(error ?? .closed(address: address))
        }
        let context = context
        self.context = nil
        receiver.disconnected(self, error)
        context?.close(promise: nil)
    }
}

extension TimeAmount {
    init(_ duration: Duration) {
        self = .nanoseconds(Int64(clamping: duration.wholeNanoseconds))
    }
}
