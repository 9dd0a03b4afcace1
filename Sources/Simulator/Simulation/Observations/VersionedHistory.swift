/// The requests, responses and log changes of the versioned key space. The checkers of versions and
/// transactions use nothing else.
package import Base

/// A request to the versioned key space. A request without writes reads a snapshot.
package struct VersionedRequest: Hashable, Sendable {
    package enum Expectation: Hashable, Sendable {
        case exists(Bool)
        case value(Bytes)
        case version(UInt64)
        /// The member `n` of a JSON object is at least this number.
        case member(atLeast: Int64)
    }

    package struct Comparison: Hashable, Sendable {
        package var key: Key
        package var expectation: Expectation

        package init(_ key: Key, _ expectation: Expectation) {
            self.key = key
            self.expectation = expectation
        }
    }

    package enum Operation: Hashable, Sendable {
        case get(Key)
        case scan(KeyRange, reverse: Bool, limit: Int)
        case count(KeyRange)
        /// `seconds` is the time to live; nil: the value never expires.
        case put(Key, Bytes, seconds: UInt64?)
        case delete(Key)
        case deleteRange(KeyRange)
        case increment(Key, Int64)
        case touch(Key, seconds: UInt64?)
        /// Adds to the member `n` of a JSON object, which it creates with this time to live.
        case patch(Key, Int64, seconds: UInt64?)
        /// No other request has the same value.
        case insert(prefix: Key, Bytes)

        var isWrite: Bool {
            switch self {
            case .get, .scan, .count: false
            case .put, .delete, .deleteRange, .increment, .touch, .patch, .insert: true
            }
        }
    }

    /// The reads of an optimistic transaction. Without keys and ranges its isolation is snapshot.
    package struct ReadSet: Hashable, Sendable {
        var version: UInt64
        var keys: [Key]
        var ranges: [KeyRange]

        package init(version: UInt64, keys: [Key] = [], ranges: [KeyRange] = []) {
            self.version = version
            self.keys = keys
            self.ranges = ranges
        }
    }

    package var comparisons: [Comparison]
    package var then: [Operation]
    package var otherwise: [Operation]
    /// The version that a read names; nil: the newest state.
    package var version: UInt64?
    /// Set for a read that any replica may serve.
    package var option: ReplicaOption?
    /// Set for `POST /v1/commit`.
    package var readSet: ReadSet?
    /// The `Idempotency-Key`.
    package var name: String?
    /// True to ask `GET /v1/txns` for the outcome of the named request instead of sending it.
    package var isQuestion = false
    /// Set in scenarios, whose output shows a refusal of the read version or of the results.
    var mayBeInvalid = false

    package init(
        comparisons: [Comparison] = [], then: [Operation], otherwise: [Operation] = [],
        version: UInt64? = nil
    ) {
        self.comparisons = comparisons
        self.then = then
        self.otherwise = otherwise
        self.version = version
    }

    var isWrite: Bool { (then + otherwise).contains(where: \.isWrite) }

    /// Everything that the request names, in the order of its text.
    var footprint: (keys: [Key], ranges: [KeyRange]) {
        var keys = comparisons.map(\.key)
        var ranges: [KeyRange] = []
        for operation in then + otherwise {
            switch operation {
            case .get(let key), .put(let key, _, _), .delete(let key), .increment(let key, _),
                .touch(let key, _), .patch(let key, _, _), .insert(let key, _):
                keys.append(key)
            case .scan(let range, _, _), .count(let range), .deleteRange(let range):
                ranges.append(range)
            }
        }
        return (keys + (readSet?.keys ?? []), ranges + (readSet?.ranges ?? []))
    }

    /// The single keys that it may write.
    var writtenKeys: [Key] {
        VersionedRequest(then: (then + otherwise).filter(\.isWrite)).footprint.keys
    }

    /// A read of the newest version of one key, whose answer names no version of its own.
    var isPointRead: Bool {
        guard comparisons.isEmpty, otherwise.isEmpty, version == nil, option == nil, then.count == 1
        else { return false }
        return if case .get = then[0] { true } else { false }
    }
}

package struct VersionedEntry: Hashable, Sendable {
    package var key: Key
    package var value: Bytes
    package var version: UInt64
    package var expiresAt: WallTime?

    package init(_ key: Key, _ value: Bytes, version: UInt64, expiresAt: WallTime? = nil) {
        self.key = key
        self.value = value
        self.version = version
        self.expiresAt = expiresAt
    }
}

package enum VersionedResult: Hashable, Sendable {
    case entry(VersionedEntry?)
    /// `goesOn`: the answer contained a cursor.
    case page([VersionedEntry], goesOn: Bool)
    case counted(Int)
    /// A put, a patch or a delete.
    case written
    case number(Int64)
    case touched(Bool)
    case inserted(Key)
}

