/// Notices that the files of an open store were deleted, moved or replaced.
///
/// Writes and syncs of an open file succeed even when it has no name. History: (1) the directory of
/// a running node is deleted, (2) the node acknowledges writes for hours, (3) its next start finds
/// none of them.
private import CRocksDB
private import CRocksExtras
private import Glibc
package import Storage
private import Synchronization

package final class DirectoryPresence: Sendable {
    /// Only open files are compared by it, because their inodes cannot be reused.
    private struct Inode: Equatable, Sendable {
        var device: dev_t
        var number: ino_t
    }

    private struct State: Sendable {
        var dataFolder: Inode?
        /// The newest file of the write-ahead log. RocksDB deletes it only if it has a later one.
        var openLog: (number: UInt64, inode: Inode)?
    }

    private static let folders = [DataDirectory.logName, DataDirectory.databaseName]

    private let path: String
    private let state = Mutex(State())
    /// It has its own lock, which is never held while the disk is used.
    private let found = Mutex<String?>(nil)

    package init(of directory: DataDirectory) { path = directory.path }

    /// The first loss that `findLoss` has returned.
    package var loss: String? { found.withLock { $0 } }

    /// Says why the next start would not find further writes; nil if it would. The first call has
    /// to precede all requests. Blocks.
    package func findLoss() throws(StorageError) -> String? {
        if let loss { return loss }
        let lost = try state.withLock { state throws(StorageError) in
            try naming { () throws(SystemFailure) in
                // A listing may miss both files while RocksDB replaces one by the other.
                try lostPart(&state) == nil ? nil : lostPart(&state)
            }
        }
        guard let lost else { return nil }
        found.withLock { $0 = "\(lost) was deleted, moved or replaced while the node ran" }
        return loss
    }

    /// Says why the next start would fail although the store still works, with the next step. The
    /// node keeps running then, because its open files may be the only copy. Blocks.
    package func obstacleToStart(_ log: RocksLog, _ engine: RocksEngine) throws(StorageError)
        -> String?
    {
        for folder in [path] + Self.folders.map({ "\(path)/\($0)" })
        where access(folder, R_OK | W_OK | X_OK) != 0 {
            let reason = SystemFailure("access", folder).reason
            return "\(folder) cannot be written (\(reason)); correct its owner, mode or mount"
        }
        let marks: [String] = Self.folders.map { "\(path)/\($0)/\(OwnerMark.name)" }
        var missing: String? = marks.first { access($0, F_OK) != 0 && errno == ENOENT }
        for database in [log.database.pointer, engine.database.pointer] where missing == nil {
            guard let name = try calling({ crocks_missing_file(database, $0) }) else { continue }
            missing = String(cString: name)
            rocksdb_free(name)
        }
        return missing.map {
            "\($0) is missing; put it back, or run martlet backup now and then replace this store"
        }
    }

    private func lostPart(_ state: inout State) throws(SystemFailure) -> String? {
        guard try inode(of: ".") != nil else { return "the directory" }
        for name in [DataDirectory.identityName] + Self.folders.map({ $0 + "/CURRENT" }) {
            guard try inode(of: name) != nil else { return "the file \(name)" }
        }
        let folder = try inode(of: DataDirectory.databaseName)
        guard state.dataFolder == nil || state.dataFolder == folder else {
            return "the folder \(DataDirectory.databaseName)"
        }
        state.dataFolder = folder
        let logs = try SystemFiles.names(in: "\(path)/\(DataDirectory.logName)")
            .filter { $0.hasSuffix(".log") }
            .compactMap { name in UInt64(name.dropLast(4)).map { (number: $0, name: name) } }
        guard let newest = logs.max(by: { $0.number < $1.number }),
            let inode = try inode(of: "\(DataDirectory.logName)/\(newest.name)"),
            state.openLog.map({ $0.number < newest.number || $0.inode == inode }) ?? true
        else { return "the open file of the Raft log" }
        state.openLog = (newest.number, inode)
        return nil
    }

    /// Returns nil if there is no such file.
    private func inode(of name: String) throws(SystemFailure) -> Inode? {
        let file = path + "/" + name
        var status = stat()
        if stat(file, &status) == 0 { return Inode(device: status.st_dev, number: status.st_ino) }
        let failure = SystemFailure("stat", file)
        guard failure.isAbsence || failure.number == ENOTDIR else { throw failure }
        return nil
    }
}
