/// Limits of the work, the log entries and the responses that one request can cause.
///
/// The work of a read is counted in the *looks* of its `ReadMeter`. In memory a look stands for
/// about four microseconds.
package import Base
internal import QuerySyntax

extension Limits {
    /// The work of a request and of a written key, in the units of reads.
    package static let workPerRequest = 2
    package static let workPerWrittenKey = 2
    /// Written bytes that count as one unit of work.
    package static let writtenBytesPerWork = 1 << 10
    /// Maximum work of a decision on an event loop: about four milliseconds. A longer one is
    /// repeated on a reader thread.
    package static let looksInline = 1_024
    /// Work of a read or a decision that a turn of the event loop is not charged for, because the
    /// request itself costs as much. Each operation adds two looks.
    package static let looksUncharged = 16
    /// Work for the values and old versions of a few keys that an event loop reads at a version:
    /// 256 KiB. A longer read is repeated on a reader thread.
    package static let looksOfInlineValues = 16
    /// Bytes of the records that one scan may pass on an event loop, in tens of microseconds. It
    /// may copy them although its result has only keys.
    package static let bytesScannedInline = 128 << 10
    /// Work from which on a read counts as long. A full page, the prewrite of a part and a step of
    /// the cleanup need less.
    package static let looksOfShortRead = 4_096

    /// Work after which a batch pauses while its caller is in debt: 64 MiB of writes, as in the
    /// largest transaction. No batch reaches it with the values of its body alone.
    package static let workOfBatchSlice = (64 << 20) / writtenBytesPerWork
    /// How many seconds of `work_per_second` one transaction may use, and the least that it may:
    /// about a second of a reader thread.
    package static let overdraftSeconds: UInt64 = 10
    package static let overdraftWorkMin: UInt64 = 250_000

    /// Size from which on a log entry takes no further write. Copying it takes a millisecond.
    package static let entryBytes = 4 << 20
    /// Maximum number of writes of a batch that a leader decides in one step, if they are versioned
    /// or need the current value. That takes about ten milliseconds.
    package static let costlyWritesPerRun = 2_048
    /// Maximum number of borders of regions that the ranges of one writing transaction cross, and
    /// the size of those borders. One range may cross all regions of a store.
    package static let bordersPerCommit = 20_000
    package static let borderBytesPerCommit = 8 << 20
    /// Maximum number of transactions in one region that name ranges or many keys. Every other
    /// write of the region is compared with each of them.
    package static let wideTransactions = 1_024
    /// Maximum size of the writes of one part that its leader keeps in memory until the commit.
    /// Its finish then needs no read, and takes an event loop as long as a commit in one phase.
    package static let keptIntentBytes = bytesPerPart
    /// Bytes of the parts of a region above which its leader keeps only the writes of small ones.
    package static let keptIntentBytesPerRegion = 8 << 20
    /// Bytes of the values of a small part. A reader thread encodes the prewrite of a larger one.
    package static let smallPartBytes = 8 << 10
    /// Number of checked keys from which on a seek for the next stored key may pay (`GapSearch`).
    package static let keysForGapSearch = 64
    /// Number of decisions after which a transaction that expiries have overtaken each time takes
    /// locks. Outside region 1 the first decision uses the time of an earlier grant.
    package static let decisionsWithoutLocks = 3
    /// How long before its timeout a request stops waiting for a lock, so that the reply that names
    /// the lock reaches the gateway in time. A short timeout loses a quarter at most.
    package static let lockTimeoutNotice = Duration.milliseconds(100)
}

/// The limits that the rules check. A simulation sets them smaller than production does.
package struct RuleLimits: Hashable, Sendable {
    /// The keys that all range deletes of a transaction remove in one region, and their size.
    package var keysPerRangeDelete = Limits.keysPerRangeDelete
    package var keyBytesPerRangeDelete = Limits.keyBytesPerRangeDelete
    package var bytesPerPage = Limits.bytesPerPage
    package var answerBytes = Limits.batchAnswerBytes
    package var versionsPerQueryStep = Limits.versionsPerQueryStep
    package var rowsPerConditions = Limits.rowsPerConditions
    package var recordsPerRowsWrite = Limits.recordsPerRowsWrite
    package var keptIntentBytes = Limits.keptIntentBytes
    package var keysPerUndo = Limits.keysPerUndo
    package var keysForGapSearch = Limits.keysForGapSearch
    package var visitsPerSectionStep = Limits.visitsPerSectionStep
    package var indexEntryBytesPerPart = Limits.indexEntryBytesPerPart
    /// Whether the step of a query pauses, or ends with `notCached`, instead of becoming long.
    package var isShortRead = false

    package init() {}

    /// The written keys of a part that keeps the limits above, and their size.
    var keysPerPart: Int { keysPerRangeDelete + Limits.operationsPerBatch }
    var keyBytesPerPart: Int { keyBytesPerRangeDelete + Limits.bodyBytes }
    /// The bytes of index entries after which an undo or a restore leaves the rest to its next
    /// request. The entries of one more row still fit into the part, and an event loop logs them
    /// all in about ten milliseconds.
    var indexEntryBytesPerUndo: Int { indexEntryBytesPerPart / 8 }
}
