/// One side of a TLS connection without I/O: converts ciphertext to plaintext and the reverse.
///
/// OpenSSL uses a custom BIO, which reads the bytes that `feed` borrows and writes to the event
/// loop's shared buffer. An idle connection therefore owns no buffer, and its memory does not grow
/// after a large response (measured: 57 kB instead of 142 kB with memory BIOs). The BIO accepts
/// every write, so OpenSSL never has to repeat one. This is a class because OpenSSL keeps a pointer
/// to it.
private import Base
internal import COpenSSL
package import NIOCore

/// The buffers that all sessions of an event loop share. Their contents are valid only during one
/// call.
package final class TLSScratch {
    package var plaintext = ByteBuffer()
    package var ciphertext = ByteBuffer()

    /// Room for the largest write, 96 KiB in six records (RFC 8446 §5.1), and a reserve.
    static let capacity = 128 << 10

    package init() {}

    /// Empties both buffers. If a channel still refers to the storage, `clear` allocates a new one.
    package func clear() {
        // Remaining bytes of one session would be sent on the connection of another.
        invariant(
            plaintext.readableBytes == 0 && ciphertext.readableBytes == 0,
            "the last session's bytes have been taken")
        Self.clear(&plaintext)
        Self.clear(&ciphertext)
    }

    private static func clear(_ buffer: inout ByteBuffer) {
        if buffer.capacity > capacity { buffer = ByteBuffer() }
        buffer.clear(minimumCapacity: capacity)
    }
}

package enum TLSFailure: Error, Hashable, Sendable, CustomStringConvertible {
    /// The peer violated the protocol or rejected this side; OpenSSL provides the reason.
    case protocolError(reason: String)
    case certificateRejected(reason: String)
    /// The first bytes of the peer are not a TLS record.
    case notTLS
    /// More KeyUpdate messages than any normal client sends.
    case tooManyKeyUpdates
    case handshakeTimedOut

    package var description: String {
        switch self {
        case .protocolError(let reason): reason
        case .certificateRejected(let reason): "the certificate is not accepted: \(reason)"
        case .notTLS: "the other side does not use TLS"
        case .tooManyKeyUpdates: "too many key updates"
        case .handshakeTimedOut: "the handshake took too long"
        }
    }

    /// Whether the other side rejected the certificate with an alert (RFC 8446 §6.2), recognised by
    /// OpenSSL's text.
    package var isRefusalOfCertificate: Bool {
        guard case .protocolError(let reason) = self, reason.contains(" alert ") else {
            return false
        }
        return reason.hasSuffix("unknown ca") || reason.contains("certificate")
    }
}

/// The certificate that the other side has presented.
package enum TLSPeerCertificate: Hashable, Sendable {
    /// No certificate was requested, because there is no TLS or no authority.
    case unasked
    case absent
    /// The certificate has an unknown authority, is expired, is for another purpose, or similar.
    case rejected(String)
    case verified
}

