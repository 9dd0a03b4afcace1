/// Limits and periods of watches and of the change feed behind them.
package import Base

extension Limits {
    /// Maximum number of watches and waiting requests for changes on a node: one for each of its
    /// connections. Each range of a watch counts.
    package static let watches = connections
    /// Maximum number of keys and ranges of one watch, so that a round can read all at a time.
    package static let rangesPerWatch = regionsPerRound
    /// Default and maximum of `wait_seconds`. Proxies end a silent request after a minute.
    package static let changesWaitSecondsDefault: UInt64 = 30
    package static let changesWaitSecondsMax: UInt64 = 600

    /// Number of ranges that a coordinator names for its commit: one for each part of an async one.
    package static let rangesPerCommit = partsPerAsyncCommit
    /// Number of ranges in a request for timestamps or in the reply to a poll: 32 KiB at most.
    package static let rangesPerMessage = 256
    /// Bytes to which the bounds of a named range are rounded. Longer keys seldom differ only
    /// behind them.
    package static let namedBoundBytes = 64
    /// Number of named ranges that a poll sorts, in about a millisecond. More become their hull.
    package static let rangesSortedPerPoll = 4_096
    /// Time that each answered poll uses up, so that region 1 answers 20,000 per second at most.
    package static let pollPause = Duration.microseconds(50)
    /// Number of polls that are answered together after a quiet time.
    package static let pollsAtOnce = 200

    /// Size from which on a record of the change index is complete, so that a narrow watch parses
    /// little in vain.
    package static let changeRecordBytes = 64 << 10
    /// Number of changes that an event loop reads itself, each in a few microseconds.
    package static let changesReadInline = 32
    /// Bytes that take as long to encode as one change takes to select for its watches.
    package static let bytesPerSelectedChange = 16
    /// Bytes of changes that a watch judges by `matching` before it sends a commit anyway. They
    /// cost about as much as a run of its query, so a busy range never costs many times more.
    package static let judgedBytesPerCommit = 128 << 10
    /// Bytes that take as long to judge as the preparation for one delivery.
    package static let bytesPerJudgement = 512
    /// Number of regions that one round reads at a time.
    package static let regionsPerRound = 64
    /// Number of groups of watches that one core serves at a time. Others wait for their turn.
    package static let roundsPerCore = 64
    /// Number of rounds that read full pages at a time, as many as a core has reader threads. More
    /// rounds share these bytes.
    package static let roundsWithFullPages = 4
    /// Number of pages that one core reads at a time for the snapshots of its watches. Each may
    /// have 4 MiB, and six times that as JSON.
    package static let snapshotPagesPerCore = 4
}

/// The limits that a simulation makes smaller.
package struct FeedLimits: Hashable, Sendable {
    // MARK: Region 1

    /// Number of named ranges that it remembers: a second of heavy load, in 12 MiB at most.
    package var recentWrites = 65_536
    package var boundBytes = Limits.namedBoundBytes
    /// How long it keeps a poll without news.
    package var pollWait = Duration.seconds(1)

    // MARK: Leaders

    /// Age from which on a search also scans the keys of its range, beside the index.
    package var oldAfter = Duration.seconds(1)
    /// Records that the scan beside the index visits for one page: 1,000 keys with a few versions.
    package var recordsScanned = 4_000
    /// Bytes of the index for other keys after which the scan first runs: a block of a table.
    var scanTurnBytes: Int { pageBytes / 256 }
    /// Number of indexed changes after which a page ends, even if none was in its range: about
    /// twenty milliseconds of a reader thread.
    package var indexedPerPage = 100_000
    /// Bytes of the newest index records that the child of a split inherits, for the watches that
    /// are a moment behind.
    package var inheritedBytes = 1 << 20

    // MARK: Gateways

    /// Bytes of changes in one page. An event loop encodes them in a few milliseconds.
    package var pageBytes = 1 << 20
    /// Bytes of changes that a round keeps while it waits for other regions.
    package var roundBytes = 8 << 20
    /// Maximum size of the changes of one commit: those of the largest open transaction. Only
    /// range deletes can exceed it.
    package var commitBytes = OpenLimits().changeBytes
    /// Previous values get as much again. An optional detail gets only the room of a round.
    package func commitBytes(with detail: ChangeDetail) -> Int {
        detail.isOptional ? 0 : detail.hasPrevious ? 2 * commitBytes : commitBytes
    }
    /// Bytes without a whole commit from which on the rounds of a core take turns, and read pages
    /// of this size. For each page a leader searches all keys of the commit.
    package var largeBytes = Limits.bytesPerPage
    /// Bytes of the changes of one event or one response above which a thread encodes them.
    package var encodedInlineBytes = 1 << 20
    /// Bytes of changes after which a step encodes no further commit: about a millisecond.
    package var bytesPerStep: Int { max(1, encodedInlineBytes / 4) }
    /// Number of changes after which a step divides no further commit among its watches. They are
    /// sorted by their keys in a few milliseconds.
    package var changesPerStep = 16_384
    /// Number of watches that one step visits, each in a few microseconds.
    package var visitsPerStep = 512
    /// Bytes of deliveries that may wait for a core before a feed drops its watches: two rounds.
    package var backlogBytes = 16 << 20
    /// Bytes of such deliveries above which the feed slows down: a commit for 256 watches.
    package var pacedBytes: Int { backlogBytes / 256 }
    /// Bytes of changes from which on a response of `GET /v1/changes` is complete.
    package var answerBytes = Limits.bytesPerPage
    /// Bytes of JSON above which such a response is a stream. A smaller one finds room on any core.
    package var wholeAnswerBytes = Limits.heldBytesPerCoreMin / 2
    /// JSON has up to six bytes for one.
    package func mayStreamAnswer(ofChangeBytes count: Int) -> Bool { 6 * count > wholeAnswerBytes }
    /// Bytes in one part of such a stream for an archive, which are copied within a millisecond.
    package var archivePartBytes = 1 << 20
    /// Number of entries in a snapshot event.
    package var snapshotEntries = 1_000
    /// Bytes that may wait for one client before its watch pauses.
    package var queuedBytes = 1 << 20
    /// Bytes that may wait for all clients of a node. Above that, pages and queues are 64
    /// times smaller, and large events wait. It is half of `Limits.responseBytes`, so that slow
    /// readers are dropped first.
    package var heldBytes = Limits.responseBytes / 2
    /// Idle time after which a watch gets a progress event, well within the timeouts of proxies.
    package var progressPause = Duration.seconds(5)
    /// How long the watches of other ranges wait for a slow or locked region.
    package var lateness = Duration.milliseconds(50)
    /// How long a watch waits for a leader: several elections.
    package var leaderWait = Duration.seconds(10)
    package var watches = Limits.watches

    package init() {}
}
