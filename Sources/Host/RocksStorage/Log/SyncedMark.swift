/// Records separately how far the Raft log was synced, so that a start detects a missing end.
///
/// RocksDB treats zeros, and the end of the existing files, as the end of the log. It therefore
/// silently accepts the loss of complete records at the end, as if a crash had truncated
/// unacknowledged data. Only a separately stored position distinguishes the two cases
/// (docs/dev/bugs-of-other-systems.md row 71). History: (1) the last twelve records of a store had
/// become zeros, and another store was down, (2) the first one started and voted, (3) ten
/// acknowledged writes were lost.
///
/// The file `SYNCED` contains the sequence number of the last record and is written after each
/// sync. It is not synced with each write: it is exact after the process is killed, and after a
/// power failure it can lack the progress since the last `persist`. It can be behind the log, but
/// never ahead of it. The numbers are RocksDB's. They increase by one with each change and continue
/// after a restart from the last change that was found (the manifest contains the number of the
/// newest table, not of the newest write).
///
/// Without the file the log is accepted without this check, so an operator can delete it as a last
/// resort. One case is not detected: the loss of the end of an older log file whose successor is
/// complete. Missing entries leave a gap there, which is detected, but a missing vote does not.
internal import Base
private import Glibc
internal import Storage
private import Synchronization

final class SyncedMark: Sendable {
    static let name = "SYNCED"
    static let byteCount = 16
    /// A value in place of a number: the log is known to lack entries.
    private static let lost = UInt64.max

    private let path: String
    private let descriptor: Int32
    private let persisted: Mutex<UInt64>
    private let noted: Atomic<UInt64>

    /// Opens the file for writing. The log has reached `sequence`.
    init(in folder: String, at sequence: UInt64) throws(StorageError) {
        let path = folder + "/" + Self.name
        self.path = path
        persisted = Mutex(0)
        noted = Atomic(sequence)
        descriptor = try naming { () throws(SystemFailure) in
            // The file is created and synced first, so that later writes only replace its contents.
            if try !SystemFiles.names(in: folder).contains(Self.name) {
                try SystemFiles.replace(Self.name, in: folder, with: Self.encode(sequence))
            }
            let descriptor = open(path, O_WRONLY | O_CLOEXEC)
            guard descriptor >= 0 else { throw SystemFailure("open", path) }
            return descriptor
        }
        try note(sequence)
    }

    deinit { close(descriptor) }

    /// Syncs the log files before RocksDB opens them. A killed process may have left records that
    /// are not synced. RocksDB reads them like the others, so they have to be on disk too.
    static func syncFiles(in folder: String) throws(StorageError) {
        do throws(SystemFailure) {
            for name in try SystemFiles.names(in: folder) where name.hasSuffix(".log") {
                let path = folder + "/" + name
                let descriptor = open(path, O_RDONLY | O_CLOEXEC)
                guard descriptor >= 0 else { throw SystemFailure("open", path) }
                defer { close(descriptor) }
                guard fsync(descriptor) == 0 else { throw SystemFailure("fsync", path) }
            }
        } catch {
            // Opening the database reports what is missing.
            if error.isAbsence { return }
            throw StorageError(error)
        }
    }

    /// Refuses a log that ends at `sequence` but was synced further.
    static func check(in folder: String, found sequence: UInt64) throws(StorageError) {
        let bytes = try naming { () throws(SystemFailure) -> Bytes? in
            guard try SystemFiles.names(in: folder).contains(name) else { return nil }
            return try SystemFiles.read(folder + "/" + name)
        }
        guard let bytes else { return }
        guard let expected = decode(bytes) else {
            throw .truncated(
                "the Raft log in \(folder) may have lost its end: the file \(name), "
                    + "which records its synced end, is damaged")
        }
        guard expected != lost else {
            throw .truncated(
                "the Raft log in \(folder) has lost entries that it had acknowledged, as the "
                    + "leader has told")
        }
        guard sequence >= expected else {
            throw .truncated(
                "the Raft log in \(folder) has lost its end: change \(expected) was on disk, and "
                    + "it ends with \(sequence); what was acknowledged in between is gone")
        }
    }

    /// The last synced sequence number; 0 after a loss.
    var position: UInt64 {
        let sequence = noted.load(ordering: .acquiring)
        return sequence == Self.lost ? 0 : sequence
    }

    // Hot path: after every sync.
    func note(_ sequence: UInt64) throws(StorageError) {
        let bytes = Self.encode(sequence)
        try naming { () throws(SystemFailure) in
            while pwrite(descriptor, bytes, bytes.count, 0) != bytes.count {
                guard errno == EINTR else { throw SystemFailure("write", path) }
            }
        }
        noted.store(sequence, ordering: .releasing)
    }

    /// Syncs the file, so that the noted position survives a power failure. Can be called from any
    /// thread.
    func persist() throws(StorageError) {
        try persisted.withLock { persisted throws(StorageError) in
            let noted = noted.load(ordering: .acquiring)
            guard noted != persisted else { return }
            try naming { () throws(SystemFailure) in
                guard fdatasync(descriptor) == 0 else { throw SystemFailure("fdatasync", path) }
            }
            persisted = noted
        }
    }

    /// Changes only the time of the file, which is enough to make a sync reach the disk.
    func touch() throws(StorageError) {
        try naming { () throws(SystemFailure) in
            guard futimens(descriptor, nil) == 0, fsync(descriptor) == 0 else {
                throw SystemFailure("fsync", path)
            }
        }
    }

    /// Makes every start refuse this log.
    func noteLoss() throws(StorageError) {
        try note(Self.lost)
        try persist()
    }

    /// The number and its complement, 8 bytes each, big-endian.
    private static func encode(_ sequence: UInt64) -> Bytes {
        var bytes = Bytes()
        bytes.reserveCapacity(byteCount)
        bytes.appendUInt64(sequence)
        bytes.appendUInt64(~sequence)
        return bytes
    }

    private static func decode(_ bytes: Bytes) -> UInt64? {
        var cursor = ByteCursor(bytes)
        do throws(DecodeError) {
            let sequence = try cursor.readUInt64("a number")
            let complement = try cursor.readUInt64("its complement")
            try cursor.expectEnd()
            return complement == ~sequence ? sequence : nil
        } catch {
            return nil
        }
    }
}
