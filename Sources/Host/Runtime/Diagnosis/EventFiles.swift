/// The two files of `events/`, with one event per line. When `current` is full, it replaces
/// `previous`. All functions block.
///
/// Paths begin at a descriptor of the data directory, so nothing is ever written into a directory
/// that has taken its place.
internal import Base
private import Glibc
internal import RocksStorage
internal import Synchronization
internal import Terminal

final class EventFiles: Sendable {
    struct Failure: Error, CustomStringConvertible {
        let number = errno
        var description: String { String(cString: strerror(number)) }
    }

    private static let (folder, current, previous) = ("events", "events/current", "events/previous")
    /// A hundred events usually fit into one read.
    private static let readBytes = 64 << 10
    private static let lineEnd = UInt8(ascii: "\n")

    private let directory: Int32
    private let fileBytes: Int
    /// Keeps a reader from opening the same file under both names.
    private let renaming = Mutex(())

    init(in path: String, fileBytes: Int) throws(Failure) {
        directory = try Self.check(open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC))
        self.fileBytes = fileBytes
    }

    deinit { close(directory) }

    /// Appends all lines or none. One thread at a time may call this and `sync`.
    func append(_ lines: [Bytes]) throws(Failure) {
        var bytes = Bytes(lines.joined(separator: [Self.lineEnd])) + [Self.lineEnd]
        var status = stat()
        if fstatat(directory, Self.current, &status, 0) != 0 {
            // History without this check: (1) an operator empties the directory of a running node,
            // (2) the event about it creates the folder, (3) the next start finds foreign files.
            try Self.check(faccessat(directory, DataDirectory.identityName, F_OK, 0))
            guard mkdirat(directory, Self.folder, 0o700) == 0 || errno == EEXIST else {
                throw Failure()
            }
        } else if status.st_size > 0, status.st_size + bytes.count > fileBytes {
            try sync()
            try renaming.withLock { _ throws(Failure) in
                _ = try Self.check(renameat(directory, Self.current, directory, Self.previous))
            }
        }
        let flags = O_RDWR | O_APPEND | O_CREAT | O_CLOEXEC
        let file = try Self.check(openat(directory, Self.current, flags, 0o600))
        defer { close(file) }
        let size = try Self.check(lseek(file, 0, SEEK_END))
        var last = Self.lineEnd
        if size > 0 {
            try Self.check(pread(file, &last, 1, size - 1))
        } else {
            for folder in [Self.folder, "."] { try sync(folder) }
        }
        // A crash may have torn the last line.
        if last != Self.lineEnd { bytes.insert(Self.lineEnd, at: 0) }
        if writeAll(bytes, to: file) { return }
        let failure = Failure()
        try Self.check(ftruncate(file, size))
        throw failure
    }

    func sync(_ path: String = current) throws(Failure) {
        let file = try Self.check(openat(directory, path, O_RDONLY | O_CLOEXEC))
        defer { close(file) }
        try Self.check(fsync(file))
    }

    /// Visits the lines from the newest to the oldest, while `visit` returns true.
    func readBackwards(_ visit: (Bytes) -> Bool) throws(Failure) {
        var files: [Int32] = []
        defer { for file in files { close(file) } }
        try renaming.withLock { _ throws(Failure) in
            for path in [Self.current, Self.previous] {
                let file = openat(directory, path, O_RDONLY | O_CLOEXEC)
                if file >= 0 || errno != ENOENT { files.append(try Self.check(file)) }
            }
        }
        for file in files {
            var end = try Self.check(lseek(file, 0, SEEK_END))
            // The part of a line whose beginning has not been read.
            var tail = Bytes()
            while end > 0 {
                var piece = Bytes(repeating: 0, count: min(end, Self.readBytes))
                end -= piece.count
                try Self.check(pread(file, &piece, piece.count, end))
                var lines = (piece + tail).split(
                    separator: Self.lineEnd, omittingEmptySubsequences: false)
                if end > 0 { tail = Bytes(lines.removeFirst().prefix(Self.readBytes)) }
                for line in lines.reversed() where !line.isEmpty && !visit(Bytes(line)) { return }
            }
        }
    }

    @discardableResult
    private static func check<Number: SignedInteger>(_ result: Number) throws(Failure) -> Number {
        guard result >= 0 else { throw Failure() }
        return result
    }
}
