/// Keys of which the first encrypts and all decrypt, and the *sealing* of small files with them.
///
/// A sealed file consists of:
///
///     8 bytes    "MRTSEAL1", the magic number with the format
///     8 bytes    the id of the key
///     32 bytes   random salt, from which and the key HKDF-SHA-256 derives the key of this file
///     the rest   AES-256-GCM ciphertext, and its tag of 16 bytes
///
/// The tag also covers the header and the name, so one sealed file cannot replace another.
package import Base
private import CSealing

package enum SealError: Error, Hashable, Sendable {
    case notSealed
    case unknownKey(id: UInt64)
    /// The bytes were changed or cut off, or were sealed under another name.
    case damaged
}

package struct KeyRing: Sendable, Hashable {
    private static let magic = Bytes("MRTSEAL1".utf8)
    private static let saltStart = magic.count + Int(MARTLET_KEY_ID_BYTES)
    private static let headerBytes = saltStart + EncryptionKey.byteCount
    /// How much longer sealed bytes are than plain ones.
    package static let overheadBytes = headerBytes + Int(MARTLET_TAG_BYTES)

    /// The key that encrypts.
    package let current: EncryptionKey
    package let earlier: [EncryptionKey]

    package init(_ current: EncryptionKey, earlier: [EncryptionKey] = []) {
        self.current = current
        self.earlier = earlier
    }

    package var all: [EncryptionKey] { [current] + earlier }

    /// The id of the key that sealed these bytes; nil if they are not sealed.
    package static func keyID(of sealed: Bytes) -> UInt64? {
        guard sealed.starts(with: magic), sealed.count >= saltStart else { return nil }
        return EncryptionKey.id(in: sealed[magic.count..<saltStart])
    }

    package func seal(_ plain: Bytes, name: String) -> Bytes {
        let id = withUnsafeBytes(of: current.id.bigEndian) { Bytes($0) }
        let header = Self.magic + id + EncryptionKey.randomBytes()
        let (key, context) = (Self.fileKey(current, header), header + name.utf8)
        var sealed = header + repeatElement(0, count: plain.count + Int(MARTLET_TAG_BYTES))
        sealed.withUnsafeMutableBufferPointer { sealed in
            let body = sealed.baseAddress?.advanced(by: header.count)
            requireOpenSSL(martlet_seal(key, context, context.count, plain, plain.count, body))
        }
        return sealed
    }

    package func unseal(_ sealed: Bytes, name: String) throws(SealError) -> Bytes {
        guard let id = Self.keyID(of: sealed) else { throw .notSealed }
        guard sealed.count >= Self.overheadBytes else { throw .damaged }
        guard let named = all.first(where: { $0.id == id }) else { throw .unknownKey(id: id) }
        let header = Bytes(sealed[..<Self.headerBytes])
        let (key, context) = (Self.fileKey(named, header), header + name.utf8)
        let count = sealed.count - Self.overheadBytes
        var plain = Bytes(repeating: 0, count: count)
        let isAuthentic = sealed.withUnsafeBufferPointer { sealed in
            let body = sealed.baseAddress?.advanced(by: header.count)
            return martlet_unseal(key, context, context.count, body, count, &plain)
        }
        guard isAuthentic else { throw .damaged }
        return plain
    }

    private static func fileKey(_ key: EncryptionKey, _ header: Bytes) -> Bytes {
        key.derive(salt: Bytes(header[saltStart...]), purpose: "martlet sealed file")
    }
}
