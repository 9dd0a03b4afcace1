/// The nonce with which a new store asks a cluster for its number. It stays the same for each
/// attempt, so that a lost response or a crash before the identity is written does not use up a
/// second number.
///
/// The file is deleted when the identity exists: a directory that lost its identity is a new store.
internal import Base

extension DataDirectory {
    static let joiningName = "JOINING"

    /// Returns the nonce of the directory; creates the folder and the nonce if necessary.
    package static func joiningNonce(
        _ path: String, using generator: inout some RandomNumberGenerator
    ) throws(DataDirectoryError) -> String {
        do throws(SystemFailure) {
            try SystemFiles.makeFolders(path)
            if try SystemFiles.names(in: path).contains(joiningName) {
                let bytes = try SystemFiles.read(path + "/" + joiningName)
                if let nonce = nonce(bytes) { return nonce }
            }
            let words = [generator.next(), generator.next()] as [UInt64]
            let nonce = words.map(\.hex).joined()
            try SystemFiles.replace(joiningName, in: path, with: Bytes((nonce + "\n").utf8))
            return nonce
        } catch {
            throw DataDirectoryError(error)
        }
    }

    static func endJoining(_ path: String) throws(DataDirectoryError) {
        do throws(SystemFailure) {
            guard try SystemFiles.names(in: path).contains(joiningName) else { return }
            try SystemFiles.removeFile(path + "/" + joiningName)
        } catch {
            throw DataDirectoryError(error)
        }
    }

    /// Returns nil if the file is not valid, and a new nonce is then created.
    private static func nonce(_ bytes: Bytes) -> String? {
        let digits = bytes.dropLast()
        guard bytes.count == 33, bytes.last == 0x0A,
            digits.allSatisfy({ "0123456789abcdef".utf8.contains($0) })
        else { return nil }
        return String(decoding: digits, as: UTF8.self)
    }
}
