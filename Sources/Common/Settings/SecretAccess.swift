/// Whether every user of the machine has access to a file with a key or a secret.
///
/// The file's group may have access, because systemd and Kubernetes pass secrets in that way.
private import Glibc

package enum SecretAccess {
    /// False for a pipe, and for a file that is missing, which its reader reports.
    package static func isExposed(_ path: String) -> Bool {
        guard let resolved = realpath(path, nil) else { return false }
        defer { free(resolved) }
        let (file, mode) = (String(cString: resolved), Self.mode(of: path))
        guard mode & S_IFMT == S_IFREG, mode & (S_IROTH | S_IWOTH) != 0, !isMountedSecret(file)
        else { return false }
        let folders = file.indices.filter { file[$0] == "/" }.map { String(file[...$0]) }
        return folders.allSatisfy { Self.mode(of: $0) & S_IXOTH != 0 }
    }

    package static func refuseExposed(_ path: String) throws(StartError) {
        guard isExposed(path) else { return }
        throw .unprotected(
            code: "secret_exposed",
            fact: "\(path) has a secret, and every user of this machine has access to it",
            advice: "chmod o= \(shellQuoted(path))   # and chown it to the user who needs it")
    }

    private static func mode(of path: String) -> mode_t {
        var status = stat()
        return stat(path, &status) == 0 ? status.st_mode : 0
    }

    /// Kubernetes and Docker mount a secret read-only into one container, by default with a mode
    /// for all users. In a unit of systemd, the files of the whole machine are read-only.
    private static func isMountedSecret(_ file: String) -> Bool {
        var system = statvfs()
        return statvfs(file, &system) == 0 && system.f_flag & UInt(ST_RDONLY) != 0
            && getenv("INVOCATION_ID") == nil
    }
}
