/// Where `--file` puts a value.
///
/// A plain file is replaced by a rename if the new file equals the old one in all but its content.
/// Otherwise (another owner, a second hard link, a mount, rights beyond the mode) it is overwritten
/// in place, as a shell does it. A pipe or a device is written to, until the time-out of the
/// command. Extended attributes are not checked.
package import Base
internal import Glibc
internal import Settings
internal import Terminal

package struct OutputFile {
    /// The path that the user gave.
    package let path: String

    /// How often to check whether a named pipe has a reader.
    private static let readerInterval = Duration.milliseconds(10)

    package init(path: String) { self.path = path }

    package func write(
        _ bytes: Bytes, until deadline: ContinuousClock.Instant
    ) -> Result<Void, SystemError> {
        // Opening a standard stream again would truncate a file, and fails for a socket.
        if let stream = standardStream {
            return fill(stream, bytes, until: deadline)
        }
        var status = stat()
        guard stat(path, &status) == 0 else {
            // As in a shell, writing to a dangling symbolic link creates its target.
            return lstat(path, &status) == 0
                ? overwrite(path, bytes, O_CREAT) : replace(path, bytes, nil)
        }
        switch status.st_mode & S_IFMT {
        case S_IFREG:
            // The target is replaced, so that a symbolic link is kept.
            let target = resolvedPath(path) ?? path
            // A rename would also replace a read-only file.
            guard faccessat(AT_FDCWD, target, W_OK, AT_EACCESS) == 0 else { return .failure(.last) }
            guard OutputFile.isReplaceable(status) else { return overwrite(target, bytes) }
            return replace(target, bytes, status)
        case S_IFDIR: return .failure(SystemError(number: EISDIR))
        case S_IFSOCK: return .failure(SystemError(number: ENOTSOCK))
        case S_IFIFO: return feed(bytes, untilRead: true, until: deadline)
        default: return feed(bytes, untilRead: false, until: deadline)
        }
    }

    private var standardStream: Int32? {
        switch path {
        case "-", "/dev/stdout": STDOUT_FILENO
        case "/dev/stderr": STDERR_FILENO
        default: path.hasPrefix("/dev/fd/") ? Int32(path.dropFirst(8)) : nil
        }
    }

    /// With an access control list the bits of the group are the mask of the list. A new file would
    /// give these rights to the group, which never had them. That cannot happen where the group has
    /// no more rights than others.
    private static func isReplaceable(_ status: stat) -> Bool {
        let beyondOthers = status.st_mode >> 3 & ~status.st_mode & 0o7
        return status.st_nlink == 1 && status.st_uid == geteuid() && beyondOthers == 0
    }

    /// Replaces a file atomically: writes a temporary file beside it and renames that.
    private func replace(
        _ target: String, _ bytes: Bytes, _ old: stat?
    ) -> Result<Void, SystemError> {
        let folder = target.lastIndex(of: "/").map { target[...$0] } ?? ""
        let part = "\(folder).martlet-\(getpid())-\(UInt32.random(in: 0 ... .max)).part"
        let descriptor = open(
            part, O_WRONLY | O_CLOEXEC | O_CREAT | O_EXCL, old == nil ? 0o666 : 0o600)
        guard descriptor >= 0 else {
            let failure = SystemError.last
            // The file may be writable although its directory is not.
            return old == nil || failure.isShortOfSpace
                ? .failure(failure) : overwrite(target, bytes)
        }
        var failure: SystemError?
        if let old,
            fchown(descriptor, old.st_uid, old.st_gid) != 0
                || fchmod(descriptor, old.st_mode & 0o777) != 0
        {
            failure = .last
        }
        if failure == nil, !writeAll(bytes, to: descriptor) { failure = .last }
        if close(descriptor) != 0, failure == nil { failure = .last }
        if failure == nil, rename(part, target) != 0 { failure = .last }
        guard let failure else { return .success(()) }
        unlink(part)
        // This happens with a foreign group, a bind-mounted file or a sticky directory.
        return old == nil || failure.isShortOfSpace ? .failure(failure) : overwrite(target, bytes)
    }

    private func overwrite(
        _ target: String, _ bytes: Bytes, _ flags: Int32 = 0
    ) -> Result<Void, SystemError> {
        let descriptor = open(target, O_WRONLY | O_CLOEXEC | O_TRUNC | flags, 0o666)
        guard descriptor >= 0 else { return .failure(.last) }
        var failure: SystemError? = writeAll(bytes, to: descriptor) ? nil : .last
        if close(descriptor) != 0, failure == nil { failure = .last }
        return failure.map { .failure($0) } ?? .success(())
    }

    /// Writes to a pipe or a device.
    private func feed(
        _ bytes: Bytes, untilRead isPipe: Bool, until deadline: ContinuousClock.Instant
    ) -> Result<Void, SystemError> {
        var descriptor = open(path, O_WRONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK)
        // No process reads the pipe yet. open(2) can only wait for a reader without a limit.
        while isPipe, descriptor < 0, errno == ENXIO {
            let rest = ContinuousClock.now.duration(to: deadline)
            guard rest > .zero else { return .failure(SystemError(number: ETIMEDOUT)) }
            let pause = min(rest, OutputFile.readerInterval) / .microseconds(1)
            usleep(useconds_t(max(1, pause)))
            descriptor = open(path, O_WRONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK)
        }
        guard descriptor >= 0 else { return .failure(.last) }
        let result = fill(descriptor, bytes, until: deadline)
        guard close(descriptor) == 0 else { return .failure(.last) }
        return result
    }

    private func fill(
        _ descriptor: Int32, _ bytes: Bytes, until deadline: ContinuousClock.Instant
    ) -> Result<Void, SystemError> {
        // A closed pipe is reported as an error instead of ending the process silently.
        signal(SIGPIPE, SIG_IGN)
        var rest = bytes[...]
        while !rest.isEmpty {
            guard awaitReadiness(descriptor, POLLOUT, until: deadline) else {
                return .failure(SystemError(number: ETIMEDOUT))
            }
            // A ready pipe takes PIPE_BUF without blocking, in either mode.
            let piece = rest.prefix(Int(PIPE_BUF))
            let written = piece.withUnsafeBytes {
                Glibc.write(descriptor, $0.baseAddress, $0.count)
            }
            if written < 0 {
                if errno == EINTR || errno == EAGAIN { continue }
                return .failure(.last)
            }
            rest = rest.dropFirst(written)
        }
        return .success(())
    }
}

