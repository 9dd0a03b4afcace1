/// The files about tokens, which only their owner can read.
///
/// TOKENS is the store's copy of the table. PEER_SECRET has one line, which `martlet token recover`
/// reads. A store that joins gets it before its identity, so it never starts without knowing that
/// its cluster has tokens.
package import Base
package import Storage

extension DataDirectory {
    package static let tokensName = "TOKENS"
    package static let peerSecretName = "PEER_SECRET"

    /// Returns nil until the store has had a copy.
    package func readTokens() throws(StorageError) -> Bytes? { try readChecked(Self.tokensName) }

    /// Reads a file that ends with its checksum.
    func readChecked(_ name: String) throws(StorageError) -> Bytes? {
        guard let file = try read(name) else { return nil }
        let table = Bytes(file.dropLast(Self.checksumBytes))
        guard file.suffix(Self.checksumBytes).elementsEqual(Self.checksum(of: table)) else {
            throw .corrupt("the checksum of \(path)/\(name) does not match its contents")
        }
        return table
    }

    /// Raises the format first. Blocks.
    package func writeTokens(_ table: Bytes, peerSecret: String) throws(StorageError) {
        try allowServices()
        let hasSecret = try readPeerSecret() == peerSecret
        try naming { () throws(SystemFailure) in
            if !hasSecret { try Self.write(peerSecret: peerSecret, in: path) }
            try SystemFiles.replace(
                Self.tokensName, in: path, with: table + Self.checksum(of: table))
        }
    }

    /// Returns nil if the cluster has no tokens, as far as the store knows.
    package func readPeerSecret() throws(StorageError) -> String? {
        try read(Self.peerSecretName).map {
            String(decoding: $0.prefix { $0 != 0x0A }, as: UTF8.self)
        }
    }

    /// Prepares the existing folder of a store that joins.
    package static func keep(peerSecret: String, in path: String) throws(DataDirectoryError) {
        do throws(SystemFailure) {
            try write(peerSecret: peerSecret, in: path)
        } catch {
            throw DataDirectoryError(error)
        }
    }

    /// Removes what an interrupted join of another cluster has left.
    static func removePeerSecret(in path: String) throws(DataDirectoryError) {
        do throws(SystemFailure) {
            guard try SystemFiles.names(in: path).contains(peerSecretName) else { return }
            try SystemFiles.removeFile(path + "/" + peerSecretName)
        } catch {
            throw DataDirectoryError(error)
        }
    }

    private static func write(peerSecret: String, in path: String) throws(SystemFailure) {
        try SystemFiles.replace(peerSecretName, in: path, with: Bytes((peerSecret + "\n").utf8))
    }

    private static let checksumBytes = 16

    /// One changed bit could otherwise widen a right, or end the enforcement.
    static func checksum(of bytes: Bytes) -> Bytes {
        let sum = Fingerprint(of: bytes)
        var checksum = Bytes()
        checksum.appendUInt64(sum.high)
        checksum.appendUInt64(sum.low)
        return checksum
    }
}
