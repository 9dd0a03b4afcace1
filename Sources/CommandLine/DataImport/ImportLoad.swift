/// Collects the entries of an import into batches, sends them, and counts them.
///
/// A node takes a time to live, but an export has the time of the expiry. The difference is
/// computed for each attempt and by the cluster's clock, so that a slow input, a retry or the clock
/// of this machine does not move the expiry.
///
/// A batch is read before it is written, to protect other rows or to report replaced values. While
/// all keys are new, one transaction does both for a fraction of the work.
internal import Base
internal import CommandSupport
internal import HTTPCore
internal import JSONBytes
internal import Settings
internal import Terminal

struct ImportLoad {
    private(set) var imported = 0
    private(set) var expired = 0
    private(set) var keys = SeenKeys()
    /// The first entry that has replaced an earlier one of this import.
    private(set) var repeated: ImportEntry?
    var importedText: String { counted(imported, "entry", "entries") + " imported" }
    private(set) var replaced: ReplacedValues
    let stored: StoredKeys
    private let protected: ProtectedRows?
    private var entries: [ImportEntry] = []
    private var entryBytes = 0
    /// The cluster's clock, once an entry has needed it.
    private var clock: ClusterClock?
    /// False once the cluster has refused a transaction.
    private var expectsNewKeys = true

    /// A log entry of this size does not delay other writes noticeably. In base64 it stays below
    /// the 1 MiB that nginx accepts by default.
    private static let batchBytes = 512 << 10
    private static let batchOperations = 1_000

    init(into stored: StoredKeys, _ advice: ImportAdvice, isChosen: Bool) {
        self.stored = stored
        protected = ProtectedRows(advice, in: stored, isChosen: isChosen)
        replaced = ReplacedValues(below: advice.options.keyPrefix, in: stored)
    }

    /// Returns true if the batch is full and has to be flushed.
    mutating func add(_ entry: ImportEntry) -> Bool {
        entries.append(entry)
        entryBytes += entry.key.count + entry.value.count
        return entryBytes >= Self.batchBytes || entries.count == Self.batchOperations
    }

    mutating func flush() async throws(CommandFailure) {
        guard !entries.isEmpty else { return }
        let stored = stored
        var isTried = false
        let isInserted = try await stored.repeating { () async throws(CommandFailure) in
            try await replaced.read([])
            // After a lost response the keys may be those of this batch, which only a read tells.
            if !isTried, suitsTransaction {
                isTried = true
                expectsNewKeys = try await stored.insert(entries)
                if expectsNewKeys { return true }
            }
            // Protected rows replace nothing.
            if protected == nil { try await replaced.read(entries) }
            return false
        }
        var sent = entries
        if !isInserted {
            sent = try await stored.repeating { () async throws(CommandFailure) in
                try await send()
            }
        }
        count(sent)
        entries = []
        entryBytes = 0
    }

    /// A token with rates would pay for a refused transaction, and then again for its batch.
    private var suitsTransaction: Bool {
        let wouldRead =
            switch replaced.state {
            case .empty: protected != nil
            // The first read provides the version for an undo.
            case .used: protected != nil || imported > 0
            case .unasked, .limited, .unreadable: false
            }
        return wouldRead && expectsNewKeys && stored.server.space == .versioned
            && !stored.token.hasRates && entries.allSatisfy { $0.expiry == .never }
            && Set(entries.lazy.map(\.key)).count == entries.count
    }

    /// Writes each entry that has not expired, and returns those. A second attempt changes nothing.
    private mutating func send() async throws(CommandFailure) -> [ImportEntry] {
        if let protected, reserveCheck() { try await protected.check(entries) }
        let hasTime = entries.contains { if case .at = $0.expiry { true } else { false } }
        if hasTime, clock == nil { clock = try await ClusterClock(of: stored) }
        var (body, sent) = batch(at: clock?.now ?? .current)
        if !sent.isEmpty {
            var isRepeated = false
            var results: [AnswerObject] = []
            do throws(CommandFailure) {
                results = try await stored.post(changes: .unnamed) {
                    if isRepeated { (body, sent) = batch(at: clock?.now ?? .current) }
                    isRepeated = true
                    return body
                }
            } catch {
                // All entries may expire during a wait, and a node refuses an empty batch.
                guard sent.isEmpty else { throw error }
            }
            var existing: [ImportEntry] = []
            for (entry, result) in zip(sent, results) {
                if result.object("error")?.text("code") == "precondition_failed" {
                    existing.append(entry)
                } else {
                    try result.check(line: entry.line)
                }
            }
            // Another import may have written these rows since the first check.
            try await protected?.check(existing)
        }
        return sent
    }

    private mutating func count(_ sent: [ImportEntry]) {
        for entry in sent {
            if keys.insert(entry.key) {
                replaced.noteWritten(entry.key)
            } else {
                repeated = repeated ?? entry
            }
        }
        imported += sent.count
        expired += entries.count - sent.count
    }

    /// The conditions of the writes protect other rows too, but let the rest of their batch pass.
    /// In a prefix that was empty, that is too unlikely to spend the token's limit on it.
    private func reserveCheck() -> Bool {
        guard case .empty = replaced.state else { return true }
        return stored.token.reserveReads(entries.count, bytes: entryBytes)
    }

    /// The request for the entries that have not expired, and these entries.
    private func batch(at now: WallTime) -> (body: Bytes, sent: [ImportEntry]) {
        var json = JSONWriter(reservingCapacity: 2 * entryBytes)
        var sent: [ImportEntry] = []
        json.beginObject()
        json.name("ops")
        json.beginArray()
        for entry in entries {
            let timeToLive = entry.expiry.seconds(from: now)
            guard timeToLive != 0 else { continue }
            entry.writePut(ifAbsent: protected != nil, timeToLive: timeToLive, to: &json)
            sent.append(entry)
        }
        json.endArray()
        json.endObject()
        return (json.bytes, sent)
    }
}

/// The cluster's time of day. It is behind by the time of one response, so no entry expires early.
private struct ClusterClock {
    private let time: WallTime
    private let askedAt: ContinuousClock.Instant

    /// A cluster without versions, such as one with an older program, has only the `Date` header.
    init(of stored: StoredKeys) async throws(CommandFailure) {
        let server = stored.server
        let response = try await server.admitted(within: nil) {
            () async throws(CommandFailure) in
            try await server.exchange("GET", Bytes("/v1/version".utf8))
        }
        askedAt = .now
        if response.status == 200,
            let text = try AnswerObject(response.body, of: server.origin).text("version"),
            let version = UInt64(text)
        {
            time = Moment.time(ofVersion: version)
        } else {
            time = Self.time(inHeader: response["date"] ?? "")
        }
    }

    /// A proxy may remove the header, which leaves the clock of this machine.
    private static func time(inHeader date: String) -> WallTime {
        do { return try TimeText.read(date) } catch {
            report(
                Diagnosis(
                    .warning, "clock_unknown",
                    "the cluster has not told its time, so expiries follow this machine's clock",
                    advice: "date -u   # if that is wrong, correct it and repeat the import"),
                format: .text)
            return .current
        }
    }

    var now: WallTime {
        let elapsed = (ContinuousClock.now - askedAt).wholeNanoseconds / 1_000_000
        return WallTime(milliseconds: time.milliseconds + elapsed)
    }
}
