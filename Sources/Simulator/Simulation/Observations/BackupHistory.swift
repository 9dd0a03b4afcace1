/// The backups that clients have taken, and their requests to restore one. The checkers of both use
/// nothing else, apart from the log and the calls of other clients.
package import Base

/// A complete backup of versioned keys.
package struct TakenBackup: Sendable {
    /// The line of a key.
    package enum Line: Hashable, Sendable {
        case entry(VersionedEntry)
        case unchanged(Key)
    }

    package var range: KeyRange
    package var since: UInt64?
    package var version: UInt64
    /// The newest commit when the first request was sent.
    package var newestBefore: UInt64
    package var lines: [Line]
    var name = ""
    var bytes = Bytes()
    /// Set for a state of an archive.
    var archiveCursor: Bytes?
    /// What the log of its cluster says about the range at that version.
    var state: [VersionedEntry] = []

    package init(
        _ range: KeyRange, since: UInt64? = nil, version: UInt64, newestBefore: UInt64 = 0,
        _ lines: [Line]
    ) {
        self.range = range
        self.since = since
        self.version = version
        self.newestBefore = newestBefore
        self.lines = lines
    }
}

/// One request to restore a file.
package struct RestoreCall: Sendable {
    package var range: KeyRange
    /// The version of the file, and what the log of its cluster had at that version.
    package var fileVersion: UInt64
    package var state: [VersionedEntry]
    package var isOfOtherCluster = false
    /// Whether the file lacks its end.
    package var isCut = false
    /// Whether another file follows.
    package var hasMore = false
    package var ignoresClock = false
    /// The response counts no restored and no deleted key.
    package var wroteNothing = false
    package var answeredAt = Instant.distantFuture
    /// The version at which it has succeeded.
    package var version: UInt64?

    package init(_ range: KeyRange, fileVersion: UInt64, state: [VersionedEntry]) {
        self.range = range
        self.fileVersion = fileVersion
        self.state = state
    }
}

extension VersionReplay {
    func entries(in range: KeyRange, at version: UInt64) -> [VersionedEntry] {
        keys(in: range).compactMap { entry($0, at: version) }
    }
}

extension TakenBackup.Line {
    var shown: String {
        switch self {
        case .entry(let entry): "\(entry.key.shown)=\(entry.value.shownValue)"
        case .unchanged(let key): "\(key.shown) unchanged"
        }
    }
}
