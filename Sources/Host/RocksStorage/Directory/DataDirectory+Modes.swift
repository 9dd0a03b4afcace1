/// Keeps other users of the machine out of a data directory.
///
/// The commands create new files under a strict umask. This corrects the rest: a folder that the
/// operator has created, a copied store, and the files that RocksDB wrote for earlier releases.
private import Glibc

extension DataDirectory {
    /// Files that Martlet has not written keep their modes. So does a folder of another user, such
    /// as the root of a volume, whose contents are private all the same.
    static func makePrivate(_ path: String) throws(DataDirectoryError) {
        try inDirectory { () throws(SystemFailure) in
            let files = try StoredFile.all(in: path, copies: [])
            let folders = Set(files.map { SystemFiles.parent(of: $0.path) })
            let own = files.filter { $0.treatment != .foreign }.map(\.path)
            for name in folders.sorted() + own {
                var status = stat()
                // A link may lead nowhere.
                guard stat(name, &status) == 0, status.st_mode & othersBits != 0,
                    geteuid() == 0 || geteuid() == status.st_uid
                else { continue }
                guard chmod(name, status.st_mode & ~(S_IFMT | othersBits)) == 0 else {
                    throw SystemFailure("chmod", name)
                }
            }
        }
    }

    /// The rights of the group and of all other users.
    private static let othersBits: mode_t = 0o077

    /// Applies to the whole process, because RocksDB has no option for the mode of its files.
    package static func keepNewFilesPrivate() { umask(othersBits) }
}
