/// The common configuration of many TLS sessions: protocol versions, certificate, key and
/// authorities.
///
/// A server's files are checked before the port opens, so that errors do not appear at the first
/// client. It supports TLS 1.2 and 1.3 with one stateless ticket, and no renegotiation, compression
/// or session cache. A server with authorities requests a client certificate, but accepts clients
/// without one; the certificate decides which requests are allowed. SNI (there is one certificate),
/// early data, OCSP stapling and revocation lists are not supported.
package import Base
internal import COpenSSL
private import Glibc

/// `@unchecked Sendable`: many threads may use an SSL_CTX after its setup (SSL_new(3), reference
/// counted), and nothing here changes after `init`.
package final class TLSContext: @unchecked Sendable {
    let handle: OpaquePointer
    let isServer: Bool
    /// The contents of a server's certificate; nil for a client.
    package let identity: TLSIdentity?
    /// Whether there is a certificate without wildcard names.
    let namesEachHost: Bool

    /// Key exchange groups in order of preference. X25519 is the fastest.
    private static let groups = "X25519:P-256:P-384"

    private init(method: OpaquePointer, isServer: Bool, identity: TLSIdentity?) {
        guard let made = SSL_CTX_new(method) else {
            fatalError("OpenSSL cannot make a context: \(takeOpenSSLError())")
        }
        handle = made
        self.isServer = isServer
        self.identity = identity
        namesEachHost = identity.map { !$0.names.contains { $0.hasPrefix("*") } } ?? false
        let isSet =
            martlet_ctx_set_versions(made) == 1 && martlet_ctx_set_groups(made, Self.groups) == 1
        invariant(isSet, "OpenSSL 3 knows TLS 1.2, TLS 1.3 and X25519")
        martlet_ctx_set_options(made)
        SSL_CTX_set_msg_callback(made, countKeyUpdates)
    }

    deinit { SSL_CTX_free(handle) }

    /// Loads a certificate chain and its key. They have to be valid at `now`.
    package static func server(
        certificate certificatePath: String, key keyPath: String, now: WallTime
    ) throws(TLSFileError) -> TLSContext {
        try server(
            certificate: TLSFiles.file(certificatePath), key: TLSFiles.file(keyPath), now: now)
    }

    /// - Parameter authorities: the authorities of client certificates; nil requests none.
    static func server(
        certificate: TLSFile, key: TLSFile, authorities: TLSAuthorities? = nil, now: WallTime
    ) throws(TLSFileError) -> TLSContext {
        let own = try OwnCertificate(certificate, key, now: now)
        let context = TLSContext(
            method: TLS_server_method(), isServer: true, identity: own.identity)
        try context.show(own, certificate.path)
        SSL_CTX_set_num_tickets(context.handle, 1)
        SSL_CTX_set_alpn_select_cb(context.handle, selectProtocol, nil)
        if let authorities { context.ask(for: authorities) }
        return context
    }

    /// Whether the certificate is valid for this host name or address.
    package func isFor(_ host: String) -> Bool {
        guard let certificate = SSL_CTX_get0_certificate(handle) else { return false }
        defer { ERR_clear_error() }
        return X509_check_ip_asc(certificate, host, 0) == 1
            || X509_check_host(certificate, host, host.utf8.count, 0, nil) == 1
    }

    private func ask(for authorities: TLSAuthorities) {
        SSL_CTX_set_verify(handle, SSL_VERIFY_PEER, noteRejection)
        SSL_CTX_set_client_CA_list(handle, authorities.names)
        // Without a session id context, OpenSSL aborts every resumed session if certificates are
        // requested.
        let name = Bytes("martlet".utf8)
        let isTaken =
            martlet_ctx_set_verify_store(handle, authorities.store) == 1
            && SSL_CTX_set_session_id_context(handle, name, UInt32(name.count)) == 1
        invariant(isTaken, "a store and a short name are taken")
    }

    private func show(_ own: OwnCertificate, _ path: String) throws(TLSFileError) {
        var isTaken =
            SSL_CTX_use_certificate(handle, own.chain[0]) == 1
            && SSL_CTX_use_PrivateKey(handle, own.key) == 1
        for link in own.chain.dropFirst() {
            isTaken = isTaken && martlet_ctx_add_chain(handle, link) == 1
        }
        guard isTaken else { throw .refused(path: path, reason: takeOpenSSLError()) }
    }

    /// Creates the context for connections to other stores. It presents the node's own certificate
    /// and trusts only `authorities`.
    static func peer(_ own: OwnCertificate, _ path: String, authorities: TLSAuthorities)
        throws(TLSFileError) -> TLSContext
    {
        let context = TLSContext(method: TLS_client_method(), isServer: false, identity: nil)
        context.trust(authorities)
        try context.show(own, path)
        context.offer([.http2, .http1])
        return context
    }

    /// The servers that a client trusts.
    package enum Trust: Hashable, Sendable {
        /// Servers with a certificate from an authority of the operating system.
        case system
        /// Servers with a certificate from an authority in this PEM file.
        case authorities(path: String)
        /// The same for the contents of such a file, which errors call by this name. As with curl,
        /// an intermediate authority is enough.
        case pem(Bytes, name: String)
        /// All servers. The traffic is encrypted, but a false server is not detected.
        case anyone
    }

    package static func client(
        trust: Trust, protocols: [TLSProtocol]
    ) throws(TLSFileError) -> TLSContext {
        let context = TLSContext(method: TLS_client_method(), isServer: false, identity: nil)
        switch trust {
        case .anyone: SSL_CTX_set_verify(context.handle, SSL_VERIFY_NONE, nil)
        case .system:
            SSL_CTX_set_verify(context.handle, SSL_VERIFY_PEER, noteRejection)
            SSL_CTX_set_default_verify_paths(context.handle)
        case .authorities(let path): context.trust(try TLSAuthorities(TLSFiles.file(path)))
        case .pem(let bytes, let name):
            context.trust(try TLSAuthorities((name, bytes), needsRoot: false))
        }
        context.offer(protocols)
        return context
    }

    private func trust(_ authorities: TLSAuthorities) {
        SSL_CTX_set_verify(handle, SSL_VERIFY_PEER, noteRejection)
        let isTaken = martlet_ctx_set_verify_store(handle, authorities.store)
        invariant(isTaken == 1, "a store is taken")
    }

    private func offer(_ protocols: [TLSProtocol]) {
        let offer = protocols.flatMap { [UInt8($0.rawValue.utf8.count)] + Bytes($0.rawValue.utf8) }
        let refused = SSL_CTX_set_alpn_protos(handle, offer, UInt32(offer.count))
        invariant(refused == 0, "the protocol list is well formed")
    }
}