package final class TLSSession {
    package enum Phase: Hashable, Sendable {
        case handshake
        case open
        /// close_notify is written, and nothing more can be sent.
        case closed
        case failed
    }

    private let ssl: OpaquePointer
    /// Keeps the SSL_CTX alive as long as its sessions.
    let context: TLSContext
    package private(set) var phase = Phase.handshake
    /// The peer has sent close_notify, and no more input follows.
    package private(set) var isInputClosed = false
    /// The protocol from ALPN after the handshake; nil if the peer does not use ALPN.
    package private(set) var selectedProtocol: TLSProtocol?
    /// In a server session: the client's certificate after the handshake.
    package private(set) var peerCertificate = TLSPeerCertificate.unasked
    /// In a client session: the name that the server's certificate has to contain.
    let peerName: String?
    /// Why the peer's certificate was rejected.
    var rejection: String?
    var isServer: Bool { context.isServer }
    private var hasInput = false
    fileprivate var keyUpdates = 0

    // Valid only within a call to OpenSSL, whose BIO uses them.
    fileprivate var input = UnsafeRawBufferPointer(start: nil, count: 0)
    fileprivate var scratch: TLSScratch?

    /// - Parameter peerName: a host name or an address.
    package init(_ context: TLSContext, peerName: String? = nil) {
        guard let ssl = SSL_new(context.handle), let bio = BIO_new(sessionBIO) else {
            fatalError("OpenSSL cannot make a session: \(takeOpenSSLError())")
        }
        self.ssl = ssl
        self.context = context
        self.peerName = peerName
        let me = Unmanaged.passUnretained(self).toOpaque()
        martlet_ssl_set_owner(ssl, me)
        BIO_set_data(bio, me)
        BIO_set_init(bio, 1)
        // SSL_set_bio(3) takes one reference for both directions.
        SSL_set_bio(ssl, bio, bio)
        if context.isServer {
            SSL_set_accept_state(ssl)
        } else {
            SSL_set_connect_state(ssl)
            if let peerName { expect(peerName) }
        }
    }

    deinit { SSL_free(ssl) }

    private func expect(_ name: String) {
        let isAddress = X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), name) == 1
        ERR_clear_error()
        if !isAddress {
            // The server name extension never contains an address (RFC 6066 §3).
            let isSet = SSL_set1_host(ssl, name) == 1 && martlet_ssl_set_server_name(ssl, name) == 1
            invariant(isSet, "a host name is taken as it is")
        }
    }

    // MARK: Input and output

    /// Reads all of `bytes` and appends plaintext to `scratch.plaintext`. Replies to the peer are
    /// appended to `scratch.ciphertext`, also if it throws (an alert).
    package func feed(
        _ bytes: UnsafeRawBufferPointer, _ scratch: TLSScratch
    ) throws(TLSFailure) {
        guard phase != .failed, !isInputClosed else { return }
        if !hasInput, let first = bytes.first {
            hasInput = true
            // Only handshake and alert records are valid first (RFC 8446 §5.1).
            guard first == 0x16 || first == 0x15 else {
                phase = .failed
                throw .notTLS
            }
        }
        input = bytes
        self.scratch = scratch
        defer {
            input = UnsafeRawBufferPointer(start: nil, count: 0)
            self.scratch = nil
        }
        if phase == .handshake {
            guard try handshake() else { return }
        }
        try readAll(scratch)
    }

    /// Encrypts all of `bytes` into `scratch.ciphertext`. The session has to be open.
    package func send(
        _ bytes: UnsafeRawBufferPointer, _ scratch: TLSScratch
    ) throws(TLSFailure) {
        invariant(phase == .open, "plaintext is sent on an open session")
        // SSL_write with no bytes reports an error like a closed socket.
        guard !bytes.isEmpty else { return }
        self.scratch = scratch
        defer { self.scratch = nil }
        forgetErrors()
        var count = 0
        let result = SSL_write_ex(ssl, bytes.baseAddress, bytes.count, &count)
        guard result == 1 else { throw fail() }
        invariant(count == bytes.count, "a BIO that takes everything has everything written")
    }

    /// Writes close_notify to `scratch.ciphertext` if the session is open.
    package func close(_ scratch: TLSScratch) {
        guard phase == .open else {
            if phase == .handshake { phase = .failed }
            return
        }
        phase = .closed
        self.scratch = scratch
        defer { self.scratch = nil }
        ERR_clear_error()
        SSL_shutdown(ssl)
        ERR_clear_error()
    }

    // MARK: Steps

    /// Continues the handshake and returns true when it is complete.
    private func handshake() throws(TLSFailure) -> Bool {
        // All sessions of a thread share the error queue, so an old error could be attributed to
        // this one.
        ERR_clear_error()
        let result = SSL_do_handshake(ssl)
        guard result != 1 else {
            phase = .open
            selectedProtocol = agreedProtocol()
            if isServer { peerCertificate = shownCertificate() }
            return true
        }
        guard SSL_get_error(ssl, result) == SSL_ERROR_WANT_READ else { throw fail() }
        return false
    }

    private func agreedProtocol() -> TLSProtocol? {
        var start: UnsafePointer<UInt8>?
        var count: UInt32 = 0
        SSL_get0_alpn_selected(ssl, &start, &count)
        let name = UnsafeRawBufferPointer(start: start, count: Int(count))
        return TLSProtocol(rawValue: String(decoding: name, as: UTF8.self))
    }

    private func shownCertificate() -> TLSPeerCertificate {
        guard SSL_get_verify_mode(ssl) != SSL_VERIFY_NONE else { return .unasked }
        guard SSL_get0_peer_certificate(ssl) != nil else { return .absent }
        // A ticket may be older than the authorities. Stores do not resume sessions.
        guard SSL_session_reused(ssl) == 0 else {
            return .rejected("it was presented in an earlier session; connect without resumption")
        }
        let code = SSL_get_verify_result(ssl)
        if rejection == nil, code == Int(X509_V_OK) { return .verified }
        return .rejected(rejection ?? "verification failed with code \(code)")
    }

    // Hot path: once per socket read. The condition avoids a last call to OpenSSL that returns
    // nothing.
    private func readAll(_ scratch: TLSScratch) throws(TLSFailure) {
        while !input.isEmpty || SSL_has_pending(ssl) == 1 {
            guard try readRecord(scratch) else { break }
        }
        guard keyUpdates <= Limits.tlsKeyUpdates else {
            phase = .failed
            throw .tooManyKeyUpdates
        }
    }

    /// Returns false if there is no complete record, or if the peer has ended the session.
    private func readRecord(_ scratch: TLSScratch) throws(TLSFailure) -> Bool {
        forgetErrors()
        var got = 0
        var result: Int32 = 0
        scratch.plaintext.writeWithUnsafeMutableBytes(minimumWritableBytes: recordBytesMax) {
            result = SSL_read_ex(ssl, $0.baseAddress, $0.count, &got)
            return got
        }
        if result == 1 { return true }
        switch SSL_get_error(ssl, result) {
        case SSL_ERROR_WANT_READ: return false
        case SSL_ERROR_ZERO_RETURN:
            isInputClosed = true
            return false
        default: throw fail()
        }
    }

    private func fail() -> TLSFailure {
        phase = .failed
        let reason = takeOpenSSLError(newest: true)
        if !isServer, let rejection { return .certificateRejected(reason: rejection) }
        return .protocolError(reason: reason)
    }
}

