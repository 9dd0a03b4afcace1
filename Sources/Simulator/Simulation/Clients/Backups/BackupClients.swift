/// The clients that take backups and restore them, and the files that they have.
///
/// In a random world one client takes a chain of backups of the bank, one backups of all versioned
/// keys, and one keeps an archive. The next world restores the chain, and repeats each request
/// until it has succeeded. This part has its own random stream.
internal import API
internal import Base

struct BackupClients {
    /// Watchers have lower slots.
    static let firstSlot: UInt32 = 40_000
    static let restoredRange = KeyRange(prefix: Key(utf8: "bank/"))
    private static let chainLengthMax = 3
    private static let archiver = 2

    enum Job {
        case backup(SimDownload)
        case archive(SimArchive)
        /// With the index of its call.
        case restore(SimUpload, call: Int)
    }

    struct Client {
        var job: Job?
        var node = 0
        var exchange: ExchangeID?
        var isStalled = false
        fileprivate var stream: Int32 = 1
    }

    var generator: SeededGenerator
    var clients: [Client]
    /// The files from another cluster.
    let inherited: [TakenBackup]
    private(set) var taken: [TakenBackup] = []
    private(set) var restores: [RestoreCall] = []
    /// How many of the inherited files a random world has restored.
    private var restoredCount: Int
    private var ignoresClock = false

    /// In a scenario the commands add the clients.
    init(_ options: WorldOptions, generator: SeededGenerator) {
        self.generator = generator
        inherited = options.inheritedFiles
        let isRandom = options.script == nil
        restoredCount = isRandom ? 0 : inherited.count
        let count = !isRandom ? 0 : options.takesBackups ? 3 : inherited.isEmpty ? 0 : 1
        clients = Array(repeating: Client(), count: count)
    }

    var isIdle: Bool { clients.allSatisfy { $0.job == nil } && restoredCount == inherited.count }

    /// The last full backup of the bank, and the incremental ones after it.
    var chain: [TakenBackup] {
        let all = taken.filter { $0.range == Self.restoredRange }
        return Array(all[(all.lastIndex { $0.since == nil } ?? 0)...])
    }

    /// The client that waits for this exchange; nil if it has left.
    func client(of exchange: ExchangeID) -> Int? {
        let client = Int(exchange.slot - Self.firstSlot)
        return clients[client].exchange == exchange ? client : nil
    }

    // MARK: Requests

    /// Gives a client of a random world its next job, if there is one.
    /// - Parameter isDisturbed: false once all faults have ended.
    mutating func draw(_ client: Int, newest: UInt64, isDisturbed: Bool) {
        if restoredCount < inherited.count {
            var upload = SimUpload(inherited[restoredCount], isOfOtherCluster: true)
            upload.call.hasMore = restoredCount + 1 < inherited.count
            upload.call.ignoresClock = ignoresClock
            upload.call.isCut = isDisturbed && generator.chance(1, in: 4)
            upload.pieceBytes = generator.pick([nil, 40, 300, 5_000])
            assign(upload, to: client)
        } else if client == Self.archiver, isDisturbed {
            let base = taken.last { $0.archiveCursor != nil }
            clients[client].job = .archive(SimArchive(name: "A", base: base, newest: newest))
        } else if inherited.isEmpty, isDisturbed {
            let range = client == 0 ? Self.restoredRange : .all
            let isFull = generator.chance(1, in: 3) || chain.count == Self.chainLengthMax
            let since = isFull ? nil : taken.last { $0.range == range }?.version
            clients[client].job = .backup(
                SimDownload(name: "\(taken.count)", range, since: since, newest: newest))
        }
    }

    mutating func assign(_ upload: SimUpload, to client: Int) {
        clients[client].job = .restore(upload, call: restores.count)
        restores.append(upload.call)
    }

    mutating func begin(_ client: Int, incarnation: Int) -> (ExchangeID, Request)? {
        let request: Request
        switch clients[client].job {
        case nil: return nil
        case .backup(let download): request = download.request
        case .archive(let archive): request = archive.request
        case .restore(let upload, _): request = upload.request
        }
        let exchange = ExchangeID(
            slot: Self.firstSlot + UInt32(client), generation: UInt32(incarnation),
            stream: clients[client].stream)
        clients[client].stream += 2
        clients[client].exchange = exchange
        return (exchange, request)
    }

