/// The files that tell a directory from its copies.
///
/// LINEAGE begins with the identity that the file system has given to this very file, so a copy
/// does not match its contents. With an empty file MOVED an operator declares that a copy is the
/// only and the newest one.
package import Base
private import CRocksExtras
package import Storage

extension DataDirectory {
    package static let lineageName = "LINEAGE"
    package static let movedName = "MOVED"

    /// Returns nil before the first start of a program that writes it.
    package func readLineage() throws(StorageError) -> (record: Bytes, isCopy: Bool)? {
        guard let file = try checked(read(Self.lineageName), Self.lineageName) else { return nil }
        let identity = try naming { () throws(SystemFailure) in
            try Self.identity(ofFile: path + "/" + Self.lineageName)
        }
        return (Bytes(file.dropFirst(identity.count)), !file.starts(with: identity))
    }

    /// Blocks.
    package func writeLineage(_ record: Bytes) throws(StorageError) {
        try naming { () throws(SystemFailure) in
            try SystemFiles.replace(Self.lineageName, in: path) { fresh throws(SystemFailure) in
                let contents = try Self.identity(ofFile: fresh) + record
                return contents + Self.checksum(of: contents)
            }
        }
    }

    /// Returns whether the file MOVED exists, and removes it, so that no later copy has it.
    package func takeMoveConfirmation() throws(StorageError) -> Bool {
        try naming { () throws(SystemFailure) in
            guard try SystemFiles.names(in: path).contains(Self.movedName) else { return false }
            try SystemFiles.removeFile(path + "/" + Self.movedName)
            return true
        }
    }

    private static func identity(ofFile path: String) throws(SystemFailure) -> Bytes {
        let number = crocks_file_identity(path)
        guard number != 0 else { throw SystemFailure("stat", path) }
        var bytes = Bytes()
        bytes.appendUInt64(number)
        return bytes
    }
}
