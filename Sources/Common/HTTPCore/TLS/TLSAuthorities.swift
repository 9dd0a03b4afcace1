/// The certificate authorities of a PEM file, against which chains are verified.
///
/// Stores use the same file in both directions: one of these authorities has to sign the
/// certificates of the stores that connect, and of those to which this store connects. Revocation
/// lists are not supported; after the loss of a key, change the authority.
internal import Base
internal import COpenSSL
private import Glibc

/// `@unchecked Sendable`: OpenSSL counts references to an X509_STORE and locks it, and nothing here
/// changes after `init`.
final class TLSAuthorities: @unchecked Sendable {
    let store: OpaquePointer
    private let certificates: [OpaquePointer]

    /// - Parameter needsRoot: false lets a chain end at an intermediate authority of the file.
    init(_ file: (path: String, bytes: Bytes), needsRoot: Bool = true) throws(TLSFileError) {
        let found = try TLSFiles.certificates(file.bytes, file.path)
        guard let made = X509_STORE_new() else {
            fatalError("OpenSSL cannot make a store: \(takeOpenSSLError())")
        }
        store = made
        certificates = found
        if !needsRoot {
            let isSet = X509_STORE_set_flags(made, UInt(X509_V_FLAG_PARTIAL_CHAIN))
            invariant(isSet == 1, "a store takes a flag")
        }
        for certificate in found {
            guard X509_STORE_add_cert(made, certificate) == 1 else {
                throw .refused(path: file.path, reason: takeOpenSSLError())
            }
        }
    }

    deinit {
        X509_STORE_free(store)
        for certificate in certificates { X509_free(certificate) }
    }

    /// The names of the authorities, which a server sends so that browsers offer no other
    /// certificate. The caller owns the list.
    var names: OpaquePointer? {
        let list = martlet_name_list()
        for certificate in certificates { martlet_name_list_add(list, certificate) }
        return list
    }

    enum Use: CaseIterable {
        case server, client

        fileprivate var purpose: Int32 {
            switch self {
            case .server: X509_PURPOSE_SSL_SERVER
            case .client: X509_PURPOSE_SSL_CLIENT
            }
        }
    }

    /// Returns why these authorities reject a chain, whose first element is the certificate; nil if
    /// they accept it.
    func rejection(of chain: [OpaquePointer], for use: Use, at now: WallTime) -> String? {
        guard let context = X509_STORE_CTX_new(),
            let between = martlet_chain(chain.map(Optional.some), chain.count)
        else { fatalError("OpenSSL cannot verify: \(takeOpenSSLError())") }
        defer {
            X509_STORE_CTX_free(context)
            martlet_chain_free(between)
        }
        ERR_clear_error()
        defer { ERR_clear_error() }
        guard X509_STORE_CTX_init(context, store, chain[0], between) == 1,
            X509_STORE_CTX_set_purpose(context, use.purpose) == 1
        else { return takeOpenSSLError() }
        X509_STORE_CTX_set_time(context, 0, time_t(clamping: now.milliseconds / 1000))
        guard X509_verify_cert(context) != 1 else { return nil }
        let code = X509_STORE_CTX_get_error(context)
        return X509_verify_cert_error_string(Int(code)).map { String(cString: $0) } ?? "\(code)"
    }
}
