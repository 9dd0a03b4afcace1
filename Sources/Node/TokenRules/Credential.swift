/// What a request shows of its sender. The HTTP front hashes a secret as it arrives, so no request,
/// log line or error can contain one.
package import Base

/// The SHA-256 of a secret. A secret has 256 random bits, so its hash needs no salt, and the time
/// of a search for it reveals nothing of any secret.
package struct SecretDigest: Hashable, Sendable {
    package static let byteCount = 32

    private var words: (UInt64, UInt64, UInt64, UInt64)

    /// Returns nil unless there are exactly 32 bytes.
    package init?(_ bytes: Bytes) {
        guard bytes.count == Self.byteCount else { return nil }
        words = bytes.withUnsafeBytes {
            $0.loadUnaligned(as: (UInt64, UInt64, UInt64, UInt64).self)
        }
    }

    /// Returns nil unless there are exactly 64 hexadecimal digits.
    package init?(hex digits: Bytes) {
        let values = digits.compactMap(PercentCoding.hexDigit)
        guard digits.count == 2 * Self.byteCount, values.count == digits.count else { return nil }
        self.init((0..<Self.byteCount).map { values[2 * $0] << 4 | values[2 * $0 + 1] })
    }

    package var bytes: Bytes { withUnsafeBytes(of: words) { Bytes($0) } }

    /// The first eight bytes, big-endian.
    package var firstWord: UInt64 { UInt64(bigEndian: words.0) }

    package var hex: String {
        [words.0, words.1, words.2, words.3].map { UInt64(bigEndian: $0).hex }.joined()
    }

    package static func == (a: SecretDigest, b: SecretDigest) -> Bool { a.words == b.words }

    package func hash(into hasher: inout Hasher) { hasher.combine(words.0 ^ words.3) }
}

package enum Credential: Hashable, Sendable {
    /// The request has no `Authorization` field.
    case none
    /// The field has an unknown scheme, is not well-formed, or occurs twice.
    case malformed
    case secret(SecretDigest)
    /// The text has the form of a JWT, and is in `RequestHeaders.jwt`. It may still be a secret.
    case jwt(SecretDigest)
}

package struct Sender: Hashable, Sendable {
    package var credential: Credential
    /// The IP address for the audit log; empty if it is unknown.
    package var address = ""
    package var isLoopback = false

    package init(_ credential: Credential = .none) { self.credential = credential }
}
