/// Divides the work of a connection into pieces that can wait for a later slice (`Backlog`).
internal import API
internal import Base
internal import DequeModule
internal import NIOCore

extension Connection {
    /// Bytes of input or output that take a few microseconds, about as long as their system call.
    static let smallBytes = 4 << 10

    var isOfStore: Bool {
        if case .http2(let session) = mode { session.peerStreams > 0 } else { false }
    }

    // MARK: Input

    /// Takes bytes from the socket. NIO reads every ready socket, but all further work can wait.
    func arrive(_ bytes: ByteBuffer) {
        guard unparsed.isEmpty, front.admits(self, to: .input) else {
            return unparsed.append(bytes)
        }
        parse(bytes)
    }

    /// Whether reading has to pause. A pause costs two system calls, so one small unparsed request
    /// does not cause one.
    var hasMuchUnparsed: Bool {
        !unparsed.isEmpty && (unparsed.count > 1 || unparsed[0].readableBytes >= Self.smallBytes)
    }

    func parseNext() {
        guard let bytes = unparsed.popFirst() else { return }
        parse(bytes)
        guard unparsed.isEmpty else { return front.backlog.add(self, for: .input) }
        if isEndUnparsed { endArrives() } else { resumeReading() }
    }

    /// The end of the socket's input waits behind its last bytes.
    func endArrives() {
        isEndUnparsed = !unparsed.isEmpty
        guard unparsed.isEmpty else { return }
        guard let ciphertextGate else { return endInput() }
        ciphertextGate.fireUserInboundEventTriggered(ChannelEvent.inputClosed)
    }

    private func parse(_ bytes: ByteBuffer) {
        if let ciphertextGate { ciphertextGate.fireChannelRead(NIOAny(bytes)) } else { take(bytes) }
        front.slice.charge(.input)
    }

    // MARK: Requests

    /// Passes the parsed requests to the core, now or in the connection's turn.
    func serveRead() {
        if hasEvents, front.admits(self, to: .requests) { serveInTurn() }
    }

    /// Small requests that have arrived together stay together, and share their log entry. A
    /// connection has at most `Limits.streamsPerConnection` of them.
    func serveInTurn() {
        repeat {
            deliverUpToCostlyEvent()
            front.slice.charge(.requests)
        } while hasEvents && front.admits(self, to: .requests)
    }

    /// Delivers all parsed requests at once, because the end of the connection must not overtake
    /// them. The core queues them if need be.
    func serveAll() {
        while hasEvents {
            deliverUpToCostlyEvent()
            front.slice.charge(.requests)
        }
    }

    private var hasEvents: Bool {
        switch mode {
        case .http1(let session): !session.events.isEmpty
        case .http2(let session): !session.events.isEmpty
        case .sniffing, .ending: false
        }
    }

    // MARK: Responses

    /// Compresses a response, now or in the connection's turn. A small body never waits, nor does
    /// one that equals the last compressed body, whose result is kept. A response without room in
    /// memory does not wait here either, because it is postponed or refused.
    func compressInTurn(_ response: Response, on stream: Int32) {
        let (state, body) = (front.state, response.body)
        if body.count <= Self.smallBytes || body == state.lastCoding.plain {
            place(response, on: stream)
        } else if !state.responses.admits(body) || front.admits(self, to: .largeOutput) {
            place(response, on: stream)
            front.slice.charge(.largeOutput)
        } else {
            front.state.responses.hold(response.body)
            uncoded.append((stream, response))
        }
    }

    func sendLargeInTurn() {
        compressNext()
        if !uncoded.isEmpty { front.backlog.add(self, for: .largeOutput) }
        send(as: .largeOutput)
    }

    /// Sends the responses that are ready, because the connection gets no further turn.
    func sendLast() {
        serveAll()
        while !uncoded.isEmpty { compressNext() }
        send(as: .smallOutput, isLast: true)
    }

    private func compressNext() {
        guard let (stream, response) = uncoded.popFirst() else { return }
        front.state.responses.release(response.body)
        place(response, on: stream)
        front.slice.charge(.largeOutput)
    }

    func dropUncoded() {
        for (_, response) in uncoded { front.state.responses.release(response.body) }
        uncoded = []
    }

    func takesGzip(on stream: Int32) -> Bool {
        switch mode {
        case .http1(let session):
            session.exchanges.contains { $0.sequence == stream && $0.takesGzip }
        case .http2(let session):
            session.index(of: stream).map { session.slab[$0].takesGzip } ?? false
        case .sniffing, .ending: false
        }
    }
}

/// Stands before the TLS handler, so that handshakes and decryption wait for their turn too.
final class CiphertextGate: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let connection: Connection

    init(of connection: Connection) { self.connection = connection }

    func handlerAdded(context: ChannelHandlerContext) { connection.ciphertextGate = context }

    func handlerRemoved(context: ChannelHandlerContext) { connection.ciphertextGate = nil }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        connection.arrive(unwrapInboundIn(data))
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if case ChannelEvent.inputClosed? = event as? ChannelEvent {
            return connection.endArrives()
        }
        context.fireUserInboundEventTriggered(event)
    }
}
