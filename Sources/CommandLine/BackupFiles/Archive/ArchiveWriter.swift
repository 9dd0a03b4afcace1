/// `martlet archive run`: four loops that share an `ArchiveProgress`. One stores the segments, one
/// takes the backups of each space, and one deletes old objects. So none delays another.
///
/// The writer keeps nothing on its machine. After a start it continues from the newest segment.
internal import API
internal import Base
package import CommandSupport
internal import Glibc
internal import MartletClient
internal import Replication
internal import Settings
internal import Synchronization
internal import Terminal
internal import Transactions

package final class ArchiveWriter: Sendable {
    let archive: Archive
    let schedule: ArchiveSchedule
    /// nil between two timelines.
    let progress = Mutex<ArchiveProgress?>(nil)
    private let connection: ConnectionOptions
    private let stopRequested = Atomic(false)
    /// The backups of the last listing. With `--raw-every 1m`, reading their ends again would take
    /// ten thousand requests a minute.
    private let listedBackups = Mutex<[ArchivedBackup]>([])
    /// The writer's place when a write last found the archive full.
    private let fullAt = Mutex<ArchiveCursor?>(nil)

    /// The pause between two listings of a full archive.
    private static let fullPause = Duration.seconds(300)
    /// How often a loop looks whether it has work.
    private static let tick = Duration.milliseconds(100)
    /// The pause after a failed backup doubles, because each attempt reads all keys again.
    private static let backupPauses = Duration.seconds(1)...Duration.seconds(300)
    /// The time for the last flush. Kubernetes kills a container after 30 seconds.
    private static let stopSeconds: UInt32 = 20

    package init(_ archive: Archive, schedule: ArchiveSchedule, connection: ConnectionOptions) {
        (self.archive, self.schedule, self.connection) = (archive, schedule, connection)
    }

    var current: ArchiveProgress? { progress.withLock { $0 } }
    var isStopping: Bool { stopRequested.load(ordering: .relaxed) }

    /// Runs until `stop`. It throws only for mistakes that show before its first segment.
    package func run() async throws(CommandFailure) -> Never {
        var follower = ArchiveFollower(self, server: try connection.connect(to: .versioned))
        for space in KeySpace.allCases { Task { await self.keepBackups(of: space) } }
        Task { await self.keepPruning() }
        end(isFlushed: try await follower.run())
    }

    /// Lets the writer store the last commits, and ends the process if that takes too long.
    package func stop() -> Never {
        stopRequested.store(true, ordering: .relaxed)
        var rest = Self.stopSeconds
        while rest > 0 { rest = sleep(rest) }
        end(isFlushed: false)
    }

    private func end(isFlushed: Bool) -> Never {
        if isFlushed, let current, current.isRestorable {
            log("info", "archive_stopped", "the archive reaches \(current.cursor.version.dated)")
        } else {
            log(
                "warning", "archive_stopped",
                "the last commits are not restorable: see martlet archive list")
        }
        leave(.success)
    }

    /// Changes the progress, unless another timeline has begun since `known`.
    private func update(_ known: ArchiveProgress, _ change: (inout ArchiveProgress) -> Void) {
        progress.withLock {
            guard var own = $0, own.timeline == known.timeline else { return }
            change(&own)
            $0 = own
        }
    }

    /// Returns after the time, at a stop, or when the condition holds.
    func wait(_ limit: Duration = tick, until isDone: () -> Bool = { false }) async {
        let end = ContinuousClock.now + limit
        while .now < end, !isStopping, !isDone() {
            // No task of the writer is ever cancelled.
            try? await Task.sleep(until: min(end, .now + Self.tick))
        }
    }

    // MARK: Backups

    private func keepBackups(of space: KeySpace) async {
        var pause = Self.backupPauses.lowerBound
        while !isStopping {
            await wait()
            guard let known = current, known.isBackupDue(space, by: schedule) else { continue }
            do throws(CommandFailure) {
                let backup = try await takeBackup(of: space, at: known)
                update(known) { $0.noteEnd(of: backup) }
                log("info", "archive_backup", "stored \(backup.folder)")
                pause = Self.backupPauses.lowerBound
            } catch {
                update(known) { $0.noteFailure(of: space) }
                makeRoom(after: error, at: known.cursor)
                log("archive_failed", "the backup of \(space.rawValue) will be repeated", error)
                await wait(pause) { current?.timeline != known.timeline }
                pause = min(pause * 2, Self.backupPauses.upperBound, schedule.period(of: space))
            }
        }
    }

    /// The backup has the version of a stored segment. History with a later one: (1) the backup has
    /// a commit, (2) a return to a disk image undoes it, (3) the segments go on from before it.
    private func takeBackup(
        of space: KeySpace, at known: ArchiveProgress
    ) async throws(CommandFailure) -> ArchivedBackup {
        let server = try connection.connect(to: .versioned)
        let (version, hasTokens) = (known.cursor.version, schedule.savesTokens(with: space))
        let parts = BackupPartWriter(space, at: version, in: known.timeline, of: archive)
        let query = [
            "space=\(space.rawValue)", "at=\(version.rawValue)",
            "after=\(percentEncoded(known.cursor.text))", hasTokens ? "with_tokens=true" : "",
        ]
        do throws(CommandFailure) {
            var download = Download(server: server, query: query, base: nil, output: parts)
            _ = try await download.run()
            try await parts.writeRest()
            let present = try await server.presentAfterBackup()
            let end = BackupEnd(
                partCount: parts.partCount, version: max(version, present), hasTokens: hasTokens)
            var backup = parts.backup
            try await archive.write(backup.endName, end.encoded)
            backup.end = .success(end)
            return backup
        } catch {
            if !parts.backup.parts.isEmpty {
                // The first failure is reported, and retention deletes what stays.
                try? await ArchiveRetention(discarding: parts.backup).delete(from: archive.store)
            }
            throw error
        }
    }

    /// History without it: (1) another program empties the bucket, (2) new segments are stored,
    /// (3) the metric stays fresh until the next backup, although nothing can be restored.
    func checkNewestBackups() async {
        guard let known = current else { return }
        let store = archive.store
        for name in known.newestEnds {
            // A failed read proves no loss, and must not keep the commits from being stored.
            let isMissing = try? await BlockingCall<Bool>.run { () throws(CommandFailure) in
                try store.get(name) == nil
            }
            if isMissing == true { return reportLoss(in: known) }
        }
    }

    private func reportLoss(in known: ArchiveProgress) {
        update(known) { $0.noteLoss() }
        log(
            "warning", "archive_damaged",
            "objects are missing, so new backups follow: see martlet archive verify")
    }

    // MARK: Retention

    /// History without it: (1) the volume is full, (2) the operator lowers `--keep`, (3) the writer
    /// deletes nothing, because it can store no segment and no backup.
    func makeRoom(after failure: CommandFailure, at cursor: ArchiveCursor) {
        if failure.status == .disk { fullAt.withLock { $0 = cursor } }
    }

    private func keepPruning() async {
        var pausedUntil = ContinuousClock.now
        while !isStopping {
            await wait()
            if pausedUntil <= .now, let cursor = fullAt.withLock({ $0.take() }) {
                pausedUntil = ContinuousClock.now + Self.fullPause
                do throws(CommandFailure) {
                    let listed = try await timelines(of: cursor.cluster)
                    try await deleteOld(of: listed, at: cursor.version)
                } catch {
                    log("archive_failed", "old objects stay in the full archive", error)
                }
            }
            guard let known = current, known.isPruningDue, known.isRestorable else { continue }
            update(known) { $0.isPruningDue = false }
            do throws(CommandFailure) { try await prune(known) } catch {
                log("archive_failed", "old objects stay until the next backup", error)
            }
        }
    }

    private func prune(_ known: ArchiveProgress) async throws(CommandFailure) {
        let timelines = try await timelines(of: known.cursor.cluster)
        let own = timelines.first { $0.folder == known.timeline }
        guard own?.ranges.last?.upperBound ?? .zero >= known.cursor.version else {
            return reportLoss(in: known)
        }
        try await deleteOld(of: timelines, at: known.cursor.version)
    }

    private func deleteOld(
        of timelines: [ArchiveTimeline], at present: Timestamp
    ) async throws(CommandFailure) {
        let old = ArchiveRetention(timelines, keep: schedule.keep, present: present)
        guard old.count > 0 else { return }
        try await old.delete(from: archive.store)
        log("info", "archive_pruned", "deleted \(counted(old.count, "object", "objects"))")
    }

    /// A writer sees only its cluster's folder. History otherwise: (1) a new, empty cluster
    /// writes to the old archive, (2) its retention deletes the lost cluster.
    func timelines(of cluster: String) async throws(CommandFailure) -> [ArchiveTimeline] {
        let earlier = listedBackups.withLock { $0 }
        let timelines = try await BlockingCall.run { [archive] () throws(CommandFailure) in
            try ArchiveCatalog(of: archive, cluster: cluster, earlier: earlier).timelines
        }
        listedBackups.withLock { $0 = timelines.flatMap(\.backups) }
        return timelines
    }

    // MARK: The log

    func log(_ event: String, _ outcome: String, _ cause: CommandFailure) {
        let fields = ["code": cause.diagnosis?.code, "try": cause.diagnosis?.advice]
        log("warning", event, "\(outcome): \(cause.diagnosis?.fact ?? "")", fields)
    }

    func log(_ level: String, _ event: String, _ message: String, _ more: [String: String?] = [:]) {
        var fields = more.compactMapValues { $0.map(LogRecord.Field.text) }
        fields["event"] = .text(event)
        let record = LogRecord(time: .current, level: level, message: message, fields: fields)
        writeLine(record.logfmt, to: STDERR_FILENO)
    }
}

extension NodeClient {
    /// Outlasts an election, which would otherwise cost the whole backup.
    fileprivate func presentAfterBackup() async throws(CommandFailure) -> Timestamp {
        var outage = Outage(of: .transfer, at: self)
        outage.end()
        while true {
            do { return try await segment().content.cursor.version } catch {
                try await outage.wait(after: error)
            }
        }
    }
}
