/// Checks what opening a data directory would find, without creating, writing or waiting.
package import Storage

extension DataDirectory {
    package enum Finding: Hashable, Sendable {
        /// A node that starts here creates a new cluster.
        case empty
        case store(StoreIdentity)
    }

    /// Whether an existing folder contains a store, even an incomplete one.
    package static func holdsStore(_ path: String) throws(DataDirectoryError) -> Bool {
        try readIdentity(path) != nil
    }

    /// The entries of a folder except those of a new file system; empty if the folder does not
    /// exist.
    package static func names(in path: String) throws(StorageError) -> [String] {
        do throws(SystemFailure) {
            return try SystemFiles.names(in: path).filter { $0 != "lost+found" }
        } catch {
            if error.isAbsence { return [] }
            throw StorageError(error)
        }
    }

    /// Inspects an existing folder. It fails with the same errors as opening it.
    package static func inspect(_ path: String) throws(DataDirectoryError) -> Finding {
        let identity = try readIdentity(path)
        _ = try DirectoryLock(sharing: path)
        if try readNext(path) != nil { throw .recovering(path: path) }
        return identity.map { .store($0) } ?? .empty
    }
}
