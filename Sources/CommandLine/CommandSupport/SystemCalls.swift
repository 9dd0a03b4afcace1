/// The system calls of the commands, with errors as values.
///
/// They use Glibc instead of Foundation, because they run before the port opens and a start should
/// take milliseconds.
internal import Glibc
internal import Terminal

package struct SystemError: Error, Hashable {
    package var number: Int32

    package init(number: Int32) { self.number = number }

    package static var last: SystemError { SystemError(number: errno) }

    /// The description of the error for messages.
    package var reason: String {
        switch number {
        case ENOENT: "there is no such file"
        case EACCES, EPERM: "permission denied for user \(userName())"
        case EISDIR: "it is a directory"
        case ENOTDIR: "a part of the path is not a directory"
        case EROFS: "the file system is read-only"
        case ENAMETOOLONG: "the path is too long"
        case EFBIG: "the file is too large"
        default: String(cString: strerror(number)).lowercased()
        }
    }
}

/// The whole file, if it is no larger than `limit`.
package func readFile(_ path: String, limit: Int) -> Result<[UInt8], SystemError> {
    let descriptor = open(path, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else { return .failure(.last) }
    defer { close(descriptor) }
    return readAll(descriptor, limit: limit)
}

/// Makes a file and the folders that lead to it durable, before stored data depends on its secret.
/// Only a failure of the disk is an error: a pipe, a read-only mount and a folder that this user
/// cannot read allow no sync.
package func syncFile(_ path: String) throws(SystemError) {
    var status = stat()
    guard let file = resolvedPath(path), stat(file, &status) == 0,
        status.st_mode & S_IFMT == S_IFREG
    else { return }
    // The folders of the two names differ if `path` has a symbolic link.
    let folders = [file, path.hasPrefix("/") ? path : "./" + path].flatMap { name in
        name.indices.filter { name[$0] == "/" }.compactMap { resolvedPath(String(name[...$0])) }
    }
    for name in [file] + Set(folders).sorted(by: >) {
        let descriptor = open(name, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { continue }
        defer { close(descriptor) }
        if fsync(descriptor) != 0, errno == EIO || errno == ENOSPC || errno == EDQUOT {
            throw .last
        }
    }
}

/// Reads until the end of the input, or fails with ETIMEDOUT at `deadline`.
package func readAll(
    _ descriptor: Int32, limit: Int, until deadline: ContinuousClock.Instant? = nil
) -> Result<[UInt8], SystemError> {
    var content: [UInt8] = []
    var chunk = [UInt8](repeating: 0, count: 64 << 10)
    while true {
        if let deadline, !awaitReadiness(descriptor, POLLIN, until: deadline) {
            return .failure(SystemError(number: ETIMEDOUT))
        }
        let count = read(descriptor, &chunk, chunk.count)
        if count == 0 { return .success(content) }
        if count < 0 {
            if errno == EINTR { continue }
            return .failure(.last)
        }
        guard content.count + count <= limit else {
            return .failure(SystemError(number: EFBIG))
        }
        content.append(contentsOf: chunk[..<count])
    }
}

/// Returns false at the deadline. After an error of poll(2), the next read or write reports it.
package func awaitReadiness(
    _ descriptor: Int32, _ events: Int32, until deadline: ContinuousClock.Instant
) -> Bool {
    var wish = pollfd(fd: descriptor, events: Int16(events), revents: 0)
    while true {
        let rest = ContinuousClock.now.duration(to: deadline) / .milliseconds(1)
        guard rest > 0 else { return false }
        let ready = poll(&wish, 1, Int32(min(rest.rounded(.up), 1_000_000)))
        if ready > 0 || (ready < 0 && errno != EINTR) { return true }
    }
}

/// Returns the name of the effective user, or the user id if there is none.
package func userName() -> String {
    let user = geteuid()
    guard let entry = getpwuid(user), let name = entry.pointee.pw_name else { return "\(user)" }
    return String(cString: name)
}

/// Returns the free bytes and, if the file system counts them, inodes for an unprivileged process.
package func freeSpace(_ path: String) -> Result<(bytes: Int, files: Int?), SystemError> {
    var status = statvfs()
    guard statvfs(path, &status) == 0 else { return .failure(.last) }
    return .success(
        (
            bytes: Int(clamping: status.f_bavail) * Int(clamping: status.f_frsize),
            files: status.f_files == 0 ? nil : Int(clamping: status.f_favail)
        ))
}

/// The size of the file system of `path`.
package func capacityBytes(_ path: String) -> Result<Int, SystemError> {
    var status = statvfs()
    guard statvfs(path, &status) == 0 else { return .failure(.last) }
    return .success(Int(clamping: status.f_blocks) * Int(clamping: status.f_frsize))
}

/// True for a pseudo file system such as /proc or /sys.
package func isWithoutBlocks(_ path: String) -> Bool {
    var status = statvfs()
    return statvfs(path, &status) == 0 && status.f_blocks == 0
}

/// Returns the absolute path without symbolic links; nil if it does not exist.
package func resolvedPath(_ path: String) -> String? {
    guard let resolved = realpath(path, nil) else { return nil }
    defer { free(resolved) }
    return String(cString: resolved)
}

/// Returns the path, or the nearest directory above it that exists.
package func nearestExisting(_ path: String) -> String {
    var path = path
    while access(path, F_OK) != 0 {
        guard let slash = path.lastIndex(of: "/") else { return "." }
        if slash == path.startIndex { return "/" }
        path = String(path[..<slash])
    }
    return path
}

package func environmentVariables() -> [String: String] {
    var variables: [String: String] = [:]
    var entry = environ
    while let text = entry.pointee {
        let (name, value) = String(cString: text).splitOnce("=")
        variables[name] = value ?? ""
        entry += 1
    }
    return variables
}

extension String {
    package func splitOnce(_ separator: Character) -> (String, String?) {
        guard let index = firstIndex(of: separator) else { return (self, nil) }
        return (String(self[..<index]), String(self[self.index(after: index)...]))
    }
}
