/// Lets root act as the user who owns a data directory.
///
/// History: (1) an operator runs a command under `sudo`, (2) its new files belong to root, (3) the
/// service cannot open its store.
internal import CommandSupport
internal import Glibc
internal import RocksStorage
internal import Settings

struct StoreOwner {
    private let path: String
    private let user: uid_t
    private let group: gid_t

    /// Nil unless this process is root, and the store or its empty directory is another user's.
    init?(of path: String) {
        var status = stat()
        guard geteuid() == 0,
            stat("\(path)/\(DataDirectory.identityName)", &status) == 0 || stat(path, &status) == 0,
            status.st_uid != 0
        else { return nil }
        (self.path, user, group) = (path, status.st_uid, status.st_gid)
    }

    /// Gives up root for good, if the owner can use the store and read `files`.
    /// - Returns: nil, or the reason why the process remains root.
    func become(reading files: [String] = []) -> String? {
        var groups = [gid_t](repeating: 0, count: Int(max(0, getgroups(0, nil))))
        let count = getgroups(Int32(groups.count), &groups)
        let (realUser, realGroup) = (getuid(), getgid())
        guard let obstacle = switchUser(reading: files) else { return nil }
        // These calls fail only where the change that they undo has failed too.
        _ = (setreuid(realUser, .max), setregid(realGroup, .max), setgroups(Int(count), groups))
        return obstacle
    }

    func warn(of obstacle: String, format: LogFormat) {
        let fact = "new files in \(path) will belong to root, because \(obstacle)"
        let advice = "sudo chown -R \(user):\(group) \(shellQuoted(path + "/"))   # afterwards"
        report(Diagnosis(.warning, "data_owner_differs", fact, advice: advice), format: format)
    }

    private func switchUser(reading files: [String]) -> String? {
        let refusal = "this process may not act as its owner"
        // access(2) checks the real ids, which root can change back.
        let joined = getpwuid(user).map { initgroups($0.pointee.pw_name, group) }
        guard (joined ?? setgroups(0, nil)) == 0, setregid(group, .max) == 0,
            setreuid(user, .max) == 0
        else { return refusal }
        // Each start replaces CURRENT, so that file shows whether root has used the store before.
        let stored = [path] + ["LOCK", "log/CURRENT", "db/CURRENT"].map { "\(path)/\($0)" }
        for file in stored + files {
            let rights = stored.contains(file) ? R_OK | W_OK : R_OK
            if access(file, rights) != 0, errno == EACCES { return "its owner cannot use \(file)" }
        }
        return setgid(group) == 0 && setuid(user) == 0 ? nil : refusal
    }
}
