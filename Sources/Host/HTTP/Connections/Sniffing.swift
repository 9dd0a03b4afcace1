/// Detects the protocol of a connection from its first bytes.
///
/// A TLS record starts with 0x16, HTTP/2 with a preface of 24 bytes, and HTTP/1.1 with an
/// upper-case letter. PUT, POST and PATCH have the same first letter as the preface.
internal import API
internal import Base
internal import DequeModule
internal import Failpoints
internal import Injection
internal import Logging
internal import NIOCore

extension Connection {
    static let preface: StaticString = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"

    enum Spoken { case undecided, tls, http1, http2, unknown }

    static func spoken(_ bytes: UnsafeRawBufferPointer) -> Spoken {
        guard let first = bytes.first else { return .undecided }
        if first == 0x16 { return .tls }
        let count = min(bytes.count, preface.utf8CodeUnitCount)
        if bytes.prefix(count).elementsEqual(
            UnsafeBufferPointer(start: preface.utf8Start, count: count))
        {
            return count == preface.utf8CodeUnitCount ? .http2 : .undecided
        }
        // An empty line may precede a request (RFC 9112 §2.2).
        if first == 0x0D || first == 0x0A { return .http1 }
        return first >= UInt8(ascii: "A") && first <= UInt8(ascii: "Z") ? .http1 : .unknown
    }

    func sniff(_ before: ByteBuffer?, _ more: ByteBuffer) {
        var bytes = more
        if var joined = before {
            joined.writeImmutableBuffer(more)
            bytes = joined
        }
        switch bytes.withUnsafeReadableBytes(Self.spoken) {
        case .undecided: mode = .sniffing(bytes)
        case .tls: startTLS(bytes)
        case .http1 where isClearRefused: refuseClear()
        case .http2 where isClearRefused:
            write(Self.inadequateSecurity)
            close(.tlsRequired)
        case .http1: startHTTP1(bytes)
        case .http2:
            let session = HTTP2Session(
                state: front.state, isNameProven: isNameProven,
                isCertified: certificate == .verified)
            session.sender = sender
            mode = .http2(session)
            session.start()
            if front.isDraining { session.drain() }
            feedHTTP2(session, bytes)
        case .unknown:
            refuse("This port supports HTTP/1.1 and HTTP/2; the bytes are neither.", .malformed)
        }
    }

    private var isClearRefused: Bool {
        front.state.settings.takesClearFromLoopbackOnly && !isEncrypted
            && context?.channel.remoteAddress?.isLoopback != true
    }

    private func refuseClear() {
        refuse(
            "This port accepts cleartext requests over loopback only. Use https://.",
            .tlsRequired)
    }

    /// An empty SETTINGS frame, then GOAWAY with INADEQUATE_SECURITY (RFC 9113 §7).
    private static var inadequateSecurity: ByteBuffer {
        ByteBuffer(bytes: [
            0, 0, 0, 4, 0, 0, 0, 0, 0,
            0, 0, 8, 7, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 12,
        ])
    }

    private func startTLS(_ bytes: ByteBuffer) {
        guard let context, !isEncrypted else { return close(.malformed) }
        guard let make = front.state.settings.makeTLSHandler else {
            return refuse(
                "This port has no TLS. Use http://, or start the node with --tls-cert, --tls-key.",
                .tlsUnavailable)
        }
        if front.state.failpoints.reached(.tlsHandshake) == .closed { return close(.failed) }
        isEncrypted = true
        // These bytes are counted again after decryption.
        front.state.counters.bytesReceived -= UInt64(bytes.readableBytes)
        front.state.counters.connectionsTLS += 1
        mode = .sniffing(nil)
        do {
            for handler in [CiphertextGate(of: self), make(context.eventLoop)] {
                try context.pipeline.syncOperations.addHandler(handler, position: .before(self))
            }
        } catch {
            front.logger.error("no TLS handler", metadata: ["error": "\(error)"])
            return close(.failed)
        }
        ciphertextGate?.fireChannelRead(NIOAny(bytes))
    }

    private func startHTTP1(_ bytes: ByteBuffer) {
        let session = HTTP1Session(
            state: front.state, isEncrypted: isEncrypted, isNameProven: isNameProven)
        session.sender = sender
        mode = .http1(session)
        if front.isDraining { session.drain() }
        feedHTTP1(bytes)
    }

    /// Refuses a connection without a session. The response is in HTTP/1.1, which every user can
    /// read in a terminal.
    private func refuse(_ detail: String, _ reason: CloseReason) {
        var buffer = ByteBuffer()
        let response = front.state.refuse(FrontProblems.malformed(detail), closesConnection: true)
        HTTP1Writer.writeHead(
            response, length: response.body.count, persists: false, isVersion10: false,
            date: front.state.date, into: &buffer)
        buffer.writeBytes(response.body)
        write(buffer)
        close(reason)
    }

    /// Continues in HTTP/2 after an Upgrade (RFC 7540 §3.2). The client may already have sent
    /// HTTP/2 frames.
    func takeUpgrade(_ http1: HTTP1Session, followedBy bytes: ByteBuffer) {
        guard context != nil, let upgrade = http1.upgrade else { return }
        if front.state.failpoints.reached(.httpUpgrade) == .closed { return close(.failed) }
        let session = HTTP2Session(state: front.state)
        session.sender = sender
        waiting = nil
        guard session.upgrade(settings: upgrade.settings, request: upgrade.request) else {
            _ = session.abandonEverything()
            return close(.malformed)
        }
        var buffer = ByteBuffer()
        HTTP1Writer.writeSwitchingProtocols(into: &buffer)
        write(buffer)
        mode = .http2(session)
        if front.isDraining { session.drain() }
        feedHTTP2(session, bytes)
    }
}
