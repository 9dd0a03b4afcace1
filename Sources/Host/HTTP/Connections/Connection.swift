/// The channel handler of a connection: it detects the protocol and drives the session.
///
/// A TLS handler is added before it if the first byte is 0x16. All output is written here in
/// batches. The connection stops reading while its output is blocked or too much is in flight,
/// which slows the client down by TCP flow control.
internal import API
internal import Base
internal import DequeModule
internal import Failpoints
internal import Injection
internal import Logging
internal import NIOCore
internal import TokenRules

final class Connection: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    enum Mode {
        /// The protocol is unknown; the associated value contains the bytes received so far.
        case sniffing(ByteBuffer?)
        case http1(HTTP1Session)
        case http2(HTTP2Session)
        /// No more requests are answered, and input is discarded.
        case ending
    }

    let front: Front
    let slot: UInt32
    let generation: UInt32
    var context: ChannelHandlerContext?
    var mode = Mode.sniffing(nil)
    var isEncrypted = false
    var isNameProven = false
    var certificate = TLSPeerCertificate.unasked
    /// The certificate as each request reports it.
    private var shown = ShownCertificate.clear
    let acceptedAt: UInt32

    /// A bit for each line of the front's `Backlog` that contains this connection.
    var awaitedWork: UInt8 = 0

    // Input.
    /// Bytes of the socket that wait for their turn: a small read and those of one more poll. They
    /// share their memory with NIO's buffers of this connection.
    @exclusivity(unchecked) var unparsed: Deque<ByteBuffer> = []
    var isEndUnparsed = false
    /// With TLS, the context through which the bytes of `unparsed` reach the TLS handler.
    var ciphertextGate: ChannelHandlerContext?
    /// Input that is not read yet because too many HTTP/1.1 requests wait for responses.
    var waiting: ByteBuffer?
    var readWithheld = false
    /// Whether the front's list of connections that wait for memory contains this one.
    var isQueued = false
    var inputEnded = false

    // Output.
    /// The socket of a cleartext connection.
    var output: SocketOutput
    var isDirty = false
    /// The bytes of responses since the output was last empty.
    var recentBytes = 0
    /// Responses that wait for their compression. They count among the unsent ones.
    var uncoded: Deque<(stream: Int32, response: Response)> = []
    var end: CloseReason?
    var endingSince: UInt32 = 0
    /// Whether closing the socket resets the connection (`HTTP1Session.needsReset`).
    var resetsAtEnd = false
    var handedOver = 0
    /// The bytes of its responses in memory at that tick, and `handedOver` then.
    var lastSample: (tick: UInt32, held: Int, sent: Int) = (0, 0, 0)
    /// The ticks in a row in which its client was too slow.
    var slowTicks = 0
    var writeProgress = 0
    var writeProgressAt: UInt32 = 0

    init(front: Front, slot: UInt32, generation: UInt32, output: SocketOutput) {
        self.front = front
        self.slot = slot
        self.generation = generation
        self.output = output
        acceptedAt = front.state.tick
    }

    func handlerAdded(context: ChannelHandlerContext) { self.context = context }

    func handlerRemoved(context: ChannelHandlerContext) { gone() }

    func channelInactive(context: ChannelHandlerContext) {
        gone()
        context.fireChannelInactive()
    }

    /// The channel is closed, so no more responses can be sent.
    private func gone() {
        guard context != nil else { return }
        front.state.failpoints.reached(.connectionGone)
        serveAll()
        context = nil
        var streams: [Int32] = []
        switch mode {
        case .http1(let session): streams = session.abandonEverything()
        case .http2(let session): streams = session.abandonEverything()
        case .sniffing, .ending: break
        }
        mode = .ending
        waiting = nil
        unparsed = []
        dropUncoded()
        endPause()
        front.remove(self, reason: end ?? .byClient, cancelling: streams)
    }

    // MARK: Input

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        if isEncrypted { take(unwrapInboundIn(data)) } else { arrive(unwrapInboundIn(data)) }
    }

    func take(_ bytes: ByteBuffer) {
        front.state.counters.bytesReceived += UInt64(bytes.readableBytes)
        if front.state.failpoints.reached(.httpReceive) == .closed { return close(.failed) }
        switch mode {
        case .sniffing(let before): sniff(before, bytes)
        case .http1: feedHTTP1(bytes)
        case .http2(let session): feedHTTP2(session, bytes)
        case .ending: break
        }
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        // Pipelined requests wait for earlier responses, and nothing is read until these are sent.
        if waiting != nil { flush() } else if !isDirty { resumeReading() }
        front.serveIfMuch()
        context.fireChannelReadComplete()
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if case ChannelEvent.inputClosed? = event as? ChannelEvent {
            return isEncrypted ? endInput() : endArrives()
        }
        if let agreed = event as? TLSHandshakeCompleted {
            isNameProven = agreed.provesName
            certificate = agreed.peerCertificate
            shown = certificate.shown
            if case .rejected(let reason) = certificate { front.state.log.writeRejected(reason) }
        }
        context.fireUserInboundEventTriggered(event)
    }

    func endInput() {
        inputEnded = true
        switch mode {
        case .http1(let session):
            if waiting == nil { session.inputEnded() }
            flush()
        case .sniffing, .http2, .ending:
            // The client may still read the responses that are ready.
            if isDirty || awaitedWork != 0 { sendLast() }
            close(.byClient)
        }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        front.logger.debug("connection failed", metadata: ["error": "\(error)"])
        guard let failure = error as? TLSFailure else { return close(.failed) }
        front.state.log.write(failure, from: context.channel.remoteAddress)
        close(.tlsFailed)
    }

    func feedHTTP2(_ session: HTTP2Session, _ bytes: ByteBuffer) {
        bytes.withUnsafeReadableBytes { session.feed($0) }
        markDirty()
    }

    func feedHTTP1(_ bytes: ByteBuffer) {
        if waiting != nil {
            waiting?.writeImmutableBuffer(bytes)
            return
        }
        waiting = bytes
        feedWaiting()
    }

    /// Parses the input unless too many requests wait for responses: a pipelining client could send
    /// thousands of them in one read.
    func feedWaiting() {
        markDirty()
        while case .http1(let session) = mode, var bytes = waiting {
            guard session.acceptsInput else {
                waiting = nil
                break
            }
            guard session.takesMore else { return }
            let left = bytes.withUnsafeReadableBytes { session.feed($0) }
            bytes.moveReaderIndex(forwardBy: bytes.readableBytes - left)
            waiting = left == 0 ? nil : bytes
            if session.upgrade != nil { takeUpgrade(session, followedBy: bytes) }
        }
        if inputEnded, waiting == nil, case .http1(let session) = mode { session.inputEnded() }
    }

    /// Passes events to the core, and stops after a request with a large body or response.
    func deliverUpToCostlyEvent() {
        switch mode {
        case .http1(let session): deliver { session.events.popFirst() }
        case .http2(let session): deliver { session.events.popFirst() }
        case .sniffing, .ending: break
        }
    }

    /// Runs outside of the codec, because the core may respond at once, and the session may then
    /// have new events.
    private func deliver(_ nextEvent: () -> SessionEvent?) {
        while let event = nextEvent() {
            switch consume event {
            case .request(var request, let stream):
                request.shown = shown
                let sentBefore = recentBytes
                front.serve(request, exchange(stream))
                let byteCount = (request.body?.count ?? 0) + recentBytes - sentBefore
                if byteCount > Self.smallBytes { return }
            case .cancelled(let stream): front.cancel(exchange(stream))
            case .writable(let stream): front.serving?.resume(exchange(stream))
            case .body(let piece, let stream): front.serving?.take(piece, exchange(stream))
            case .opened(let stream): front.open(exchange(stream), from: source)
            case .received(let bytes, let stream): front.receive(bytes, exchange(stream))
            }
        }
    }

    /// What the connection shows of its client.
    var sender: Sender {
        var sender = Sender()
        guard let address = context?.channel.remoteAddress else { return sender }
        (sender.address, sender.isLoopback) = (address.shownInLog, address.isLoopback)
        return sender
    }

    private var source: StreamSource {
        StreamSource(
            certificate: certificate,
            address: context?.channel.remoteAddress.map(\.shownInLog) ?? "unknown")
    }

    func exchange(_ stream: Int32) -> ExchangeID {
        ExchangeID(slot: slot, generation: generation, stream: stream)
    }
}

extension TLSPeerCertificate {
    /// The value that a request contains.
    fileprivate var shown: ShownCertificate {
        switch self {
        case .unasked: .clear
        case .absent: .none
        case .rejected: .rejected
        case .verified: .verified
        }
    }
}
