/// The files of a data directory, and how an encrypted store keeps each of them.
///
/// A new kind of file needs a line here, and is sealed unless it has to be read without a key.
private import Glibc

struct StoredFile {
    enum Treatment {
        /// It has no keys, values or secrets.
        case plain
        /// It is RocksDB's, and encrypted by `RocksFiles`.
        case encrypted
        case sealed
        case sealedByLine
        /// The report of a recovery, which stays plain but names no keys.
        case report
        /// An info log of RocksDB, or the remains of a crash. No start needs it.
        case dropped
        /// Martlet has not written it, and leaves it alone.
        case foreign
    }

    let path: String
    let treatment: Treatment
    let byteCount: UInt64
    /// Whether its space stays in use when it is replaced.
    let hasOtherLinks: Bool

    private static let eventsName = "events"

    /// Lists a directory without its `copies`, which are directories of their own.
    static func all(in folder: String, copies: [String]) throws(SystemFailure) -> [StoredFile] {
        var files: [StoredFile] = []
        var pending = try SystemFiles.names(in: folder).map { [$0] }
        let isCopy = pending.contains([DataDirectory.reportName])
        while let parts = pending.popLast() {
            let path = ([folder] + parts).joined(separator: "/")
            guard !copies.contains(path) else { continue }
            var status = stat()
            guard stat(path, &status) == 0 || lstat(path, &status) == 0 else {
                throw SystemFailure("stat", path)
            }
            if status.st_mode & S_IFMT == S_IFDIR, isOwnFolder(parts) {
                pending += try SystemFiles.names(in: path).map { parts + [$0] }
                continue
            }
            files.append(
                StoredFile(
                    path: path, treatment: treatment(of: parts, isCopy),
                    byteCount: UInt64(status.st_size),
                    hasOtherLinks: status.st_nlink > 1))
        }
        return files
    }

    private static func isOwnFolder(_ parts: [String]) -> Bool {
        switch parts[0] {
        case DataDirectory.databaseName, DataDirectory.logName, DataDirectory.copiesName,
            eventsName:
            parts.count == 1
        case DataDirectory.snapshotsName: parts.count <= 2
        default: false
        }
    }

    /// - Parameter parts: the path within the directory.
    private static func treatment(of parts: [String], _ isCopy: Bool) -> Treatment {
        let (folders, name) = (parts.dropLast(), parts[parts.count - 1])
        if name.hasSuffix(SystemFiles.freshSuffix) {
            let replaced = String(name.dropLast(SystemFiles.freshSuffix.count))
            return treatment(of: folders + [replaced], isCopy) == .foreign ? .foreign : .dropped
        }
        switch folders.first {
        case nil: return treatment(atTop: name, isCopy)
        case eventsName: return ["current", "previous"].contains(name) ? .sealedByLine : .foreign
        case DataDirectory.copiesName: return name == DataDirectory.copyName ? .dropped : .foreign
        default: return treatment(besideTables: name)
        }
    }

    private static func treatment(atTop name: String, _ isCopy: Bool) -> Treatment {
        switch name {
        case DataDirectory.identityName, DataDirectory.foundingName, DataDirectory.joiningName,
            DataDirectory.clusterName, DataDirectory.storesName, DataDirectory.lineageName,
            DataDirectory.movedName, DataDirectory.removalName, DataDirectory.nextName,
            DirectoryLock.name, DiskReserve.name, DataKeys.name, "lost+found":
            .plain
        case DataDirectory.tokensName, DataDirectory.peerSecretName: .sealed
        case DataDirectory.reportName: .report
        // Only a copy has descriptions. Elsewhere an operator has saved them.
        default: isCopy && name.filter { !$0.isNumber } == "store.json" ? .sealed : .foreign
        }
    }

    private static func treatment(besideTables name: String) -> Treatment {
        switch name.filter({ !$0.isNumber }) {
        case ".sst", ".sst.in", ".blob", ".log", "MANIFEST-", "OPTIONS-", "CURRENT", "IDENTITY":
            .encrypted
        case "LOG", "LOG.old.", ".dbtmp", "OPTIONS-.dbtmp": .dropped
        case SnapshotFiles.recordName: .sealed
        case "LOCK", OwnerMark.name, SyncedMark.name, "lost+found": .plain
        default: .foreign
        }
    }
}
