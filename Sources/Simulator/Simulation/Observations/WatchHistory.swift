/// What the clients of watches have asked for and received. `WatchEvents` uses nothing else, apart
/// from the log.
package import Base

/// The keys that a client follows, and what it wants to know of them.
package struct WatchQuery: Hashable, Sendable {
    package var range: KeyRange
    /// The prefixes of `or_prefix`.
    package var furtherPrefixes: [String] = []
    package var wantsPrevious: Bool
    package var isKeysOnly: Bool

    package init(_ range: KeyRange, wantsPrevious: Bool = false, isKeysOnly: Bool = false) {
        self.range = range
        self.wantsPrevious = wantsPrevious
        self.isKeysOnly = isKeysOnly
    }

    func contains(_ key: Key) -> Bool {
        range.contains(key) || furtherPrefixes.contains { key.bytes.starts(with: $0.utf8) }
    }
}

package enum WatchStart: Hashable, Sendable {
    case now
    /// Now, after a snapshot of the range.
    case snapshot
    /// After this version.
    case since(UInt64)
}

/// A stored value as a watch shows it.
package struct WatchedValue: Hashable, Sendable {
    package var key: Key
    /// nil with `keys_only`.
    package var value: Bytes?
    package var version: UInt64
    package var expiresAt: WallTime?

    package init(_ key: Key, _ value: Bytes?, version: UInt64, expiresAt: WallTime? = nil) {
        self.key = key
        self.value = value
        self.version = version
        self.expiresAt = expiresAt
    }
}

package struct WatchedChange: Hashable, Sendable {
    package enum Kind: String, Hashable, Sendable {
        case put, delete, expire
    }

    package var kind: Kind
    package var key: Key
    package var value: Bytes?
    package var expiresAt: WallTime?
    package var previous: WatchedValue?

    package init(
        _ kind: Kind, _ key: Key, _ value: Bytes? = nil, expiresAt: WallTime? = nil,
        previous: WatchedValue? = nil
    ) {
        self.kind = kind
        self.key = key
        self.value = value
        self.expiresAt = expiresAt
        self.previous = previous
    }
}

package enum WatchedEvent: Hashable, Sendable {
    case snapshot(version: UInt64, [WatchedValue])
    /// Also the version of a long poll's response, and that of a `problem`.
    case progress(version: UInt64)
    case commit(version: UInt64, [WatchedChange])
    case historyLost(oldest: UInt64)
    /// Any other problem, by its code.
    case refused(String)
}

/// One request of a watching client: a stream or a long poll. A client continues with the last
/// version that it has received, so nothing is lost between two calls if nothing is within one.
package struct WatchCall: Sendable {
    package var client: String
    package var query: WatchQuery
    package var start: WatchStart
    /// The newest commit when the request was sent.
    package var newestBefore: UInt64
    /// Whether the client resumes from a state that a recovery has lost.
    package var hasLostState: Bool
    package var events: [WatchedEvent]

    package init(
        client: String = "A", _ query: WatchQuery, from start: WatchStart,
        newestBefore: UInt64 = 0, hasLostState: Bool = false, _ events: [WatchedEvent] = []
    ) {
        self.client = client
        self.query = query
        self.start = start
        self.newestBefore = newestBefore
        self.hasLostState = hasLostState
        self.events = events
    }
}

/// How much the watches of a world have received, which shows whether the world proves anything.
package struct WatchCounts: Hashable, Sendable {
    package private(set) var calls = 0
    package private(set) var commits = 0
    package private(set) var expiries = 0
    package private(set) var lostHistories = 0

    package init() {}

    mutating func add(_ call: WatchCall) {
        calls += 1
        for event in call.events {
            switch event {
            case .commit(_, let changes):
                commits += 1
                expiries += changes.count { $0.kind == .expire }
            case .historyLost: lostHistories += 1
            case .snapshot, .progress, .refused: break
            }
        }
    }

    package mutating func add(_ other: WatchCounts) {
        calls += other.calls
        commits += other.commits
        expiries += other.expiries
        lostHistories += other.lostHistories
    }

    var shown: String {
        "\(calls) requests of watches received \(commits) commits with \(expiries) expiries, "
            + "\(lostHistories) of them history_lost"
    }
}

// MARK: Text

extension WatchedValue {
    var shown: String { key.shown + (value.map { "=" + $0.shownValue } ?? "") }
}

extension WatchedChange {
    var shown: String {
        let change =
            switch kind {
            case .put: key.shown + (value.map { "=" + $0.shownValue } ?? " written")
            case .delete: "\(key.shown) deleted"
            case .expire: "\(key.shown) expired"
            }
        return change + (previous.map { " (was \($0.value?.shownValue ?? "present"))" } ?? "")
    }
}

extension WatchedEvent {
    /// Without versions, which would make the output of a scenario depend on every delay.
    var shown: String {
        switch self {
        case .snapshot(_, let entries): "snapshot " + entries.map(\.shown).joined(separator: ", ")
        case .progress: "progress"
        case .commit(_, let changes): changes.map(\.shown).joined(separator: ", ")
        case .historyLost: "history_lost"
        case .refused(let code): code
        }
    }
}
