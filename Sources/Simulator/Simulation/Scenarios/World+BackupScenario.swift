/// The scenario commands for backups of versioned keys. A second `cluster` command ends the first
/// cluster and begins another one, which knows the files and the versions of `keep`. Its clock
/// begins where that of the first one began.
///
///     backup F a..z at 1      takes the file F; `since E` before `at` makes it incremental
///     restore F at 2          restores it with `replace`; before `at` may stand `more`, `cut`
///                             (without its last line) and `ignore-clock`
///     backup F a..z held at 1    the client reads nothing until `release`
///     await step close        until a gateway asks a region to close its keys for a restore
///     resume-backup F at 3    continues an interrupted backup with its cursor
///     archive A at 1          continues the archive A, or begins it; `resume-backup A` then takes
///                             its first backup
///     await files             until every request of these clients has ended, unless it is held
internal import API
internal import Base

extension World {
    /// Returns false for any other command.
    func playBackups(_ verb: String, _ words: [String]) -> Bool {
        let node = nodes.first { words.suffix(2) == ["at", "\($0.id + 1)"] }
        switch (verb, node) {
        case ("backup", let node?) where words.count >= 4:
            guard let range = VersionedWords.range(words[1]) else { return false }
            let since = words[2] == "since" ? file(named: words[3])?.version : nil
            let client = addBackupClient(at: node, isHeld: words.contains("held"))
            backups.clients[client].job = .backup(
                SimDownload(name: words[0], range, since: since, newest: versions.newest))
            backupActs(client)
            setStalled(ofBackup: client)
        case ("archive", let node?):
            let client = addBackupClient(at: node, isHeld: false)
            backups.clients[client].job = .archive(
                SimArchive(name: words[0], base: file(named: words[0]), newest: versions.newest))
            backupActs(client)
        case ("restore", let node?):
            guard let file = file(named: words[0]) else { return false }
            var upload = SimUpload(
                file, isOfOtherCluster: !backups.taken.contains { $0.name == file.name })
            upload.call.hasMore = words.contains("more")
            upload.call.isCut = words.contains("cut")
            upload.call.ignoresClock = words.contains("ignore-clock")
            upload.pieceBytes = Self.pieceBytes
            let client = addBackupClient(at: node, isHeld: false)
            backups.assign(upload, to: client)
            backupActs(client)
        case ("resume-backup", let node?):
            let name = "backup \(words[0])"
            guard let client = backups.clients.firstIndex(where: { $0.job?.shown == name }) else {
                return false
            }
            backups.clients[client].node = node.id
            backupActs(client)
        case ("release", nil):
            for client in backups.clients.indices {
                backups.clients[client].isStalled = false
                setStalled(ofBackup: client)
            }
        case ("await", nil) where words == ["files"]:
            waitFor("end") { backups.clients.allSatisfy { $0.exchange == nil || $0.isStalled } }
        default: return false
        }
        return true
    }

    /// Less than a line, so that every line arrives in pieces.
    private static let pieceBytes = 50

    private func file(named name: String) -> TakenBackup? {
        (backups.inherited + backups.taken).last { $0.name == name }
    }

    private func addBackupClient(at node: SimNode, isHeld: Bool) -> Int {
        var client = BackupClients.Client()
        (client.node, client.isStalled) = (node.id, isHeld)
        backups.clients.append(client)
        beginServices()
        advance(1_000_000)
        return backups.clients.count - 1
    }

    private func setStalled(ofBackup client: Int) {
        let state = backups.clients[client]
        guard let exchange = state.exchange else { return }
        streams.setStalled(state.isStalled, exchange)
        scheduleRead(of: exchange, at: nodes[state.node])
    }
}
