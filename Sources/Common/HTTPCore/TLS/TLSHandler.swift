/// The channel handler that encrypts and decrypts a connection with a `TLSSession`.
///
/// `write` encrypts at once, so `channel.isWritable` counts ciphertext, and the HTTP handler needs
/// no knowledge of TLS. Three details are easy to get wrong. `context.close()` would skip this
/// handler's `close` and thus close_notify. A fatal alert must not wait forever for a peer that
/// does not read (`Limits.lingerTimeout`). A silent peer must not keep a handshake open
/// (`Limits.handshakeTimeout`).
private import Base
package import NIOCore
internal import NIOPosix

/// The event that is sent up the pipeline once, before the first plaintext.
package struct TLSHandshakeCompleted: Hashable, Sendable {
    /// nil if the client does not use ALPN; then the first bytes decide.
    package var selectedProtocol: TLSProtocol?
    package var peerCertificate = TLSPeerCertificate.unasked
    /// The server's certificate has no wildcard names. A client that verifies it therefore used one
    /// of the names in it.
    package var provesName = false
}

package final class TLSHandler: ChannelDuplexHandler {
    package typealias InboundIn = ByteBuffer
    package typealias InboundOut = ByteBuffer
    package typealias OutboundIn = ByteBuffer
    package typealias OutboundOut = ByteBuffer

    private enum State {
        case active
        /// The last bytes are being sent, then the socket is closed. Input is discarded.
        case closing
        /// The same after an error, but the socket is closed only at the end of the input.
        case failing
        case closed
    }

    private let session: TLSSession
    private let scratch: TLSScratch
    private let handshakeTimeout: Duration?
    private var state = State.active
    private var output: SocketOutput?
    private var timer: Scheduled<Void>?
    private var closePromise: EventLoopPromise<Void>?
    /// A read was requested while the output was blocked.
    private var isReadHeld = false
    /// The input has ended, by close_notify or by the socket.
    private var isInputEnded = false

    /// The buffers of the current thread's event loop.
    package static func scratchOfThisLoop() -> TLSScratch {
        if let known = scratchOfThread.currentValue { return known }
        let made = TLSScratch()
        scratchOfThread.currentValue = made
        return made
    }

    /// - Parameter handshakeTimeout: starts when the handler is added to a channel; nil if the
    ///   caller limits the time.
    package init(
        _ session: TLSSession, scratch: TLSScratch = TLSHandler.scratchOfThisLoop(),
        handshakeTimeout: Duration? = Limits.handshakeTimeout
    ) {
        self.session = session
        self.scratch = scratch
        self.handshakeTimeout = handshakeTimeout
    }

    // MARK: Start and end

    package func handlerAdded(context: ChannelHandlerContext) {
        output = SocketOutput(of: context.channel)
        if let handshakeTimeout {
            start(timer: handshakeTimeout, context) { handler, context in
                handler.fail(context, .handshakeTimedOut)
            }
        }
        if context.channel.isActive { feed(context, ByteBuffer()) }
    }

    package func handlerRemoved(context: ChannelHandlerContext) { gone() }

    private func gone() {
        timer?.cancel()
        state = .closed
        closePromise?.succeed()
        closePromise = nil
    }

    package func channelActive(context: ChannelHandlerContext) {
        feed(context, ByteBuffer())
        context.fireChannelActive()
    }

    package func channelInactive(context: ChannelHandlerContext) {
        gone()
        context.fireChannelInactive()
    }

    package func close(
        context: ChannelHandlerContext, mode: CloseMode, promise: EventLoopPromise<Void>?
    ) {
        switch mode {
        case .input: context.close(mode: .input, promise: promise)
        case .output:
            scratch.clear()
            session.close(scratch)
            sendCiphertext(context)
            context.close(mode: .output, promise: promise)
        case .all: beginClosing(context, promise)
        }
    }

    // MARK: Outbound

    // Hot path: once per write of the HTTP handler.
    package func write(
        context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?
    ) {
        var plaintext = unwrapOutboundIn(data)
        guard state == .active, session.phase == .open else {
            promise?.fail(ChannelError.outputClosed)
            return
        }
        repeat {
            let count = min(plaintext.readableBytes, Self.sliceBytes)
            scratch.clear()
            do throws(TLSFailure) {
                try plaintext.readSlice(length: count)?.withUnsafeReadableBytes {
                    bytes -> Result<Void, TLSFailure> in
                    Result { () throws(TLSFailure) in try session.send(bytes, scratch) }
                }.get()
            } catch {
                promise?.fail(error)
                return fail(context, error)
            }
            // No flush between two slices. History: (1) the flush of the first slice makes the
            // channel writable again, (2) another handler is notified and writes at once, (3) the
            // second slice is sent after these bytes.
            writeCiphertext(context, plaintext.readableBytes == 0 ? promise : nil)
        } while plaintext.readableBytes > 0
    }

    package func read(context: ChannelHandlerContext) {
        // Alerts and key updates require responses, which must not accumulate for a peer that does
        // not read.
        if context.channel.isWritable || session.phase == .handshake {
            context.read()
        } else {
            isReadHeld = true
        }
    }

    package func channelWritabilityChanged(context: ChannelHandlerContext) {
        if isReadHeld, context.channel.isWritable {
            isReadHeld = false
            context.read()
        }
        context.fireChannelWritabilityChanged()
    }

    // MARK: Inbound

    package func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        feed(context, unwrapInboundIn(data))
    }

    package func channelReadComplete(context: ChannelHandlerContext) {
        context.fireChannelReadComplete()
        if state == .failing { context.read() }
    }

    package func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        guard case ChannelEvent.inputClosed? = event as? ChannelEvent else {
            return context.fireUserInboundEventTriggered(event)
        }
        if state == .failing { finish(context) } else { inputEnded(context) }
    }

    /// Reports the end of the input as the socket does. Pending responses can still be sent.
    private func inputEnded(_ context: ChannelHandlerContext) {
        guard !isInputEnded else { return }
        isInputEnded = true
        context.fireUserInboundEventTriggered(ChannelEvent.inputClosed)
    }

    private func feed(_ context: ChannelHandlerContext, _ ciphertext: ByteBuffer) {
        guard state == .active else { return }
        let wasHandshaking = session.phase == .handshake
        scratch.clear()
        do throws(TLSFailure) {
            try ciphertext.withUnsafeReadableBytes { bytes -> Result<Void, TLSFailure> in
                Result { () throws(TLSFailure) in try session.feed(bytes, scratch) }
            }.get()
        } catch {
            // Plaintext from before the error is not trusted.
            _ = takePlaintext()
            return fail(context, error)
        }
        // The next calls may use the same buffers for other sessions, so their contents are taken
        // out first.
        let plaintext = takePlaintext()
        sendCiphertext(context)
        if wasHandshaking, session.phase == .open {
            timer?.cancel()
            context.fireUserInboundEventTriggered(
                TLSHandshakeCompleted(
                    selectedProtocol: session.selectedProtocol,
                    peerCertificate: session.peerCertificate,
                    provesName: session.context.namesEachHost))
        }
        if plaintext.readableBytes > 0 { context.fireChannelRead(wrapInboundOut(plaintext)) }
        if session.isInputClosed { inputEnded(context) }
    }

    // MARK: Buffers

    /// Bytes of plaintext that are encrypted at once, in six records: a front's batch with its last
    /// frame.
    private static let sliceBytes = 96 << 10
    /// Size up to which bytes are copied to a buffer of the right size, which costs less than
    /// keeping a large buffer.
    private static let copiedBytes = 4 << 10

    private func takeCiphertext() -> ByteBuffer { Self.take(&scratch.ciphertext) }

    private func takePlaintext() -> ByteBuffer { Self.take(&scratch.plaintext) }

    /// Takes the bytes out of a shared buffer. Few bytes are copied, so that the start of a request
    /// does not keep 128 KiB in memory. Otherwise the storage itself is taken, and the shared
    /// buffer allocates a new one if necessary.
    private static func take(_ buffer: inout ByteBuffer) -> ByteBuffer {
        let count = buffer.readableBytes
        guard count > 0 else { return ByteBuffer() }
        defer { buffer.moveReaderIndex(forwardBy: count) }
        return count <= copiedBytes ? ByteBuffer(bytes: buffer.readableBytesView) : buffer
    }

    private func sendCiphertext(
        _ context: ChannelHandlerContext, _ promise: EventLoopPromise<Void>? = nil
    ) {
        writeCiphertext(context, promise)
        if output?.isBackedUp == true { context.flush() }
    }

    /// Writes the ciphertext to the socket, or to the channel, which then has to be flushed. All
    /// output passes here, so that its order is kept.
    private func writeCiphertext(
        _ context: ChannelHandlerContext, _ promise: EventLoopPromise<Void>? = nil
    ) {
        let sent = scratch.ciphertext.withUnsafeReadableBytes {
            output?.send($0, context.channel) ?? 0
        }
        scratch.ciphertext.moveReaderIndex(forwardBy: sent)
        // An empty write is needed only if other output is queued and the caller waits for it.
        let waits = promise != nil && output?.isBackedUp == true
        guard scratch.ciphertext.readableBytes > 0 || waits else {
            promise?.succeed()
            return
        }
        context.write(wrapOutboundOut(takeCiphertext()), promise: promise)
    }

    // MARK: Closing

    /// Sends close_notify and closes the socket when it is sent, or after the linger timeout. A
    /// caller that wants to discard unread input first closes only the output (RFC 9112 §9.6).
    private func beginClosing(
        _ context: ChannelHandlerContext, _ promise: EventLoopPromise<Void>?
    ) {
        guard state == .active else {
            if let promise { attach(promise, context) }
            return
        }
        closePromise = promise
        // If the peer does not take the output, close_notify could only wait for the timeout.
        guard session.phase != .handshake, context.channel.isWritable else {
            return finish(context)
        }
        scratch.clear()
        session.close(scratch)
        leave(context, as: .closing) { handler, context in handler.finish(context) }
    }

    /// Sends the alert, closes the output and reads to the end of the input. Closing a socket with
    /// unread input resets the connection, and the peer would lose the alert.
    private func fail(_ context: ChannelHandlerContext, _ failure: TLSFailure) {
        guard state == .active else { return }
        leave(context, as: .failing) { handler, context in
            if handler.isInputEnded { return handler.finish(context) }
            context.close(mode: .output, promise: nil)
            context.read()
        }
        context.fireErrorCaught(failure)
    }

    /// Sends the remaining ciphertext. The linger timeout limits all further steps.
    private func leave(
        _ context: ChannelHandlerContext, as next: State,
        whenWritten: @escaping @Sendable (TLSHandler, ChannelHandlerContext) -> Void
    ) {
        state = next
        start(timer: Limits.lingerTimeout, context) { handler, context in handler.finish(context) }
        let written = context.eventLoop.makePromise(of: Void.self)
        let bound = NIOLoopBound((self, context), eventLoop: context.eventLoop)
        written.futureResult.whenComplete { _ in
            let (handler, context) = bound.value
            if handler.state == next { whenWritten(handler, context) }
        }
        sendCiphertext(context, written)
    }

    private func finish(_ context: ChannelHandlerContext) {
        guard state != .closed else { return }
        state = .closed
        timer?.cancel()
        let promise = closePromise
        closePromise = nil
        context.close(mode: .all, promise: promise)
    }

    private func attach(
        _ promise: EventLoopPromise<Void>, _ context: ChannelHandlerContext
    ) {
        guard state != .closed else { return context.close(mode: .all, promise: promise) }
        if let closePromise {
            closePromise.futureResult.cascade(to: promise)
        } else {
            closePromise = promise
        }
    }

    private func start(
        timer duration: Duration, _ context: ChannelHandlerContext,
        _ act: @escaping @Sendable (TLSHandler, ChannelHandlerContext) -> Void
    ) {
        timer?.cancel()
        let bound = NIOLoopBound((self, context), eventLoop: context.eventLoop)
        timer = context.eventLoop.scheduleTask(in: TimeAmount(duration)) {
            let (handler, context) = bound.value
            act(handler, context)
        }
    }
}

/// Safe although declared unsafe: each thread has its own value.
nonisolated(unsafe) private let scratchOfThread = ThreadSpecificVariable<TLSScratch>()
