/// A backup that is compressed and encrypted in pieces, so that it can pass through a pipe.
///
///     8 bytes    "MRTBACK1", the magic number with the format
///     4 bytes    the length of a piece, big-endian
///     the piece  a part of the backup, compressed with gzip and then sealed (`KeyRing`)
///     …          further lengths and pieces
///
/// Each piece is sealed under the end of the one before it, so none can be moved, left out or taken
/// from another file. A cut file lacks the last line of the backup. The format is frozen.
internal import API
package import Base
package import CommandSupport
internal import Sealing
internal import Settings

enum SealedBackup {
    static let magic = Bytes("MRTBACK1".utf8)
    /// The most bytes of the backup in one piece, which bounds the memory of a reader.
    static let pieceBytes = 1 << 20
    private static let lengthBytes = 4
    /// The tag of AES-GCM, with which a piece ends.
    private static let tagBytes = 16

    /// The name under which the piece after this one is sealed.
    private static func name(after previous: Bytes) -> String {
        "backup/" + String(decoding: Base64.encode(Bytes(previous.suffix(tagBytes))), as: UTF8.self)
    }

    struct Writer {
        private var nextName: String?

        /// The bytes to append to the file for one compressed piece.
        mutating func seal(_ compressed: Bytes, with keys: KeyRing) -> Bytes {
            let start = nextName == nil ? magic : []
            let sealed = keys.seal(compressed, name: nextName ?? name(after: []))
            nextName = name(after: sealed)
            return start + withUnsafeBytes(of: UInt32(sealed.count).bigEndian) { Bytes($0) }
                + sealed
        }
    }

    struct Reader {
        /// The bytes behind the magic number that are not unsealed yet.
        var input = Bytes()
        private var nextName = name(after: [])

        private var length: Int { input.prefix(lengthBytes).reduce(0) { $0 << 8 | Int($1) } }

        /// Whether `next` needs no more input. gzip makes no piece nearly twice as long.
        var hasPiece: Bool { input.count >= lengthBytes + length || length > 2 * pieceBytes }

        /// Unseals one piece, and fails if the input lacks a part of it.
        mutating func next(of file: String, with keys: KeyRing) throws(CommandFailure) -> Bytes {
            let damage = CommandFailure(
                .dataWrong, ProblemCode.backupInvalid.rawValue, "\(file) is cut or changed",
                advice: BackupFile.adviceOnDamage)
            let sealed = Bytes(input.dropFirst(lengthBytes).prefix(length))
            let compressed: Bytes
            do { compressed = try keys.unseal(sealed, name: nextName) } catch {
                guard case .unknownKey(let id) = error else { throw damage }
                throw .unknownKey(id, of: file, option: SettingName.encryptionKeyFile.flag)
            }
            guard sealed.count == length, let piece = compressed.gunzipped(limit: pieceBytes)
            else { throw damage }
            input.removeFirst(lengthBytes + sealed.count)
            nextName = name(after: sealed)
            return piece
        }
    }
}

/// Compresses a backup on its way to a file. Without keys the result is an ordinary file of gzip,
/// and with keys a `SealedBackup`.
package final class PackingSink: BackupSink {
    private let output: any BackupSink
    private let keys: KeyRing?
    private var writer = SealedBackup.Writer()

    package init(_ output: any BackupSink, key: BackupKey?) throws(CommandFailure) {
        (self.output, keys) = (output, try key?.keysToWrite())
    }

    package var showsProgress: Bool { output.showsProgress }

    package func write(_ bytes: Bytes) async throws(CommandFailure) {
        var packed = Bytes()
        for start in stride(from: 0, to: bytes.count, by: SealedBackup.pieceBytes) {
            let piece = Bytes(bytes[start...].prefix(SealedBackup.pieceBytes)).gzipped
            packed += keys.map { writer.seal(piece, with: $0) } ?? piece
        }
        try await output.write(packed)
    }
}
