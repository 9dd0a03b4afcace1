/// The keys of a data directory: their check, their rotation, and the small files that they seal.
package import Base
package import Sealing
package import Storage

extension DataDirectory {
    /// The id of the master key that a start needs; nil for a plain store.
    package var masterKeyID: UInt64? { keys?.masterID }

    /// Fails unless these master keys open the store. Only reads.
    package static func check(
        _ masterKeys: KeyRing?, for identity: StoreIdentity, in path: String
    ) throws(DataDirectoryError) {
        _ = try DataKeys.of(identity, in: path, master: masterKeys)
    }

    /// Seals the data keys with the first master key, if another one has sealed them. New files
    /// then get a new data key, which the old master key has never protected.
    static func rotate(
        _ keys: DataKeys, to master: KeyRing, in path: String, _ reserve: DiskReserve,
        under lock: DirectoryLock
    ) throws(DataDirectoryError) -> DataKeys {
        guard keys.masterID != master.current.id else { return keys }
        let space = try inDirectory { () throws(SystemFailure) in try fileSystemSpace(at: path) }
        if space.free < bytesToStart || space.freeFiles ?? .max < filesToStart {
            do throws(StorageError) {
                try reserve.giveBack()
            } catch {
                throw .failed(path: path, reason: error.reason)
            }
        }
        let ring = KeyRing(.random(), earlier: keys.ring.all)
        return try DataKeys.write(ring, in: path, master: master, under: lock)
    }

    /// Seals the keys of the copies in `recovered/` with the first master key, so that they stay
    /// readable when the others are destroyed.
    /// - Returns: the failures. The store does not need its copies, so they prevent no start.
    package func resealCopies(with master: KeyRing, now: WallTime) -> [DataDirectoryError] {
        Self.resealCopies(in: path, with: master, now: now)
    }

    private static func resealCopies(
        in path: String, with master: KeyRing, now: WallTime
    ) -> [DataDirectoryError] {
        let folders: [String]
        do throws(SystemFailure) {
            folders = try finishedCopies(in: path)
        } catch {
            return [DataDirectoryError(error)]
        }
        return folders.flatMap { folder in
            do throws(DataDirectoryError) {
                if try DataKeys.read(in: folder, master: master).masterID != master.current.id {
                    let lock = try DirectoryLock(folder, now: now)
                    let ring = try DataKeys.read(in: folder, master: master).ring
                    try DataKeys.write(ring, in: folder, master: master, under: lock)
                }
                return resealCopies(in: folder, with: master, now: now)
            } catch {
                return [error]
            }
        }
    }

    /// Returns the contents of a small file of this store, which is sealed unless that is plain.
    package func unseal(_ stored: Bytes, from file: String) throws(StorageError) -> Bytes {
        try keys?.ring.unseal(stored, from: file) ?? stored
    }

    /// Returns nil if there is no such file.
    func readSealed(_ name: String) throws(StorageError) -> Bytes? {
        guard let stored = try read(name) else { return nil }
        return try unseal(stored, from: path + "/" + name)
    }
}

extension KeyRing {
    /// A file is sealed under its name without the folder, so that the store can be moved.
    func unseal(_ stored: Bytes, from file: String) throws(StorageError) -> Bytes {
        do throws(SealError) {
            return try unseal(stored, name: SystemFiles.name(of: file))
        } catch {
            throw .corrupt("the file \(file) is damaged, or is not sealed with a key of this store")
        }
    }
}

extension SystemFiles {
    /// - Parameter keys: they seal the file; nil for a plain store.
    static func replace(
        _ name: String, in folder: String, with bytes: Bytes, keys: KeyRing?
    ) throws(SystemFailure) {
        try replace(name, in: folder, with: keys?.seal(bytes, name: name) ?? bytes)
    }
}
