/// The lock of a data directory: flock(2) on the file `LOCK`, which describes the process that
/// holds it.
///
/// The kernel releases the lock when the process ends, so the text alone means nothing. The name,
/// purpose and fields of the file are frozen, so that later releases can name the process that uses
/// the directory.
internal import Base
private import Glibc

final class DirectoryLock: Sendable {
    static let name = "LOCK"
    private static let commandBytesMax = 256

    /// -1 if there is no lock file.
    private let descriptor: Int32

    /// Locks the directory at once, or fails with the process that holds it.
    init(_ folder: String, now: WallTime) throws(DataDirectoryError) {
        let path = folder + "/" + Self.name
        descriptor = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw DataDirectoryError(SystemFailure("create", path)) }
        try Self.take(descriptor, LOCK_EX, in: folder)
        do throws(SystemFailure) {
            guard ftruncate(descriptor, 0) == 0 else { throw SystemFailure("truncate", path) }
            let command = try Self.command()
            let text = "pid: \(getpid())\nsince: \(now.milliseconds)\ncommand: \(command)\n"
            try SystemFiles.writeAll(descriptor, path, Bytes(text.utf8))
        } catch {
            throw DataDirectoryError(error)
        }
    }

    /// Takes a shared lock for read-only access, without writing to the file. Several readers can
    /// hold it. Without a lock file no process has ever used the directory, and no lock is needed.
    init(sharing folder: String) throws(DataDirectoryError) {
        let path = folder + "/" + Self.name
        descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else {
            if errno == ENOENT { return }
            throw DataDirectoryError(SystemFailure("open", path))
        }
        try Self.take(descriptor, LOCK_SH, in: folder)
    }

    private static func take(
        _ descriptor: Int32, _ kind: Int32, in folder: String
    ) throws(DataDirectoryError) {
        let path = folder + "/" + name
        while flock(descriptor, kind | LOCK_NB) != 0 {
            if errno == EINTR { continue }
            guard errno == EWOULDBLOCK else {
                throw DataDirectoryError(SystemFailure("lock", path))
            }
            throw .inUse(path: folder, holder: try readHolder(descriptor, path))
        }
    }

    /// Releases the lock explicitly: a child process that is just starting still has a copy of the
    /// descriptor, which would keep the lock after `close`.
    deinit {
        guard descriptor >= 0 else { return }
        _ = flock(descriptor, LOCK_UN)
        close(descriptor)
    }

    /// Returns nil if the holder has not yet written its description, or is not Martlet.
    private static func readHolder(
        _ descriptor: Int32, _ path: String
    ) throws(DataDirectoryError) -> DataDirectoryError.Holder? {
        let bytes: Bytes
        do throws(SystemFailure) {
            bytes = try SystemFiles.readAll(descriptor, path, 4096)
        } catch {
            throw DataDirectoryError(error)
        }
        var fields: [Substring: Substring] = [:]
        for line in String(decoding: bytes, as: UTF8.self).split(separator: "\n") {
            let parts = line.split(separator: " ", maxSplits: 1)
            if parts.count == 2 { fields[parts[0]] = parts[1] }
        }
        guard let pid = fields["pid:"].flatMap({ Int32($0) }),
            let since = fields["since:"].flatMap({ UInt64($0) })
        else { return nil }
        return DataDirectoryError.Holder(
            pid: pid, since: WallTime(milliseconds: since),
            command: fields["command:"].map(String.init) ?? "")
    }

    /// The command line of this process as one printable line.
    private static func command() throws(SystemFailure) -> String {
        let bytes = try SystemFiles.readBeginning(
            "/proc/self/cmdline", bytesMax: commandBytesMax)
        let words = bytes.map { $0 < 0x20 || $0 == 0x7F ? UInt8(ascii: " ") : $0 }
        return String(decoding: words.reversed().drop { $0 == 0x20 }.reversed(), as: UTF8.self)
    }
}
