/// The requests and responses of all clients, with true times. This is the checkers' input.
package import Base
package import Raw

/// The state of a key as a client observed it.
package enum Seen: Hashable, Sendable {
    case absent
    case value(Bytes, expiresAt: WallTime?)
}

package struct PageEntry: Hashable, Sendable {
    package var key: Key
    /// nil if only keys were asked for.
    package var value: Bytes?
    package var expiresAt: WallTime?

    package init(key: Key, value: Bytes?, expiresAt: WallTime?) {
        self.key = key
        self.value = value
        self.expiresAt = expiresAt
    }
}

/// The result of one command, as seen by its client.
package enum Answer: Hashable, Sendable {
    case read(Seen)
    /// `previous` only if it was asked for.
    case written(previous: Seen?)
    case deleted(previous: Seen?)
    case conditionFailed(actual: Fingerprint?)
    case swapped
    case notSwapped(Seen)
    case page([PageEntry], cursor: Bytes?)
    case counted(Int)
    case rangeDeleted(Int)
    case touched(Fingerprint, expiresAt: WallTime?)
    case incremented(Int64)
    /// The error code guarantees that the command had no effect.
    case refused(String)
    /// The command may have taken effect. The text is the error code or the connection failure.
    case unknown(String)
}

/// One command of one request.
package struct Call: Sendable {
    package var id: Int
    package var client: Int
    /// Shared by the commands of one request, which the node carries out in order.
    package var request: Int
    /// Shared by the pages of one scan.
    package var scan: Int?
    package var node: Int
    package var command: RawCommand
    package var invokedAt: Instant
    /// When the call ended for the client; nil while it waits.
    package var endedAt: Instant?
    package var answer: Answer?
    /// For an unknown outcome, the instant after which the command can no longer take effect.
    package var settledAt: Instant?
    package var ask: SimReadOptions?
    package var stamp: ReadStamp?

    /// - Parameter endedAt: nil, and no answer, while the client waits.
    package init(
        id: Int, client: Int = 0, request: Int, scan: Int? = nil, node: Int = 0,
        _ command: RawCommand, from invokedAt: Instant, to endedAt: Instant?, _ answer: Answer?,
        settledAt: Instant? = nil
    ) {
        self.id = id
        self.client = client
        self.request = request
        self.scan = scan
        self.node = node
        self.command = command
        self.invokedAt = invokedAt
        self.endedAt = endedAt
        self.answer = answer
        self.settledAt = settledAt
    }

    /// Whether it may have changed something.
    var mayHaveWritten: Bool {
        guard command.isWrite else { return false }
        switch answer {
        case .refused, .conditionFailed, .notSwapped: return false
        case nil, .unknown, .read, .written, .deleted, .swapped, .page, .counted, .rangeDeleted,
            .touched, .incremented:
            return true
        }
    }

    var isAcknowledged: Bool {
        switch answer {
        case nil, .unknown, .refused: false
        case .read, .written, .deleted, .conditionFailed, .swapped, .notSwapped, .page, .counted,
            .rangeDeleted, .touched, .incremented:
            true
        }
    }

    /// The latest instant at which it can have taken effect.
    var effectBefore: Instant {
        switch answer {
        case nil, .unknown: settledAt ?? .distantFuture
        case .read, .written, .deleted, .conditionFailed, .swapped, .notSwapped, .page, .counted,
            .rangeDeleted, .touched, .incremented, .refused:
            endedAt ?? .distantFuture
        }
    }
}

package struct History: Sendable {
    package private(set) var calls: [Call] = []
    /// The raw keys at which regions have split, and when each split was first applied.
    var borders: [(key: Key, at: Instant)] = []
    private var nextRequest = 0
    /// True after any command that can make other commands wait in the shard.
    private(set) var hasWaiters = false

    init() {}

    init(calls: [Call], borders: [Key] = []) {
        self.calls = calls
        self.borders = borders.map { ($0, .origin) }
    }

    /// The raw keys of the region that had this key at the end of a call.
    func region(of key: Key, during call: Call) -> KeyRange {
        var range = KeyRange.all
        for border in borders
        where border.at <= call.endedAt ?? .distantFuture && range.contains(border.key) {
            if border.key <= key { range.start = border.key } else { range.end = border.key }
        }
        return range
    }

    mutating func begin(
        _ commands: [RawCommand], client: Int, node: Int, scan: Int?, ask: SimReadOptions? = nil,
        at instant: Instant
    ) -> Range<Int> {
        let first = calls.count
        for command in commands {
            hasWaiters = hasWaiters || command.needsCurrentValue || command.isRangeDelete
            calls.append(
                Call(
                    id: calls.count, client: client, request: nextRequest, scan: scan, node: node,
                    command, from: instant, to: nil, nil))
            calls[calls.count - 1].ask = ask
        }
        nextRequest += 1
        return first..<calls.count
    }

    mutating func end(_ ids: Range<Int>, _ answers: [Answer], at instant: Instant) {
        invariant(answers.count == ids.count, "an answer for each command")
        for (id, answer) in zip(ids, answers) {
            calls[id].answer = answer
            calls[id].endedAt = instant
        }
    }

    mutating func note(_ stamp: ReadStamp, of ids: Range<Int>) {
        for id in ids { calls[id].stamp = stamp }
    }

    mutating func settle(_ id: Int, at instant: Instant) { calls[id].settledAt = instant }

    /// Keys with values that may have another expiry than their write gave them.
    var touchedKeys: Set<Key> {
        Set(
            calls.compactMap { call -> Key? in
                if case .touch(let touch) = call.command, call.mayHaveWritten {
                    touch.key
                } else {
                    nil
                }
            })
    }
}

package enum CheckerName: String, CaseIterable, Hashable, Sendable {
    case linearizability, order, durability, staleReads, viewRecords
    case atomicity, expiry, scans, counts, answers, bounds, liveness
    case readsAtVersion, electionSafety, logMatching, leaderCompleteness, stateMachineSafety,
        replicasEqual
    case regionCoverage, singleServer, rangeDeletes, programLevels
    case monotonicProgress, commitment, resends, determinism, consistency
    case serializability, timestamps, versionCleanup, isolation, exactlyOnce, lockLifetime
    case exclusiveHolders, keptLocks
    case access
    case progress, cleanupProgress, retention
    case placement, destruction, claims, availability, expectation, health, lineage
    case watches, backups, restores
    case indexSections, queries, uniqueness
}

/// A property that does not hold.
package struct Violation: Hashable, Sendable, CustomStringConvertible {
    package var checker: CheckerName
    package var message: String

    package var description: String { "\(checker): \(message)" }
}

extension Violation {
    /// The result of a checker that returns a message; nil if it has found nothing.
    init?(_ checker: CheckerName, _ message: String?) {
        guard let message else { return nil }
        self.init(checker: checker, message: message)
    }
}

extension Key {
    /// The key for display. Unprintable bytes appear as \xx.
    var shown: String {
        bytes.map { byte in
            (0x21...0x7E).contains(byte)
                ? String(UnicodeScalar(byte)) : "\\" + String(byte, radix: 16)
        }.joined()
    }
}

extension Bytes {
    /// Values are text and may be padded: their first word tells them apart.
    var shownValue: String {
        String(decoding: prefix { $0 != UInt8(ascii: " ") }, as: UTF8.self)
    }
}

extension RawCommand {
    /// The keys that it names.
    var extent: KeyRange? { key.map { KeyRange(only: $0) } ?? range }

    fileprivate var isRangeDelete: Bool {
        if case .deleteRange(_, dryRun: false) = self { true } else { false }
    }
}