/// A file's path, for errors, and its contents.
typealias TLSFile = (path: String, bytes: Bytes)

/// A certificate chain with its key. Both match and are valid now.
final class OwnCertificate {
    let chain: [OpaquePointer]
    let key: OpaquePointer
    let identity: TLSIdentity

    init(
        _ certificate: TLSFile, _ key: TLSFile, now: WallTime
    ) throws(TLSFileError) {
        let chain = try TLSFiles.certificates(certificate.bytes, certificate.path)
        self.chain = chain
        identity = TLSIdentity(of: chain[0])
        do throws(TLSFileError) {
            self.key = try TLSFiles.key(key.bytes, key.path)
        } catch {
            for link in chain { X509_free(link) }
            throw error
        }
        guard identity.notAfter > now else {
            throw .expired(path: certificate.path, since: identity.notAfter)
        }
        guard identity.notBefore <= now else {
            throw .notYetValid(path: certificate.path, from: identity.notBefore)
        }
        ERR_clear_error()
        guard X509_check_private_key(chain[0], self.key) == 1 else {
            let owner = chain.firstIndex { X509_check_private_key($0, self.key) == 1 }
            ERR_clear_error()
            guard let owner else {
                throw .keyMismatch(certificate: certificate.path, key: key.path)
            }
            throw .wrongOrder(path: certificate.path, position: owner + 1, key: key.path)
        }
    }

    deinit {
        for link in chain { X509_free(link) }
        EVP_PKEY_free(key)
    }
}

/// The protocols for ALPN (RFC 7301).
package enum TLSProtocol: String, Hashable, Sendable {
    case http2 = "h2"
    case http1 = "http/1.1"
}

/// Selects HTTP/2 before HTTP/1.1. A client that offers neither gets a fatal
/// no_application_protocol (RFC 7301 §3.2). OpenSSL does not call this for clients without ALPN.
private let selectProtocol: SSL_CTX_alpn_select_cb_func = {
    _, selected, selectedCount, offered, offeredCount, _ in
    let offer = UnsafeRawBufferPointer(start: offered, count: Int(offeredCount))
    for wanted in [TLSProtocol.http2, .http1] {
        var offset = 0
        while offset < offer.count {
            let start = offset + 1
            let end = start + Int(offer[offset])
            guard end <= offer.count else { return SSL_TLSEXT_ERR_ALERT_FATAL }
            if offer[start..<end].elementsEqual(wanted.rawValue.utf8) {
                // The pointer refers to the client's list, and OpenSSL copies the name at once.
                selected?.pointee = offered.map { $0 + start }
                selectedCount?.pointee = UInt8(end - start)
                return SSL_TLSEXT_ERR_OK
            }
            offset = end
        }
    }
    return SSL_TLSEXT_ERR_ALERT_FATAL
}

/// Records why a certificate was rejected, with its names, for the error message.
private let noteRejection: SSL_verify_cb = { isAccepted, store in
    guard isAccepted == 0, let store, let ssl = martlet_store_ssl(store),
        let owner = martlet_ssl_owner(ssl)
    else { return isAccepted }
    let code = X509_STORE_CTX_get_error(store)
    let text = X509_verify_cert_error_string(Int(code)).map { String(cString: $0) } ?? "\(code)"
    let session = Unmanaged<TLSSession>.fromOpaque(owner).takeUnretainedValue()
    // If verification continues, the first reason explains the later ones.
    guard session.rejection == nil else { return session.isServer ? 1 : 0 }
    let names = X509_STORE_CTX_get_current_cert(store).map { TLSIdentity(of: $0).names } ?? []
    switch code {
    case X509_V_ERR_HOSTNAME_MISMATCH, X509_V_ERR_IP_ADDRESS_MISMATCH:
        let has = names.isEmpty ? "no names" : names.joined(separator: ", ")
        session.rejection = "name \(session.peerName ?? "") is not in it (it has: \(has))"
    case X509_V_ERR_CERT_HAS_EXPIRED:
        let end = X509_STORE_CTX_get_current_cert(store).map { TLSIdentity(of: $0).notAfter }
        session.rejection = "expired since \(end?.asDate ?? "an unknown time")"
    default: session.rejection = text
    }
    // A server keeps the connection; requests that need a certificate report the reason.
    return session.isServer ? 1 : 0
}