extension SystemError {
    fileprivate var isShortOfSpace: Bool { [ENOSPC, EDQUOT, EFBIG, EIO].contains(number) }
}

extension OutputFile {
    /// - Parameter elsewhere: a command that writes the value to another file.
    package func failure(_ error: SystemError, elsewhere: String) -> CommandFailure {
        func failed(_ code: String, _ fact: String, _ advice: String, _ status: ExitStatus)
            -> CommandFailure
        {
            let name = path == "-" ? "standard output" : shellQuoted(path)
            return CommandFailure(
                Diagnosis(.error, code, "\(name): \(fact)", advice: advice), status)
        }
        switch error.number {
        case ETIMEDOUT:
            return failed(
                "timeout", "no process read it in time", "--timeout 60s   # and a reader", .tryAgain
            )
        case EPIPE:
            return failed(
                "output_unwritable", "its reader left before the end", elsewhere, .disk)
        case ENOTSOCK:
            return failed("output_unwritable", "it is a socket", elsewhere, .usage)
        case ENOENT:
            return failed("output_unwritable", "there is no such directory", elsewhere, .usage)
        case EISDIR, ENOTDIR, ENAMETOOLONG, EBADF:
            return failed("output_unwritable", error.reason, elsewhere, .usage)
        case EACCES, EPERM, EROFS:
            let advice = sandboxAdvice(for: path) ?? elsewhere
            return failed("output_unwritable", error.reason, advice, .notAllowed)
        default: return failed("output_unwritable", error.reason, elsewhere, .disk)
        }
    }
}
