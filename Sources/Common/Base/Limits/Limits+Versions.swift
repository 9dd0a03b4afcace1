/// Limits and periods of the versioned key space.
extension Limits {
    /// Milliseconds by which the recorded time, which decides what has expired in a snapshot, may
    /// lag behind the clock. So a group that only serves reads writes one log entry in this period.
    package static let recordedTimeLag: UInt64 = 1_000
    /// How long old versions remain readable: long enough for a report over all keys.
    package static let historyKept = Duration.seconds(600)
    /// Age in milliseconds from which on reads no longer keep a version readable. A scan of more
    /// than a day would keep the history of all keys.
    package static let versionHeldMilliseconds: UInt64 = 86_400_000
    /// Time between two rounds that collect old versions.
    package static let garbageRoundPause = Duration.seconds(60)
    /// Size of the stored keys that one log entry deletes: a few hundred keys, so that other writes
    /// are not delayed.
    package static let garbageBytesPerEntry = 32 << 10
    /// Number of versions that one step of a round reads: ten milliseconds of a reader thread.
    package static let garbageVisitsPerStep = 20_000

    /// Maximum number of keys that one transaction restores: as many as a range deletion deletes,
    /// so that one undo takes it back.
    package static let keysPerUndo = keysPerRangeDelete
    /// Size of the restored keys and values from which on an undo continues in another transaction.
    package static let undoBytes = 16 << 20
    /// Maximum number of versions that one undo compares: half a second of a reader thread, during
    /// which no other write to the range is ordered.
    package static let versionsPerUndo = 500_000
    /// Maximum number of changes that the dry run of an undo lists.
    package static let changesListed = 1_000

    /// Range of the setting `history_seconds`. Old versions are collected once a minute, and a
    /// history of more than a month belongs in a backup.
    package static let historySeconds: ClosedRange<UInt64> = 60...2_592_000

    /// Time between two searches for expired values, so that one log entry contains several. A
    /// change feed sees an expiry at most five seconds late.
    package static let expiryRoundPause = Duration.seconds(1)
    /// Maximum number of expired values that one log entry deletes, so that other writes are not
    /// delayed.
    package static let expiriesPerEntry = 500
    /// Number of conflicting keys that a refused commit names: with keys of 4 KiB and base64 the
    /// response stays below 128 KiB.
    package static let conflictsNamed = 16
    /// Number of keys up to which an event loop decides a transaction. Each costs a few
    /// microseconds, and other requests of the core wait.
    package static let keysDecidedInline = 256
    /// Size of an `Idempotency-Key` in bytes: a UUID or a hash with a prefix of the application.
    package static let idempotencyKeyBytes = 255
    /// Seconds for which the outcome of a request with an `Idempotency-Key` is kept. A client that
    /// was down overnight can still repeat its request.
    package static let outcomeKeptSeconds: UInt64 = 86_400
    /// Maximum size of a stored outcome in bytes. Outcomes remain for a day, so large results would
    /// fill the disk.
    package static let outcomeBytes = 64 << 10
    /// Time between two rounds that delete old outcomes. A round reads all outcomes of a day.
    package static let outcomeRoundPause = Duration.seconds(3_600)

    /// Number of keys in one part of a two-phase commit. A larger log entry would delay other
    /// requests by more than a few milliseconds.
    package static let keysPerPart = 1_000
    /// Bytes of keys and values in one part, for the same reason. One value may be larger.
    package static let bytesPerPart = 1 << 20
    /// Maximum number of plain writes that commit in one phase within a region, and their size in
    /// bytes. A reader thread encodes them, and an event loop needs about 20 ms for the rest.
    package static let keysPerBulkCommit = 10_000
    package static let bytesPerBulkCommit = 3 << 20
    /// Bytes of the bulk commits that the leaders of one core carry out at a time. Each is compared
    /// with the others, and several may share a turn.
    package static let bulkBytesPerCore = 3 * bytesPerBulkCommit
    /// Number of parts that a coordinator sends at a time: one is decided while one is written.
    package static let partsInFlight = 2
    /// Maximum number of parts in an async commit. The primary lock names all of them, and a
    /// resolver asks each.
    package static let partsPerAsyncCommit = 16
    /// Maximum number of comparisons, operations and reads in an async commit, and their size in
    /// bytes. All its parts are sent at once, so together they are no larger than one part.
    package static let keysPerAsyncCommit = keysPerPart
    package static let bytesPerAsyncCommit = bytesPerPart
    /// Maximum size of the results of one part of an async commit, so that those of all parts fit a
    /// response.
    package static let answerBytesPerAsyncPart = batchAnswerBytes / partsPerAsyncCommit
    /// How long after a request's timeout its coordinator waits for the rollback of an async
    /// commit, before it reports an unknown outcome. It covers one log entry.
    package static let rollbackWait = Duration.milliseconds(100)
    /// Maximum size of a transaction's body that an event loop parses itself. With the smallest
    /// operations, parsing and planning it take about 15 ms.
    package static let transactionBytesParsedInline = 128 << 10
    /// How long the primary lock of a transaction lives without a heartbeat. With an election
    /// before it, the keys of a dead coordinator are free within five seconds.
    package static let lockTimeToLive = Duration.seconds(2)
    /// Time between two heartbeats, so that three in a row may be late, and between two questions
    /// about an overdue lock.
    package static let lockHeartbeat = Duration.milliseconds(500)
    /// Timeout of a step for which no client waits. It covers an election.
    package static let commitStepTimeout = Duration.seconds(5)
    /// Number of locked keys from which on a region refuses prewrites: 25 of the largest
    /// transactions, and about 30 MiB of memory with short keys.
    package static let lockedKeys = 250_000
    /// Number of two-phase commits in progress on one core. The gateway searches their steps
    /// linearly.
    package static let coordinatorsPerCore = 1_024

    /// Number of requests that wait for timestamps in one region, like the reads that wait for an
    /// index.
    package static let timestampsPerGrant = readsForIndex
    /// Milliseconds by which a timestamp for another region may lag behind the clock, and so by
    /// which a time to live there may be short. Region 1 writes at most two log entries in this
    /// period.
    package static let grantedTimeLag: UInt64 = 20
}
