/// Reads the small files of a running store as its next start would. They are only ever replaced as
/// a whole, so no write of the node can make them look damaged.
package import Sealing
package import Storage

extension DataDirectory {
    /// Throws `corrupt` with the reason for which a start would refuse them. Blocks.
    package func checkSmallFiles() throws(StorageError) {
        do throws(DataDirectoryError) {
            _ = try Self.readIdentity(path)
        } catch {
            throw .init(error)
        }
        try checkOwner()
        _ = try readFounding()
        _ = try readLineage()
        _ = try readTokens()
        _ = try readPeerSecret()
    }

    /// Throws `corrupt` unless these master keys open the store. Blocks.
    package func checkKeys(_ master: KeyRing) throws(StorageError) {
        do throws(DataDirectoryError) {
            try Self.check(master, for: identity, in: path)
        } catch {
            throw .init(error)
        }
    }
}

extension StorageError {
    fileprivate init(_ error: DataDirectoryError) {
        switch error {
        case .corrupt(let path, let detail): self = .corrupt("\(path): \(detail)")
        case .keyMismatch: self = .corrupt("the key file lacks the key of this store")
        case .unwritable(let path, let reason), .full(let path, let reason),
            .failed(let path, let reason):
            self = .unreadable("\(path): \(reason)")
        case .inUse, .newerFormat, .newerFeature, .olderFormat, .belongsToOther, .notDirectory,
            .recovering:
            self = .corrupt("its file \(DataDirectory.identityName) was deleted or replaced")
        }
    }
}
