/// Reads `Authorization` fields, draws secrets from the kernel, and hashes them with OpenSSL.
package import API
package import Base
internal import COpenSSL

package enum Secrets {
    /// A secret with 256 random bits. Its prefix lets scanners find it in repositories and logs.
    package static func draw(prefix: String = "mlt_") -> String {
        // On Linux this generator is getrandom(2).
        var kernel = SystemRandomNumberGenerator()
        return prefix + (0..<4).map { _ in (kernel.next() as UInt64).hex }.joined()
    }

    package static func digest(of secret: Bytes) -> SecretDigest {
        var hash = Bytes(repeating: 0, count: SecretDigest.byteCount)
        let isHashed = EVP_Digest(secret, secret.count, &hash, nil, EVP_sha256(), nil) == 1
        guard isHashed, let digest = SecretDigest(hash) else {
            fatalError("OpenSSL has no SHA-256")
        }
        return digest
    }

    /// The time depends only on the lengths.
    package static func areEqual(_ a: Bytes, _ b: Bytes) -> Bool {
        a.count == b.count && CRYPTO_memcmp(a, b, a.count) == 0
    }
}

/// The credentials of one connection. It remembers the last field, so that a client's secret is
/// hashed once. A proxy sends the fields of many clients, so the comparison takes constant time.
package struct CredentialReader: Sendable {
    /// A Basic credential with a long user name and the longest secret.
    private static let fieldBytesMax = 1 << 10

    private var lastField: Bytes = []
    private var last = Credential.malformed

    package init() {}

    /// - Parameter earlier: the credential of the request's fields so far.
    // Hot path: every request with a token.
    package mutating func read(
        _ field: UnsafeRawBufferPointer, after earlier: Credential = .none
    ) -> Credential {
        guard case .none = earlier, field.count <= Self.fieldBytesMax else { return .malformed }
        if field.count == lastField.count,
            CRYPTO_memcmp(field.baseAddress, lastField, field.count) == 0
        {
            return last
        }
        lastField = Bytes(field)
        last = Self.secret(in: lastField).map { .secret(Secrets.digest(of: $0)) } ?? .malformed
        return last
    }

    /// Bearer (RFC 6750), or Basic with any user name (RFC 7617).
    private static func secret(in field: Bytes) -> Bytes? {
        let words = field.split(separator: UInt8(ascii: " "))
        guard words.count == 2 else { return nil }
        var secret = Bytes(words[1])
        if equalIgnoringCase(words[0], "basic".utf8) {
            // Invalid base64 is one more form of a malformed field.
            guard let pair = try? Base64.decode(secret),
                let colon = pair.firstIndex(of: UInt8(ascii: ":"))
            else { return nil }
            secret = Bytes(pair[(colon + 1)...])
        } else if !equalIgnoringCase(words[0], "bearer".utf8) {
            return nil
        }
        return (1...Limits.secretBytes).contains(secret.count) ? secret : nil
    }
}