package enum VersionedReply: Hashable, Sendable {
    /// - Parameter mismatch: the number of the comparison that failed; nil: `then` was carried out.
    case done(version: UInt64, mismatch: Int?, [VersionedResult])
    /// The error code guarantees that the request had no effect.
    case refused(String)
    /// The request may have taken effect.
    case unknown(String)
    /// An optimistic transaction was refused because these keys have changed.
    case conflict([Key])
    /// The two replies of `GET /v1/txns`.
    case committed(version: UInt64)
    case notCommitted
}

package struct VersionedCall: Sendable {
    package var request: VersionedRequest
    package var askedAt: Instant
    package var answeredAt: Instant
    /// nil while the client waits.
    package var reply: VersionedReply?
    /// Whether the response had `Martlet-Replayed`.
    package var isReplayed = false
    /// Whether it was refused because an open transaction has kept one of its keys.
    package var hasMetHolder = false
    /// The client, if it has sent the cursor of its scan instead of the version.
    package var cursorOwner: Int?

    package init(
        _ request: VersionedRequest, from askedAt: Instant, to answeredAt: Instant = .distantFuture,
        _ reply: VersionedReply? = nil
    ) {
        self.request = request
        self.askedAt = askedAt
        self.answeredAt = answeredAt
        self.reply = reply
    }
}

/// The changes of one log entry to the versioned key space.
package struct VersionedChange: Hashable, Sendable {
    package struct Write: Hashable, Sendable {
        package var key: Key
        package var version: UInt64
        /// nil: a deletion.
        package var value: Bytes?
        package var expiresAt: WallTime?
        /// Whether a leader wrote the deletion, because the value had expired.
        package var isExpiry: Bool

        package init(
            _ key: Key, version: UInt64, _ value: Bytes?, expiresAt: WallTime? = nil,
            isExpiry: Bool = false
        ) {
            self.isExpiry = isExpiry
            self.key = key
            self.version = version
            self.value = value
            self.expiresAt = expiresAt
        }

        /// A read at that version finds the value, if no later write hides it.
        func entry(at version: UInt64) -> VersionedEntry? {
            guard let value, expiresAt.map({ $0 > Self.wall(version) }) ?? true else { return nil }
            return VersionedEntry(key, value, version: self.version, expiresAt: expiresAt)
        }

        /// The upper 46 bits of a version are milliseconds.
        static func wall(_ version: UInt64) -> WallTime { WallTime(milliseconds: version >> 18) }
    }

    /// A version that cleanup has removed.
    package struct Removal: Hashable, Sendable {
        package var key: Key
        package var version: UInt64

        package init(_ key: Key, version: UInt64) {
            self.key = key
            self.version = version
        }
    }

    package var writes: [Write]
    package var removals: [Removal]
    package var safePoint: UInt64?
    /// The version that the entry closes for followers.
    package var closed: UInt64?
    /// The region whose log has the entry.
    package var region: UInt64 = 1
    package var commitRecords: [CommitRecord] = []

    /// The versions of the two-phase transactions of which this entry commits a part.
    var twoPhaseVersions: [UInt64] {
        commitRecords.compactMap { if case .verdict(_, let version) = $0 { version } else { nil } }
    }

    package init(
        writes: [Write] = [], removals: [Removal] = [], safePoint: UInt64? = nil
    ) {
        self.writes = writes
        self.removals = removals
        self.safePoint = safePoint
    }
}

package struct VersionedHistory: Sendable {
    package var calls: [VersionedCall]
    /// The changes of all regions, in the order in which they were first applied.
    package var changes: [VersionedChange]
    /// The versions in the responses to all clients, also to those that have no calls here.
    package var told: ToldVersions

    package init(
        calls: [VersionedCall] = [], changes: [VersionedChange] = [],
        told: ToldVersions = ToldVersions()
    ) {
        self.calls = calls
        self.changes = changes
        self.told = told
    }

    /// - Parameter historyKept: how long a version remains readable after its last use.
    package func violations(historyKept: Duration) -> [Violation] {
        let replay = VersionReplay(changes)
        let once = ExactlyOnce(calls)
        let merged = VersionedHistory(calls: once.merged, changes: changes, told: told)
        var found = AtomicCommit(changes: changes).violations() + once.violations(replay)
        found += ReadsAtVersion(calls: merged.calls, replay: replay).violations()
        found += ReplicaReads(history: merged, replay: replay).violations()
        found += Serializability(calls: merged.calls, replay: replay).violations()
        found += OptimisticCommits(calls: merged.calls, replay: replay).violations()
        found += InsertedKeys(calls: merged.calls, replay: replay).violations()
        found += OptimisticWorkload.violations(in: replay)
        found += TimestampOrder(history: merged, replay: replay).violations()
        return found + VersionCleanup(history: merged, historyKept: historyKept).violations()
    }
}
