/// The last message of a node whose data directory cannot be used, at its start or later.
internal import Base
internal import CommandSupport
internal import Glibc
internal import Replication
internal import RocksStorage
internal import Runtime
internal import Settings
internal import Storage
internal import Subcommands
internal import Terminal

extension StartChecks {
    /// What a store that returns empty needs. Disk snapshots or a power failure stop several
    /// stores at once, and the rest may then be too few to admit any.
    private static let conditionsOfJoin =
        "comes back as a new store, with an admin's --token-file if there are tokens; "
        + "that needs a majority of the stores, and without one keep all directories and see: "
        + "martlet recover --help"

    func startError(_ error: StorageError) -> StartError {
        let (path, cause) = (settings.dataDirectory, FailureCause(error))
        // RocksDB looks for a missing table under LevelDB's name too, and reports only that one.
        let reason = error.reason.replacing(".ldb: No such file", with: ".sst: No such file")
        switch cause {
        case .full: return noSpace()
        case .denied:
            return .dataUnwritable(path: path, reason: reason, command: regainFolder(path))
        case .device: return .diskFailed(path: path, reason: reason)
        case .descriptors: return .diskFailed(path: path, reason: reason, advice: cause.advice)
        case .damage:
            // Only other stores ask for a lineage.
            let lineage = "\(path)/\(DataDirectory.lineageName)"
            let choice = "or keep all data, which does not need that file: rm "
            return corrupt(
                path, reason, orElse: reason.contains(lineage) ? choice + shellQuoted(lineage) : nil
            )
        case .lostEntries:
            let mark = shellQuoted(DataDirectory.syncedMark(in: path))
            return corrupt(path, reason, orElse: "or go on without what is gone: rm \(mark)")
        }
    }

    func copied(_ path: String, _ reason: String) -> StartError {
        .dataCorrupt(
            path: path, reason: reason,
            advice: "use the newest directory of this store; only if that is lost: "
                + "\(emptyRestart(leaving: "copy").command)   # \(Self.conditionsOfJoin)")
    }

    /// Its status keeps systemd from a restart, which could create an empty cluster.
    func displaced(_ reason: String, from node: RunningNode) -> StartError {
        let way = emptyRestart(leaving: "broken", among: node.otherAddresses)
        // A deletion may still be under way.
        let test =
            way.command.hasPrefix("mv ")
            ? "test ! -e \(shellQuoted(settings.dataDirectory)) || " : ""
        let sequel =
            way.isAlone
            ? "the node then starts empty; fill it with martlet restore" : Self.conditionsOfJoin
        return .dataCorrupt(
            path: settings.dataDirectory, reason: reason,
            advice: "if it was moved or unmounted, put it back and start again; only if it is "
                + "lost: \(test)\(way.command)   # \(sequel)")
    }

    /// Advises a member of a cluster to join as a new store. If it were restored from a backup, it
    /// would vote although it has lost acknowledged entries.
    /// - Parameter choice: an alternative for the only store of a cluster.
    private func corrupt(
        _ path: String, _ reason: String, orElse choice: String? = nil
    ) -> StartError {
        let way = emptyRestart(leaving: "broken")
        guard !way.isAlone else {
            let restoring =
                "\(way.command)   # then start empty, or restore a copy made while the node "
                + "was stopped"
            return .dataCorrupt(
                path: path, reason: reason,
                advice: choice.map { "\(restoring); \($0)" } ?? restoring)
        }
        // A store that joins at the address of this one replaces it.
        return .dataCorrupt(
            path: path, reason: reason, advice: "\(way.command)   # \(Self.conditionsOfJoin)")
    }

    func startError(_ error: DataDirectoryError) -> StartError {
        switch error {
        case .inUse(let path, let holder):
            return .dataInUse(path: path, holder.map { name(of: $0) }, command: anotherNode())
        case .newerFormat(let path, let found, let supported):
            return .dataNewerFormat(
                path: path, found: Int(clamping: found), supported: Int(clamping: supported))
        case .newerFeature(let path, let name): return .dataNewerFeature(path: path, name: name)
        case .olderFormat(let path, let found, let supported):
            return .dataOlderFormat(
                path: path, found: Int(clamping: found), supported: Int(clamping: supported),
                command: anotherNode())
        case .corrupt(let path, let detail):
            return corrupt(path, detail)
        case .recovering(let path):
            return .dataRecovering(
                path: path, options: EncryptionKeyOption.words(for: settings.encryptionKeyFile))
        case .keyMismatch(let path, let mismatch):
            return StartError(mismatch, in: path, keyFile: settings.encryptionKeyFile)
        case .belongsToOther(let path, _)
        where access(DataDirectory.ownerMark(in: path), F_OK) == 0:
            return corrupt(path, "the file \(DataDirectory.identityName) is missing")
        case .belongsToOther(let path, let found):
            return .dataBelongsToOther(
                path: path, reason: "is no data directory of Martlet: it holds \(found)",
                command: anotherNode())
        case .notDirectory(let path):
            return .dataUnwritable(path: path, reason: "it is no directory", command: anotherNode())
        case .unwritable(let path, let reason):
            // The other files usually have the same owner as the first one that fails.
            let command = regainFolder(settings.dataDirectory)
            return .dataUnwritable(path: path, reason: reason, command: command)
        case .full: return noSpace()
        case .failed(let path, let reason): return .diskFailed(path: path, reason: reason)
        }
    }

    private func noSpace() -> StartError {
        // Unknown free space is reported as zero.
        var bytes = 0
        if case .success(let free) = freeSpace(existingAncestor) {
            if let error = shortage(free.bytes, free.files) { return error }
            bytes = free.bytes
        }
        return .diskFull(
            path: settings.dataDirectory, at: existingAncestor, freeBytes: bytes,
            neededBytes: Int(DataDirectory.bytesToStart))
    }

    /// Describes the process that the lock file names.
    private func name(of holder: DataDirectoryError.Holder) -> ProcessName {
        let words = holder.command.split(separator: " ")
        let program = words.first?.split(separator: "/").last.map(String.init) ?? "unknown"
        let command = words.count > 1 ? "\(program) \(words[1])" : program
        let time = String(decoding: holder.since.rfc3339, as: UTF8.self)
        let isToday =
            time.prefix(10) == String(decoding: WallTime.current.rfc3339.prefix(10), as: UTF8.self)
        let since = isToday ? "\(time.dropFirst(11).prefix(5)) UTC" : String(time.prefix(10))
        return ProcessName(pid: Int(holder.pid), program: "\(command), since \(since)")
    }
}