    /// The next piece of a client's file; nil if it restores none.
    mutating func nextPiece(of client: Int) -> BodyPiece? {
        guard case .restore(var upload, let call)? = clients[client].job else { return nil }
        defer { clients[client].job = .restore(upload, call: call) }
        return upload.nextPiece()
    }

    // MARK: Responses

    /// Returns the backup that this step completes.
    /// - Parameter changes: the log, from which the file gets the state that it should contain.
    mutating func read(_ step: StreamStep, _ client: Int, changes: [VersionedChange])
        throws(UnreadableResponse) -> TakenBackup?
    {
        if case .archive? = clients[client].job, step == .abort {
            try lose(client)
            return nil
        }
        guard case .backup(var download)? = clients[client].job else {
            throw UnreadableResponse(reason: "the response to a restore is a stream")
        }
        switch step {
        case .begin: break
        case .part(let part):
            download.append(part)
            clients[client].job = .backup(download)
        case .abort: try lose(client)
        case .end:
            var backup = try download.complete()
            backup.state = VersionReplay(changes).entries(in: backup.range, at: backup.version)
            taken.append(backup)
            (clients[client].job, clients[client].exchange) = (nil, nil)
            return backup
        }
        return nil
    }

    /// Returns the response in words.
    /// - Parameter newest: the newest commit, for a response without a version.
    mutating func read(_ response: Response, _ client: Int, newest: UInt64, at now: Instant)
        throws(UnreadableResponse) -> String
    {
        let object = try Members(of: response)
        let code = object.word("code")
        let job = clients[client].job.take()
        clients[client].exchange = nil
        var expected = WatchReader.refusals
        switch job {
        case nil: break
        case .backup(var download):
            expected.insert("snapshot_expired")
            if code == "snapshot_expired" { download.restart() }
            clients[client].job = .backup(download)
            if code == "snapshot_expired", download.isOfArchive {
                clients[client].job = .archive(SimArchive(name: download.name, newest: newest))
            }
        case .archive(var archive):
            if response.status == 200 {
                guard let base = archive.base else {
                    clients[client].job = .backup(try SimDownload(beginning: archive, at: object))
                    return "needs a backup"
                }
                let state = try archive.state(of: base, after: object, restores: restores)
                taken.append(state)
                let lines = state.lines.map(\.shown).joined(separator: ", ")
                return lines.isEmpty ? "no keys" : lines
            }
            expected.insert("answer_too_large")
            // Elections and restarts must not look like another history.
            let isForeign = object.word("detail") == Problem.archiveOfAnotherHistory.detail
            if !isForeign || !inherited.isEmpty { expected.insert("history_lost") }
            if code == "history_lost" || code == "answer_too_large" { archive.base = nil }
            clients[client].job = .archive(archive)
        case .restore(let upload, let call):
            restores[call].answeredAt = now
            if response.status == 200 {
                restores[call].version = upload.call.hasMore ? newest : try object.version()
                restores[call].wroteNothing =
                    object.numbers["restored"] == 0 && object.numbers["deleted"] == 0
                restoredCount = min(restoredCount + 1, inherited.count)
                let counts = ["restored", "deleted"].map { "\(object.numbers[$0] ?? 0) \($0)" }
                return counts.joined(separator: ", ")
            }
            expected.formUnion([
                "outcome_unknown", "clock_behind", "backup_chain", "restore_conflict",
            ])
            if upload.call.isCut { expected.insert("backup_invalid") }
            if code == "clock_behind" { ignoresClock = true }
            // The response to the last file was lost, so no restore waits for it any more.
            if code == "backup_chain", restoredCount < inherited.count { restoredCount = 0 }
        }
        guard expected.contains(code) || object.isFromFailpoint else {
            throw UnreadableResponse(reason: "problem \(code): \(object.word("detail"))")
        }
        return code
    }

    /// The client's connection has ended without a complete response.
    mutating func lose(_ client: Int) throws(UnreadableResponse) {
        clients[client].exchange = nil
        guard case .backup(var download)? = clients[client].job.take() else { return }
        try download.interrupt()
        clients[client].job = .backup(download)
    }
}