/// Removes old errors, which `SSL_get_error` would attribute to the next call. ERR_clear_error
/// visits the whole queue even if it is empty.
private func forgetErrors() {
    if ERR_peek_error() != 0 { ERR_clear_error() }
}

/// The maximum plaintext size of a record.
private let recordBytesMax = 16 << 10

// MARK: The BIO

/// Created once and never changed; OpenSSL reads it from any thread.
nonisolated(unsafe) private let sessionBIO: OpaquePointer? = {
    let method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "martlet session")
    BIO_meth_set_read_ex(method) { bio, out, capacity, count in
        guard let session = owner(bio), let out, let count else { return 0 }
        BIO_clear_flags(bio, BIO_FLAGS_READ | BIO_FLAGS_SHOULD_RETRY)
        let taken = min(capacity, session.input.count)
        guard taken > 0, let base = session.input.baseAddress else {
            BIO_set_flags(bio, BIO_FLAGS_READ | BIO_FLAGS_SHOULD_RETRY)
            return 0
        }
        UnsafeMutableRawPointer(out).copyMemory(from: base, byteCount: taken)
        session.input = UnsafeRawBufferPointer(rebasing: session.input[taken...])
        count.pointee = taken
        return 1
    }
    BIO_meth_set_write_ex(method) { bio, bytes, size, count in
        guard let session = owner(bio), let scratch = session.scratch, let count else { return 0 }
        scratch.ciphertext.writeBytes(UnsafeRawBufferPointer(start: bytes, count: size))
        count.pointee = size
        return 1
    }
    BIO_meth_set_ctrl(method) { _, command, _, _ in
        command == Int32(BIO_CTRL_FLUSH) ? 1 : 0
    }
    return method
}()

private func owner(_ bio: OpaquePointer?) -> TLSSession? {
    BIO_get_data(bio).map { Unmanaged<TLSSession>.fromOpaque($0).takeUnretainedValue() }
}

/// Counts the peer's KeyUpdate messages (RFC 8446 §4.6.3). Each costs a key derivation, and OpenSSL
/// does not limit them.
let countKeyUpdates:
    @convention(c) (
        Int32, Int32, Int32, UnsafeRawPointer?, Int, OpaquePointer?, UnsafeMutableRawPointer?
    ) -> Void = { isWritten, _, contentType, message, count, ssl, _ in
        guard isWritten == 0, contentType == SSL3_RT_HANDSHAKE, count > 0, let message, let ssl,
            message.load(as: UInt8.self) == UInt8(SSL3_MT_KEY_UPDATE),
            let owner = martlet_ssl_owner(ssl)
        else { return }
        Unmanaged<TLSSession>.fromOpaque(owner).takeUnretainedValue().keyUpdates += 1
    }
