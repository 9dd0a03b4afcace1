/// A key of 256 bits. It never encrypts anything itself: each file gets a key derived from it.
package import Base
private import CSealing

package struct EncryptionKey: Sendable, Hashable {
    package static let byteCount = Int(MARTLET_KEY_BYTES)

    package let bytes: Bytes
    /// The first 64 bits of the key's SHA-256, which are no secret. Users see `id.hex`.
    package let id: UInt64

    package init(bytes: Bytes) {
        invariant(bytes.count == Self.byteCount, "a key has 32 bytes")
        var digest = Bytes(repeating: 0, count: Int(MARTLET_KEY_ID_BYTES))
        requireOpenSSL(martlet_key_id(bytes, &digest))
        self.bytes = bytes
        id = Self.id(in: digest[...])
    }

    package static func random() -> EncryptionKey { EncryptionKey(bytes: randomBytes()) }

    static func randomBytes() -> Bytes {
        var bytes = Bytes(repeating: 0, count: byteCount)
        requireOpenSSL(martlet_random_key(&bytes))
        return bytes
    }

    static func id(in bytes: ArraySlice<UInt8>) -> UInt64 {
        bytes.reduce(0) { $0 << 8 | UInt64($1) }
    }

    func derive(salt: Bytes, purpose: String) -> Bytes {
        var derived = Bytes(repeating: 0, count: Self.byteCount)
        requireOpenSSL(martlet_derive_key(bytes, salt, purpose, &derived))
        return derived
    }
}

/// Text that describes a key, or a value that contains one, shows only the id.
extension EncryptionKey: CustomStringConvertible, CustomReflectable {
    package var description: String { "key \(id.hex)" }
    package var customMirror: Mirror { Mirror(self, children: ["id": id.hex]) }
}

/// These calls fail only without memory, or in an OpenSSL that lacks its default algorithms.
func requireOpenSSL(_ hasSucceeded: Bool) {
    if !hasSucceeded { fatalError("OpenSSL has failed; check the free memory and openssl.cnf") }
}
