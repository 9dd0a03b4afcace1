/// Writes the batches of an import, and counts their entries.
///
/// A node takes a time to live, but an export has the time of the expiry. The difference is
/// computed for each attempt and by the cluster's clock, so that a slow input, a retry or the clock
/// of this machine does not move the expiry.
///
/// Without `--replace`, each write has the condition that its key is new, although the keys were
/// checked before. History: (1) the imports of eu/a.csv and us/a.csv both find `a/` empty, (2) both
/// write the id 1, (3) both report success. While all keys are new, one transaction is the cheapest
/// way to write a batch with that condition.
internal import Base
internal import CommandSupport
internal import JSONBytes
internal import Settings
internal import Terminal

struct ImportLoad {
    /// The number of keys that have the value of their entry.
    private(set) var written = 0
    private(set) var expired = 0
    private(set) var values: StoredValues
    let stored: StoredKeys
    private let mayReplace: Bool
    private var sqlTables: SQLTables
    /// Whether all keys have been compared before the first write.
    private var isChecked = false
    /// The cluster's clock, once an entry has needed it.
    private var clock: ClusterClock?
    /// False once the cluster has refused a transaction.
    private var expectsNewKeys = true

    init(into stored: StoredKeys, _ values: StoredValues, mayReplace: Bool) {
        (self.stored, self.values, self.mayReplace) = (stored, values, mayReplace)
        sqlTables = SQLTables(at: stored.server)
    }

    /// Fails if an entry would replace a value without `--replace`, or damage a SQL table. It
    /// writes nothing.
    /// - Returns: the number of entries that are stored already.
    mutating func check(_ survey: ImportSurvey) async throws(CommandFailure) -> Int {
        isChecked = true
        let shouldCompare = values.mayExist && !mayReplace
        guard shouldCompare || survey.hasSubfolders else {
            // A row of SQL has two slashes. Here only the prefix can have them, as all keys do.
            try await refuseSQLRows(survey.bounds.map { [$0.least, $0.greatest] } ?? [])
            return 0
        }
        var (entries, equal) = (try survey.entries(), 0)
        while let batch = try ImportBatch(from: &entries) {
            try await refuseSQLRows(batch.entries.map(\.key))
            guard shouldCompare else { continue }
            equal += try await stored.repeating { () async throws(CommandFailure) in
                try await values.check(try await living(in: batch))
            }
        }
        return equal
    }

    private mutating func refuseSQLRows(_ keys: [Bytes]) async throws(CommandFailure) {
        let stored = stored
        try await stored.repeating { () async throws(CommandFailure) in
            try await sqlTables.refuseSeparation(byImportOf: keys, replaces: mayReplace)
        }
    }

    mutating func write(_ batch: ImportBatch) async throws(CommandFailure) {
        let stored = stored
        if !isChecked { try await refuseSQLRows(batch.entries.map(\.key)) }
        var (isTried, differing) = (false, [ImportEntry]())
        let isInserted = try await stored.repeating { () async throws(CommandFailure) in
            // After a lost response the keys may be those of this batch, which only a read tells.
            if !isTried, suitsTransaction(batch) {
                isTried = true
                expectsNewKeys = try await stored.insert(batch)
                if expectsNewKeys { return true }
            }
            let entries = try await living(in: batch)
            if mayReplace {
                differing = try await values.differing(entries)
            } else if !isChecked, values.mayExist {
                // A failed condition would let the rest of its batch pass.
                try await values.check(entries)
            }
            return false
        }
        var count = batch.entries.count
        if !isInserted {
            count = try await stored.repeating { () async throws(CommandFailure) in
                try await send(batch)
            }
        }
        values.noteReplaced(differing)
        written += count
        expired += batch.entries.count - count
    }

    /// A token with rates would pay for a refused transaction, and then again for its batch. With
    /// `--replace`, the first read provides the version for an undo.
    private func suitsTransaction(_ batch: ImportBatch) -> Bool {
        expectsNewKeys && stored.server.space == .versioned && values.mayReadAll
            && (!mayReplace || (values.mayExist && written > 0)) && !stored.token.hasRates
            && batch.entries.allSatisfy { $0.expiry == .never }
    }

    /// The entries that have not expired.
    private mutating func living(in batch: ImportBatch) async throws(CommandFailure)
        -> [ImportEntry]
    {
        guard batch.entries.contains(where: { if case .at = $0.expiry { true } else { false } })
        else { return batch.entries }
        if clock == nil { clock = try await ClusterClock(of: stored) }
        let now = now
        return batch.entries.filter { $0.expiry.seconds(from: now) != 0 }
    }

    private var now: WallTime { clock?.now ?? .current }

    /// Writes the entries that have not expired, and counts them. A second attempt changes nothing.
    private func send(_ batch: ImportBatch) async throws(CommandFailure) -> Int {
        let (count, existing) = try await put(
            batch.entries, bytes: batch.bytes, ifAbsent: !mayReplace)
        try await values.check(existing)
        // An equal value still gets the expiry of its entry.
        let expiring = existing.filter { $0.expiry != .never }
        _ = try await put(expiring, bytes: 0, ifAbsent: false)
        return count
    }

    /// Returns the number of entries that had not expired, and those whose condition has failed.
    private func put(
        _ entries: [ImportEntry], bytes: Int, ifAbsent: Bool
    ) async throws(CommandFailure) -> (count: Int, existing: [ImportEntry]) {
        var (body, sent) = request(entries, bytes: bytes, ifAbsent: ifAbsent)
        guard !sent.isEmpty else { return (0, []) }
        var isRepeated = false
        var results: [AnswerObject] = []
        do throws(CommandFailure) {
            results = try await stored.post(changes: .unnamed) {
                if isRepeated { (body, sent) = request(entries, bytes: bytes, ifAbsent: ifAbsent) }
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
        return (sent.count, existing)
    }

    /// The request for the entries that have not expired, and these entries.
    private func request(
        _ entries: [ImportEntry], bytes: Int, ifAbsent: Bool
    ) -> (body: Bytes, sent: [ImportEntry]) {
        var json = JSONWriter(reservingCapacity: 2 * bytes)
        var sent: [ImportEntry] = []
        let now = now
        json.beginObject()
        json.name("ops")
        json.beginArray()
        for entry in entries {
            let timeToLive = entry.expiry.seconds(from: now)
            guard timeToLive != 0 else { continue }
            entry.writePut(ifAbsent: ifAbsent, timeToLive: timeToLive, to: &json)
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

    init(of stored: StoredKeys) async throws(CommandFailure) {
        time = Moment.time(ofVersion: try await stored.version())
        askedAt = .now
    }

    var now: WallTime {
        let elapsed = (ContinuousClock.now - askedAt).wholeNanoseconds / 1_000_000
        return WallTime(milliseconds: time.milliseconds + elapsed)
    }
}
