/// One socket to a node, with or without TLS. No function waits.
///
/// PostgreSQL uses OpenSSL for its own client in the same thread, so the queue of errors is
/// emptied before each call and after each failure. It also ignores SIGPIPE.
internal import Base
private import COpenSSL
private import Glibc
internal import SQLSession

final class NodeSocket {
    let socket: Int32
    private var tls: OpaquePointer?

    /// Closes the socket when it ends.
    init(socket: Int32) { self.socket = socket }

    deinit {
        SSL_free(tls)
        close(socket)
    }

    /// Reads the authorities for each connection, so that they can be replaced.
    func beginTLS(with node: NodeAddress) throws(TransportFailure) {
        ERR_clear_error()
        defer { ERR_clear_error() }
        let context = SSL_CTX_new(TLS_client_method())
        defer { SSL_CTX_free(context) }
        guard context != nil, martlet_ctx_set_versions(context) == 1 else {
            throw Self.tlsFailure(wasSent: false)
        }
        let file = node.authorityFile.map { String(decoding: $0, as: UTF8.self) }
        let loaded =
            file.map { SSL_CTX_load_verify_file(context, $0) }
            ?? SSL_CTX_set_default_verify_paths(context)
        guard loaded == 1 else {
            throw TransportFailure(
                "cannot read certificates from \(file ?? "the system")", wasSent: false,
                isLasting: true)
        }
        SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nil)
        let modes = SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER
        SSL_CTX_ctrl(context, SSL_CTRL_MODE, Int(modes), nil)
        tls = SSL_new(context)
        // The server name extension never contains an address (RFC 6066 §3).
        guard tls != nil, SSL_set_fd(tls, socket) == 1,
            X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(tls), node.host) == 1
                || (SSL_set1_host(tls, node.host) == 1
                    && martlet_ssl_set_server_name(tls, node.host) == 1)
        else { throw Self.tlsFailure(wasSent: false) }
    }

    /// Returns the events for which the handshake waits, or nil when it is complete.
    func continueHandshake() throws(TransportFailure) -> Int32? {
        ERR_clear_error()
        defer { ERR_clear_error() }
        switch SSL_get_error(tls, SSL_connect(tls)) {
        case SSL_ERROR_NONE: return nil
        case SSL_ERROR_WANT_READ: return POLLIN
        case SSL_ERROR_WANT_WRITE: return POLLOUT
        default:
            let verdict = SSL_get_verify_result(tls)
            guard verdict != X509_V_OK else { throw Self.tlsFailure(wasSent: false) }
            let reason = String(cString: X509_verify_cert_error_string(verdict))
            throw TransportFailure(
                "its certificate is not trusted: \(reason)", wasSent: false, isLasting: true)
        }
    }

    /// Returns how many bytes it has taken.
    func write(_ bytes: ArraySlice<UInt8>, wasSent: Bool) throws(TransportFailure) -> Int {
        guard let tls else {
            let count = bytes.withUnsafeBytes {
                send(socket, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL))
            }
            guard count >= 0 || Self.wouldBlock else { throw .system(wasSent: wasSent) }
            return max(count, 0)
        }
        ERR_clear_error()
        return try progress(
            bytes.withUnsafeBytes { SSL_write(tls, $0.baseAddress, Int32(clamping: $0.count)) })
    }

    /// Returns how many bytes it has read. The buffer is larger than a record of TLS, so OpenSSL
    /// keeps nothing that `poll` would miss.
    func read(into buffer: inout Bytes, wasSent: Bool) throws(TransportFailure) -> Int {
        guard let tls else {
            let count = buffer.withUnsafeMutableBytes { recv(socket, $0.baseAddress, $0.count, 0) }
            if count == 0 { throw TransportFailure("connection closed", wasSent: wasSent) }
            guard count > 0 || Self.wouldBlock else { throw .system(wasSent: wasSent) }
            return max(count, 0)
        }
        ERR_clear_error()
        return try progress(
            buffer.withUnsafeMutableBytes {
                SSL_read(tls, $0.baseAddress, Int32(clamping: $0.count))
            })
    }

    private func progress(_ result: Int32) throws(TransportFailure) -> Int {
        if result > 0 { return Int(result) }
        defer { ERR_clear_error() }
        let cause = SSL_get_error(tls, result)
        guard cause == SSL_ERROR_WANT_READ || cause == SSL_ERROR_WANT_WRITE else {
            throw Self.tlsFailure(wasSent: true)
        }
        return 0
    }

    private static var wouldBlock: Bool { errno == EAGAIN || errno == EINTR }

    private static func tlsFailure(wasSent: Bool) -> TransportFailure {
        let reason = ERR_reason_error_string(ERR_get_error()).map { String(cString: $0) }
        return TransportFailure("TLS: \(reason ?? "connection closed")", wasSent: wasSent)
    }
}

extension TransportFailure {
    /// The error of the last system call.
    static func system(wasSent: Bool) -> TransportFailure {
        TransportFailure(String(cString: strerror(errno)), wasSent: wasSent)
    }
}
