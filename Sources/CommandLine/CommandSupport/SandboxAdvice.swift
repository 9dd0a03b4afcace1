/// Advice for a path that the sandbox of a systemd unit withholds from its process.
///
/// Such a path looks like one on a failing disk, but not to the operator's shell.
private import Glibc
private import Settings

/// Returns nil unless this process belongs to a service, and its sandbox may be the obstacle.
package func sandboxAdvice(for path: String) -> String? {
    guard environmentVariables()["INVOCATION_ID"]?.isEmpty == false, isatty(STDERR_FILENO) == 0
    else {
        return nil
    }
    let existing = nearestExisting(path)
    var status = stat()
    // ProtectHome mounts a folder with the mode 0 over the home directories.
    let isHidden = stat(existing, &status) == 0 && status.st_mode & 0o777 == 0
    guard isHidden || (access(existing, W_OK) != 0 && errno == EROFS) else { return nil }
    let settings = (isHidden ? "ProtectHome=read-only and " : "") + "ReadWritePaths="
    return "sudo systemctl edit \(shellQuoted(unitName))   # under [Service], add \(settings) "
        + "with an existing folder that covers \(shellQuoted(path)); if that is there already, "
        + "the disk itself is read-only: findmnt -T \(shellQuoted(existing))"
}

/// The name of the systemd unit, taken from the control group of this process.
private var unitName: String {
    guard case .success(let bytes) = readFile("/proc/self/cgroup", limit: 64 << 10) else {
        return "martlet"
    }
    let names = String(decoding: bytes, as: UTF8.self).split { $0 == "/" || $0 == "\n" }
    return names.last { $0.hasSuffix(".service") }.map(String.init) ?? "martlet"
}
