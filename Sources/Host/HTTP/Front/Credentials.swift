/// Reads `Authorization` fields, draws secrets from the kernel, and hashes them with OpenSSL.
package import API
package import Base
internal import COpenSSL
package import TokenRules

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
    /// No budget counts the memory of an idle connection, so a longer field is hashed each time.
    private static let rememberedBytesMax = 4 << 10

    private var lastField: Bytes = []
    private var last: (credential: Credential, jwt: Bytes?) = (.malformed, nil)

    package init() {}

    /// - Parameters:
    ///   - earlier: the credential of the request's fields so far.
    ///   - headers: gets the text of a JWT.
    // Hot path: every request with a token.
    package mutating func read(
        _ field: UnsafeRawBufferPointer, after earlier: Credential,
        into headers: inout RequestHeaders
    ) -> Credential {
        guard case .none = earlier else { return .malformed }
        var found = last
        if !lastField.withUnsafeBytes({ Self.areEqual($0, field) }) {
            let bytes = Bytes(field)
            found = Self.secret(in: bytes).map(Self.classify) ?? (.malformed, nil)
            if bytes.count <= Self.rememberedBytesMax { (lastField, last) = (bytes, found) }
        }
        if let jwt = found.jwt { headers.append(jwt: jwt) }
        return found.credential
    }

    /// `CRYPTO_memcmp` goes byte by byte, which would add a tenth to a GET with a JWT.
    private static func areEqual(_ a: UnsafeRawBufferPointer, _ b: UnsafeRawBufferPointer) -> Bool {
        guard a.count == b.count else { return false }
        let words = a.count / 8
        var difference: UInt64 = 0
        for word in 0..<words {
            difference |=
                a.loadUnaligned(fromByteOffset: word &* 8, as: UInt64.self)
                ^ b.loadUnaligned(fromByteOffset: word &* 8, as: UInt64.self)
        }
        for index in (words * 8)..<a.count { difference |= UInt64(a[index] ^ b[index]) }
        return difference == 0
    }

    /// Three parts may be a JWT, and five an encrypted one. The verification checks the rest.
    private static func classify(_ text: Bytes) -> (credential: Credential, jwt: Bytes?) {
        let dots = text.count { $0 == UInt8(ascii: ".") }
        if dots == 2 || dots == 4 {
            return (.jwt(Secrets.digest(of: text)), text)
        }
        guard (1...Limits.secretBytes).contains(text.count) else { return (.malformed, nil) }
        return (.secret(Secrets.digest(of: text)), nil)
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
        return secret
    }
}
