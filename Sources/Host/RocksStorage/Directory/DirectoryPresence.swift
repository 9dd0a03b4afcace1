/// Notices that the files of an open store were deleted, moved, replaced or truncated.
///
/// Writes and syncs of an open file succeed even when it has no name. History: (1) the directory of
/// a running node is deleted, (2) the node acknowledges writes for hours, (3) its next start finds
/// none of them.
///
/// The write-ahead log has one file for each memtable that is not flushed, and RocksDB writes to
/// the last of them. It only appends to these files, and reuses none (`RocksTuning`). A start does
/// not flush what it replays, so the files of earlier starts are needed until the first flush.
private import Base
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

        init(_ status: stat) { (device, number) = (status.st_dev, status.st_ino) }
    }

    private struct LogFile: Sendable {
        var inode: Inode
        /// The offset of the last byte that was seen and is not zero. The size would not do.
        /// History: (1) the file is truncated, (2) RocksDB writes at its old offset, (3) the file
        /// is larger than before, and has zeros in the place of its records.
        var lastOffset: Int?
    }

    private struct State: Sendable {
        /// It is weak, because a node that has stopped must close its log.
        weak var log: LogDatabase?
        var dataFolder: Inode?
        /// The number of the log file that this start has created.
        var firstNumber: UInt64?
        /// The older files that have records.
        var replayed: [UInt64] = []
        /// The needed files by their numbers.
        var logFiles: [UInt64: LogFile] = [:]
    }

    private enum Harm: String {
        case displaced = "was deleted, moved or replaced"
        case truncated = "was truncated"
    }

    private struct LogSurvey {
        var openNumber: UInt64
        var harms: [UInt64: Harm] = [:]
    }

    private static let folders = [DataDirectory.logName, DataDirectory.databaseName]
    package static let rescue = "put it back, or run martlet backup now and then replace this store"
    /// Size of a block of the log. Each begins with the header of a record.
    private static let blockBytes = 32 << 10
    /// Offset of the type in such a header, which is never zero. Nor is this byte in the header of
    /// an encrypted file.
    private static let typeOffset = 6

    private let path: String
    /// What each of RocksDB's files has beyond its contents.
    private let headerBytes: Int
    private let state: Mutex<State>
    /// It has its own lock, which is never held while the disk is used.
    private let found = Mutex<String?>(nil)

    package init(of directory: DataDirectory, log: RocksLog) {
        path = directory.path
        headerBytes = directory.keys == nil ? 0 : Int(CROCKS_HEADER_BYTES)
        state = Mutex(State(log: log.database))
    }

    /// The first loss that `findLoss` has returned.
    package var loss: String? { found.withLock { $0 } }

    /// Says why the next start would not find further writes; nil if it would. The first call has
    /// to precede all requests. Blocks.
    package func findLoss() throws(StorageError) -> String? {
        if let loss { return loss }
        let lost = try state.withLock { state throws(StorageError) in
            try naming { () throws(SystemFailure) -> String? in
                if let part = try lostPart(&state) { return "\(part) \(Harm.displaced.rawValue)" }
                let harm = try surveyLog(&state).flatMap { $0.harms[$0.openNumber] }
                return harm.map { "the open file of the Raft log \($0.rawValue)" }
            }
        }
        guard let lost else { return nil }
        found.withLock { $0 = "\(lost) while the node ran" }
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
        if let denied = try naming(deniedFile) {
            return "\(denied) cannot be opened (Permission denied); correct its owner or mode"
        }
        if let loss = try findLoss() { return "\(loss); \(Self.rescue)" }
        var harmed = harmedMark(isEncrypted: engine.dataKeys != nil)
        for database in [log.database.pointer, engine.database.pointer] where harmed == nil {
            guard let name = try calling({ crocks_harmed_file(database, headerBytes, $0) }) else {
                continue
            }
            harmed = String(cString: name)
            rocksdb_free(name)
        }
        if let harmed {
            let harm = access(harmed, F_OK) == 0 ? Harm.truncated.rawValue : "is missing"
            return "\(harmed) \(harm); \(Self.rescue)"
        }
        if let zeroed = try naming(zeroedFile) { return "\(zeroed) is damaged; \(Self.rescue)" }
        return try state.withLock { state throws(StorageError) in
            try naming { () throws(SystemFailure) in try obstacleInLog(&state) }
        }
    }

    /// An open file remains usable when its owner or mode changes, but a start opens it again.
    private func deniedFile() throws(SystemFailure) -> String? {
        var files = [(folder: path, name: "LOCK")]
        for folder in Self.folders.map({ "\(path)/\($0)" }) {
            files += try SystemFiles.names(in: folder).map { (folder, $0) }
        }
        for (folder, name) in files {
            guard let mode = Self.accessOfStart(to: name) else { continue }
            let file = "\(folder)/\(name)"
            if access(file, mode) != 0, errno == EACCES || errno == EPERM { return file }
        }
        return nil
    }

    /// Returns nil for a file that a start does not need.
    private static func accessOfStart(to name: String) -> Int32? {
        if ["LOCK", SyncedMark.name].contains(name) { return R_OK | W_OK }
        let isRead =
            ["CURRENT", "IDENTITY", OwnerMark.name].contains(name) || name.hasPrefix("MANIFEST-")
            || [".sst", ".log"].contains(name.drop(while: \.isNumber))
        return isRead ? R_OK : nil
    }

    /// A file system may keep the size of a file and lose its contents, as in tikv#19963. None of
    /// these files begins with zeros.
    private func zeroedFile() throws(SystemFailure) -> String? {
        let zeros = Bytes(repeating: 0, count: SyncedMark.byteCount)
        for folder in Self.folders.map({ "\(path)/\($0)" }) {
            for name in try SystemFiles.names(in: folder)
            where name == "CURRENT" || name == SyncedMark.name || name.hasPrefix("MANIFEST-") {
                let file = "\(folder)/\(name)"
                do throws(SystemFailure) {
                    let beginning = try SystemFiles.readBeginning(file, bytesMax: zeros.count)
                    if beginning == zeros { return file }
                } catch {
                    // RocksDB has replaced the manifest.
                    guard error.isAbsence else { throw error }
                }
            }
        }
        return nil
    }

    private func harmedMark(isEncrypted: Bool) -> String? {
        var marks: [String] = Self.folders.map { "\(path)/\($0)/\(OwnerMark.name)" }
        if isEncrypted { marks.append("\(path)/\(DataKeys.name)") }
        if let missing = marks.first(where: { access($0, F_OK) != 0 && errno == ENOENT }) {
            return missing
        }
        // A start creates this file if it is missing. Its contents change with every sync.
        let synced = "\(path)/\(DataDirectory.logName)/\(SyncedMark.name)"
        var status = stat()
        return stat(synced, &status) == 0 && status.st_size < SyncedMark.byteCount ? synced : nil
    }

    private func lostPart(_ state: inout State) throws(SystemFailure) -> String? {
        guard try status(of: ".") != nil else { return "the directory" }
        for name in [DataDirectory.identityName] + Self.folders.map({ $0 + "/CURRENT" }) {
            guard try status(of: name) != nil else { return "the file \(name)" }
        }
        let folder = try status(of: DataDirectory.databaseName).map(Inode.init)
        guard state.dataFolder == nil || state.dataFolder == folder else {
            return "the folder \(DataDirectory.databaseName)"
        }
        state.dataFolder = folder
        return nil
    }

    // MARK: The write-ahead log

    private func obstacleInLog(_ state: inout State) throws(SystemFailure) -> String? {
        // This precedes the survey, because RocksDB's next file is empty until it is the open one.
        var filled: [String] = []
        for name in try logNames() where try status(of: name)?.st_size ?? 0 > 0 {
            filled.append(name)
        }
        guard let survey = try surveyLog(&state) else { return nil }
        if let (number, harm) = survey.harms.min(by: { $0.key < $1.key }) {
            return "\(path)/\(Self.name(ofLog: number)) \(harm.rawValue); \(Self.rescue)"
        }
        return filled.filter { Self.number(ofLog: $0) ?? .max > survey.openNumber }.min().map {
            "\(path)/\($0) is not a part of the Raft log, but a start would read it; move it away"
        }
    }

    /// Returns nil if the log is closed, or if a flush has ended meanwhile. RocksDB raises the
    /// oldest number before it deletes a file, so its own deletions are never reported.
    private func surveyLog(_ state: inout State) throws(SystemFailure) -> LogSurvey? {
        let oldestProperty = "rocksdb.min-log-number-to-keep"
        guard let log = state.log, let oldest = property(oldestProperty, of: log),
            let olderCount = property("rocksdb.num-immutable-mem-table", of: log)
        else { return nil }
        let listed = try logNames().compactMap(Self.number(ofLog:))
        // A start takes a number above those of all files that it finds. It keeps empty ones.
        let first = state.firstNumber ?? listed.sorted().suffix(Int(olderCount) + 1).first ?? 0
        // Further files are foreign, such as 20261229.log, or not in use yet.
        let needed = Set(listed).union(state.logFiles.keys).filter { $0 >= max(oldest, first) }
            .sorted().prefix(Int(olderCount) + 1)
        var survey = LogSurvey(openNumber: needed.last ?? oldest)
        if needed.isEmpty { survey.harms[oldest] = .displaced }
        var replayed = state.replayed
        for number in listed where state.firstNumber == nil && number < first {
            let byteCount = try status(of: Self.name(ofLog: number))?.st_size ?? 0
            if byteCount > headerBytes { replayed.append(number) }
        }
        let watched = replayed.filter { $0 >= oldest } + needed
        var files = state.logFiles.filter { watched.contains($0.key) }
        for number in watched {
            survey.harms[number] = try examine(
                Self.name(ofLog: number), &files[number], isOpen: number == survey.openNumber)
        }
        guard property(oldestProperty, of: log) == oldest else { return nil }
        (state.firstNumber, state.replayed, state.logFiles) = (first, replayed, files)
        return survey
    }

    /// Updates what is known of a file, unless it is harmed.
    private func examine(
        _ name: String, _ known: inout LogFile?, isOpen: Bool
    ) throws(SystemFailure) -> Harm? {
        guard let status = try status(of: name) else { return .displaced }
        if isOpen, let known, known.inode != Inode(status) { return .displaced }
        let file = path + "/" + name
        let descriptor = open(file, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else {
            let failure = SystemFailure("open", file)
            guard failure.isAbsence else { throw failure }
            return .displaced
        }
        defer { close(descriptor) }
        func lastOffset(from start: Int, count: Int) throws(SystemFailure) -> Int? {
            guard lseek(descriptor, start, SEEK_SET) >= 0 else {
                throw SystemFailure("lseek", file)
            }
            let bytes = try SystemFiles.readAll(descriptor, file, count)
            return bytes.lastIndex { $0 != 0 }.map { start + $0 }
        }
        let start = max(known?.lastOffset ?? 0, status.st_size - Self.blockBytes)
        let last = try lastOffset(from: start, count: max(1, status.st_size - start))
        // The first header also reveals the truncation of a file that was empty at the last look.
        let header = last ?? 0 >= Self.typeOffset ? Self.typeOffset : nil
        for case let offset? in [header, known?.lastOffset] {
            guard try lastOffset(from: offset, count: 1) != nil else { return .truncated }
        }
        known = LogFile(inode: Inode(status), lastOffset: last ?? known?.lastOffset)
        return nil
    }

    private func property(_ name: String, of log: LogDatabase) -> UInt64? {
        var value: UInt64 = 0
        let result = withExtendedLifetime(log) { rocksdb_property_int(log.pointer, name, &value) }
        return result == 0 ? value : nil
    }

    // MARK: Names, which are relative to the directory

    private func logNames() throws(SystemFailure) -> [String] {
        try SystemFiles.names(in: "\(path)/\(DataDirectory.logName)")
            .filter { $0.hasSuffix(".log") }.map { "\(DataDirectory.logName)/\($0)" }
    }

    private static func name(ofLog number: UInt64) -> String {
        let zeros = String(repeating: "0", count: max(0, 6 - String(number).count))
        return "\(DataDirectory.logName)/\(zeros)\(number).log"
    }

    /// Returns nil for a name that RocksDB would not choose.
    private static func number(ofLog name: String) -> UInt64? {
        UInt64(name.filter(\.isNumber)).flatMap { Self.name(ofLog: $0) == name ? $0 : nil }
    }

    /// Returns nil if there is no such file.
    private func status(of name: String) throws(SystemFailure) -> stat? {
        let file = path + "/" + name
        var status = stat()
        if stat(file, &status) == 0 { return status }
        let failure = SystemFailure("stat", file)
        guard failure.isAbsence || failure.number == ENOTDIR else { throw failure }
        return nil
    }
}
