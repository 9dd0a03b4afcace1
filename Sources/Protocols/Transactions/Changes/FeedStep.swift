/// The messages of the change feed: a gateway polls region 1 for the ranges that may have changed,
/// and then asks their regions for the changes.
///
/// Both are reads that may be repeated, and leaders keep nothing about a watch between them.
package import Base

package enum FeedStep: Hashable, Sendable {
    case poll(FeedPoll)
    case changes(ChangeQuery)

    /// The keys that the step's region must have; nil for region 1.
    package var extent: KeyRange? {
        if case .changes(let query) = self { query.range } else { nil }
    }

    package var isForArchive: Bool {
        switch self {
        case .poll(let poll): poll.isForArchive
        case .changes(let query): query.detail.isForArchive
        }
    }
}

package enum FeedOutcome: Hashable, Sendable {
    case news(FeedNews)
    case page(ChangePage)

    package var byteCount: Int {
        guard case .page(let page) = self else { return 0 }
        return page.changes.reduce(0) { $0 + $1.byteCount }
    }
}

// MARK: Region 1

package struct FeedPoll: Hashable, Sendable {
    /// The hull of the watched ranges.
    package var range: KeyRange
    /// The version that the watches have reached; nil if they begin now.
    package var after: Timestamp?
    /// Whether the reply waits for a write in the range.
    package var waits: Bool
    /// Whether the reply has a fresh timestamp, and all pauses.
    package var isForArchive: Bool

    package init(range: KeyRange, after: Timestamp?, waits: Bool, isForArchive: Bool = false) {
        self.range = range
        self.after = after
        self.waits = waits
        self.isForArchive = isForArchive
    }
}

package struct FeedNews: Hashable, Sendable {
    /// The last timestamp that was issued. No later leader issues one that is not above it.
    package var version: Timestamp
    /// Nothing in the polled range has changed between the poll's version and this one.
    package var quietThrough: Timestamp
    /// The keys that may have changed up to `version`, in ascending and disjoint ranges.
    package var ranges: [KeyRange]
    /// Every later commit is in the `ChangeIndex`; nil while none is written.
    package var indexedFrom: Timestamp?
    /// The pauses that end after the poll's version. The gateway checks each new watch with them,
    /// because a poll has only the least version of several.
    package var pauses = VersionPauses()
    /// The safe point of region 1, if there are pauses.
    package var safePoint = Timestamp.zero

    package init(
        version: Timestamp, quietThrough: Timestamp, ranges: [KeyRange],
        indexedFrom: Timestamp? = nil
    ) {
        self.version = version
        self.quietThrough = quietThrough
        self.ranges = ranges
        self.indexedFrom = indexedFrom
    }
}

// MARK: The regions of the keys

/// A place in the order of all changes. A page may end within a commit.
package struct ChangePosition: Hashable, Comparable, Sendable {
    package var version: Timestamp
    package var key: Key

    package init(_ version: Timestamp, _ key: Key = .least) {
        self.version = version
        self.key = key
    }

    package static func < (a: ChangePosition, b: ChangePosition) -> Bool {
        a.version == b.version ? a.key < b.key : a.version < b.version
    }

    /// What the position counts in a page: its key, a version and the fields around them.
    var byteCount: Int { key.bytes.count + 48 }
}

/// What a watch wants to know besides the keys.
package struct ChangeDetail: Hashable, Sendable {
    package var hasValues: Bool
    package var hasPrevious: Bool
    /// Whether each version has to be a state that clients could read. No restore is passed then.
    package var isForArchive = false
    /// Whether its watches can do with less, and so give up a large commit early. It is not sent.
    package var isOptional = false

    package init(hasValues: Bool = true, hasPrevious: Bool = false) {
        self.hasValues = hasValues
        self.hasPrevious = hasPrevious
    }
}

package struct ChangeQuery: Hashable, Sendable {
    /// It is never empty.
    package var range: KeyRange
    package var from: ChangePosition
    /// The `version` of a `FeedNews`.
    package var through: Timestamp
    package var detail = ChangeDetail()
    package var byteLimit: Int
    /// Whether the page has its first change even if that exceeds the limit.
    package var needsProgress = true
    package var indexedFrom: Timestamp?

    package init(range: KeyRange, from: ChangePosition, through: Timestamp, byteLimit: Int) {
        self.range = range
        self.from = from
        self.through = through
        self.byteLimit = byteLimit
    }
}

/// One stored version of a key.
package struct Change: Hashable, Sendable {
    /// The raw values are sent between stores, and are frozen.
    package enum Kind: UInt64, Hashable, Sendable {
        case put, delete, expire
    }

    package var position: ChangePosition
    package var kind: Kind
    package var value: Bytes = []
    package var expiresAt: WallTime?
    /// The version before it, if that is a value, expired or not.
    package var previous: VersionedValue?

    package init(_ kind: Kind, at position: ChangePosition) {
        self.kind = kind
        self.position = position
    }

    package var byteCount: Int { position.byteCount + value.count + (previous?.value.count ?? 0) }
}

package struct ChangePage: Hashable, Sendable {
    /// In the order of their positions.
    package var changes: [Change] = []
    /// Where the next page begins; nil if this is the last one.
    package var next: ChangePosition?
    /// Whether the index has found them, for the metrics of the leader.
    package var isFromIndex = false
    /// What a scan has found, for the core of the leader.
    package var scan: ScannedChanges?

    package init(changes: [Change] = [], next: ChangePosition? = nil) {
        self.changes = changes
        self.next = next
    }
}

extension Timestamp {
    /// The neighbours of a timestamp. The first and the last one have themselves.
    package var successor: Timestamp { self == .newest ? self : Timestamp(rawValue: rawValue + 1) }
    package var predecessor: Timestamp { self == .zero ? self : Timestamp(rawValue: rawValue - 1) }
}
