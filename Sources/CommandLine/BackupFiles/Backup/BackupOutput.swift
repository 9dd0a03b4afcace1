/// Where `martlet backup` writes. A file is written under another name, and gets its own only when
/// it is complete and on the disk. Only its owner may read it, because it has all the data.
package import Base
package import CommandSupport
internal import Glibc
internal import Settings
internal import Terminal

/// The unfinished file, which the handler of a signal removes. It is set before that is installed.
nonisolated(unsafe) private var unfinished: UnsafeMutablePointer<CChar>?

package final class BackupOutput: BackupSink {
    private let file: OutputFile
    private let descriptor: Int32
    /// The temporary name and the final one; nil for a pipe or a device.
    private var names: (part: String, whole: String)?

    private static let elsewhere = "martlet backup FILE   # somewhere else"

    /// - Parameter path: `-` is standard output.
    package init(_ path: String) throws(CommandFailure) {
        file = OutputFile(path: path)
        // A closed pipe is an error, and must not end the command as if it had succeeded.
        signal(SIGPIPE, SIG_IGN)
        var status = stat()
        if path == "-" || path == "/dev/stdout" {
            descriptor = STDOUT_FILENO
            // The shell has created the file under its umask. One of another user, or on a file
            // system without modes, stays as it is.
            if fstat(descriptor, &status) == 0, status.st_mode & S_IFMT == S_IFREG,
                fchmod(descriptor, status.st_mode & 0o700) != 0, errno != EPERM, errno != ENOTSUP
            {
                throw file.failure(.last, elsewhere: Self.elsewhere)
            }
        } else if stat(path, &status) == 0, status.st_mode & S_IFMT != S_IFREG {
            descriptor = open(path, O_WRONLY | O_CLOEXEC | O_NOCTTY)
        } else {
            let whole = resolvedPath(path) ?? path
            let part = "\(whole).\(getpid())-\(UInt32.random(in: 0 ... .max)).part"
            Self.removeAtSignal(part)
            descriptor = open(part, O_WRONLY | O_CLOEXEC | O_CREAT | O_EXCL, 0o600)
            if descriptor >= 0 { names = (part, whole) }
        }
        guard descriptor >= 0 else { throw failure() }
    }

    private static func removeAtSignal(_ path: String) {
        unfinished = strdup(path)
        for number in [SIGINT, SIGTERM, SIGHUP] {
            let before = signal(number) { number in
                if let unfinished { unlink(unfinished) }
                leave(bySignal: number)
            }
            // nohup, and a shell's background job, start with a signal ignored.
            if unsafeBitCast(before, to: Int.self) == unsafeBitCast(SIG_IGN, to: Int.self) {
                signal(number, SIG_IGN)
            }
        }
    }

    package var showsProgress: Bool { true }

    package func write(_ bytes: Bytes) throws(CommandFailure) {
        guard writeAll(bytes, to: descriptor) else { throw failure() }
    }

    package func complete() throws(CommandFailure) {
        guard let (part, whole) = names else { return }
        guard fsync(descriptor) == 0, close(descriptor) == 0, rename(part, whole) == 0 else {
            throw failure()
        }
        names = nil
        let folder = whole.lastIndex(of: "/").map { String(whole[...$0]) } ?? "."
        let directory = open(folder, O_RDONLY | O_CLOEXEC | O_DIRECTORY)
        // A folder may be writable and not readable, and some file systems cannot sync one.
        guard directory >= 0 else { return }
        defer { close(directory) }
        guard fsync(directory) == 0 || errno == EINVAL else { throw failure() }
    }

    /// Removes the file, unless it is complete.
    package func discard() {
        if let names { unlink(names.part) }
    }

    private func failure() -> CommandFailure {
        file.failure(.last, elsewhere: Self.elsewhere)
    }
}
