/// Carries out the comparisons and operations of one transaction, within the limits of its reader.
internal import Base
internal import JSONPatches
internal import Storage

/// Why a decision ends before its last operation.
enum Interruption: Error {
    case ruling(TransactionRuling)
    case storage(StorageError)
}

struct Evaluation {
    let reader: VersionReader
    let asOf: Transaction.AsOf
    var results: [OperationResult] = []
    var resultBytes = 0
    var writes = PendingWrites()
    var validUntil: WallTime?
    var patchWork = PatchWork()
    var patchedBytes = 0
    private var writtenKeys = WrittenKeys()
    /// The rows that the conditions have examined so far.
    var examinedRows = 0
    /// What the writes of ranges have changed so far. They share one limit and one log entry.
    private var changed = RangeWeight.none

    init(reader: VersionReader, asOf: Transaction.AsOf) {
        self.reader = reader
        self.asOf = asOf
    }

    // MARK: Conflicts

    mutating func refuseConflicts(
        in footprint: Transaction.Footprint, since version: Timestamp
    ) throws(Interruption) {
        var search = ConflictSearch(reader, since: version)
        let ending: VersionReader.Ending
        do throws(StorageError) {
            ending = try search.run(over: footprint)
        } catch {
            throw .storage(error)
        }
        note(search.validUntil)
        switch ending {
        case .notCached: throw .ruling(.notCached)
        case .unwanted: throw .ruling(.unwanted)
        case .complete, .stopped:
            guard search.conflicts.isEmpty else { throw .ruling(.conflicting(search.conflicts)) }
        }
    }

    // MARK: Comparisons

    mutating func firstMismatch(
        of comparisons: [Transaction.Comparison]
    ) throws(Interruption) -> TransactionOutcome.Mismatch? {
        guard !comparisons.isEmpty else { return nil }
        var gaps = GapSearch(among: comparisons.lazy.map(\.key), with: reader)
        for (index, comparison) in comparisons.enumerated() {
            try look()
            do throws(StorageError) {
                if case .absent = comparison.expectation,
                    try gaps?.hasNoRecord(comparison.key) == true
                {
                    continue
                }
            } catch {
                throw .storage(error)
            }
            let current =
                if let rows = comparison.rows {
                    try firstMatch(of: rows)
                } else {
                    try value(of: comparison.key)
                }
            guard try holds(comparison, for: current) else {
                return TransactionOutcome.Mismatch(index: index, actual: current?.version)
            }
        }
        return nil
    }

    // MARK: Operations

    mutating func carryOut(_ operation: Transaction.Operation) throws(Interruption) {
        try look()
        let result = try result(of: operation)
        resultBytes += result.byteCount
        guard resultBytes <= reader.limits.answerBytes else { throw .ruling(.answerTooLarge) }
        results.append(result)
    }

    /// Accounts for units of work (`ReadMeter`), and ends an unwanted decision.
    func look(times: Int = 1) throws(Interruption) {
        for _ in 0..<times where !reader.isWanted() { throw .ruling(.unwanted) }
    }

    private mutating func result(
        of operation: Transaction.Operation
    ) throws(Interruption) -> OperationResult {
        switch operation {
        case .get(let key): return try value(of: key).map { .found($0) } ?? .missing
        case .put(let key, let value, let timeToLive, let returnPrevious):
            let previous = returnPrevious ? try self.value(of: key) : nil
            writes.write(key, .put(value, .init(timeToLive: timeToLive)))
            return .written(previous: previous)
        case .delete(let key, let returnPrevious):
            let previous = returnPrevious ? try value(of: key) : nil
            writes.write(key, .delete)
            return .deleted(previous: previous)
        case .scan(let scan): return .page(try page(scan))
        case .count(let range): return .counted(try count(range))
        case .query(let step): return .queried(try reader.result(of: step))
        case .deleteRange(let range, dryRun: true):
            return .rangeDeleted(count: try count(range), dryRun: true)
        case .deleteRange(let range, dryRun: false):
            let keys = try keysToDelete(range)
            for key in keys { writes.write(key, .delete) }
            return .rangeDeleted(count: keys.count, dryRun: false)
        case .increment(let key, let delta, let timeToLive):
            return try increment(key, by: delta, timeToLive)
        case .touch(let key, let timeToLive):
            guard let current = try value(of: key) else { return .missing }
            let expiry = PendingWrites.Expiry(timeToLive: timeToLive)
            writes.write(key, .put(current.value, expiry))
            // The request is short, and the log entry contains the whole value.
            resultBytes += current.value.count
            return .touched(expiry)
        case .patch(let write): return try patch(write)
        case .insert(let new): return try insert(new)
        case .changeRows(let rows): return .rowsChanged(try change(rows))
        case .putExpiring(let key, let value, let time):
            writes.write(key, .put(value, .at(time)))
            return .written(previous: nil)
        // Only a coordinator carries it out, and the record of a transaction cannot contain it.
        case .unlock: throw .ruling(.unwanted)
        case .undo(let undo): return .undone(try restore(undo))
        case .configure(let change): return .settings(try configure(change))
        case .expire(let entry):
            return try expire(entry) ? .expired : .missing
        case .inspect(let inspection):
            do throws(StorageError) {
                return .inspected(try inspection.report(with: reader))
            } catch {
                throw .storage(error)
            }
        }
    }

    private mutating func configure(
        _ change: ClusterSettings
    ) throws(Interruption) -> SettingsReport {
        let found: (settings: ClusterSettings?, oldest: Timestamp?)
        var pauses: VersionPauses? = VersionPauses()
        do throws(StorageError) {
            if change == ClusterSettings() {
                pauses = try VersionPauses(
                    reader.view.get(.raw, VersionPauses.key, tier: reader.tier))
            }
            found = (
                try ClusterSettings(reader.view.get(.raw, ClusterSettings.key, tier: reader.tier)),
                try SafePoint.read(reader.view.get(.raw, SafePoint.key, tier: reader.tier))
            )
        } catch {
            throw .storage(error)
        }
        guard var settings = found.settings, let oldest = found.oldest, let pauses else {
            throw .ruling(.notCached)
        }
        settings.apply(change)
        if change != ClusterSettings() { writes.settings = settings }
        return SettingsReport(settings: settings, oldest: oldest, pauses: pauses)
    }

    /// - Returns: false if the key was written since.
    private mutating func expire(_ entry: ExpiryIndex.Entry) throws(Interruption) -> Bool {
        guard entry.expiresAt <= reader.wall else { return false }
        let newest: Timestamp?
        do throws(StorageError) {
            newest = try reader.newestVersion(of: entry.key)
        } catch {
            throw .storage(error)
        }
        writes.remove(entry)
        guard newest == entry.version else { return false }
        writes.write(entry.key, .expire)
        return true
    }

    private mutating func restore(_ undo: Transaction.Undo) throws(Interruption) -> UndoResult {
        guard case .version(let version) = asOf else {
            invariant(false, "the leader knows the version of every time")
            return UndoResult(target: .newest)
        }
        let finding: UndoRule.Finding
        do throws(StorageError) {
            if let block = undo.source?.block {
                finding = try block.compare(undo, with: reader)
            } else {
                var limit = UndoRule.Limit()
                limit.keys = reader.limits.keysPerUndo
                finding = try UndoRule(undo, to: version, limit: limit).compare(with: reader)
            }
        } catch {
            throw .storage(error)
        }
        switch finding {
        case .changes(let result, let writes):
            self.writes = writes
            return result
        case .expired(let oldest): throw .ruling(.versionExpired(oldest: oldest))
        case .unwanted: throw .ruling(.unwanted)
        }
    }

    private mutating func increment(
        _ key: Key, by delta: Int64, _ timeToLive: UInt64?
    ) throws(Interruption) -> OperationResult {
        var number: Int64 = 0
        var expiry = PendingWrites.Expiry(timeToLive: timeToLive)
        if let current = try value(of: key) {
            guard let found = Int64(canonical: current.value) else {
                throw .ruling(.failed(.notIncremented(nil, key: key)))
            }
            number = found
            expiry = self.expiry(of: key, current)
        }
        let (sum, overflows) = number.addingReportingOverflow(delta)
        guard !overflows else { throw .ruling(.failed(.notIncremented(number, key: key))) }
        writes.write(key, .put(Bytes("\(sum)".utf8), expiry))
        return .incremented(sum, expiry)
    }

    // MARK: Reads, which see the writes before them

    /// The expiry that a change of this value keeps.
    func expiry(of key: Key, _ current: VersionedValue) -> PendingWrites.Expiry {
        writes.expiry(of: key) ?? current.expiresAt.map { .at($0) } ?? .never
    }

    mutating func value(of key: Key) throws(Interruption) -> VersionedValue? {
        if let write = writes[key] {
            guard case .put(let value, let expiry) = write else { return nil }
            return VersionedValue(value: value, version: .newest, expiresAt: expiry.knownTime)
        }
        let lookup: VersionLookup
        do throws(StorageError) {
            lookup = try reader.get(key)
        } catch {
            throw .storage(error)
        }
        switch lookup {
        case .found(let value):
            note(value.expiresAt)
            try look(times: value.value.count / Limits.bytesPerLook)
            return value
        case .missing: return nil
        // A leader decides only about keys without locks, so this one has been replaced.
        case .locked: throw .ruling(.unwanted)
        case .notCached: throw .ruling(.notCached)
        }
    }

    mutating func note(_ expiresAt: WallTime?) {
        guard let expiresAt else { return }
        validUntil = min(validUntil ?? expiresAt, expiresAt)
    }

    private mutating func page(_ scan: Transaction.Scan) throws(Interruption) -> VersionedPage {
        var builder = PageBuilder(scan, byteLimit: reader.limits.bytesPerPage)
        while let range = builder.rest {
            let ending = try visit(range, reverse: scan.reverse) { builder.add($0, $1) }
            builder.endWalk(of: range, isComplete: ending == .complete)
        }
        // The scan has counted the stored values, but not those of this transaction.
        if writes.count > 0 { try look(times: builder.page.contentBytes / Limits.bytesPerLook) }
        return builder.page
    }

    private mutating func count(_ range: KeyRange) throws(Interruption) -> Int {
        var count = 0
        _ = try visit(range, reverse: false) { _, _ in
            count += 1
            return .more
        }
        return count
    }

    private mutating func keysToDelete(_ range: KeyRange) throws(Interruption) -> [Key] {
        var keys: [Key] = []
        var sum = changed
        let limits = reader.limits
        let ending = try visit(range, reverse: false) { key, _ in
            keys.append(Key(Bytes(key)))
            return sum.add(keyBytes: key.count, within: limits) ? .more : .stop
        }
        changed = sum
        guard ending == .complete else { throw .ruling(.rangeTooLarge) }
        return keys
    }

    /// Counts a key that the write of a range changes. Returns false if that is one too many.
    mutating func weigh(keyBytes: Int) -> Bool {
        changed.add(keyBytes: keyBytes, within: reader.limits)
    }

    /// Visits what is stored, with the transaction's own writes in their places.
    mutating func visit(
        _ range: KeyRange, reverse: Bool,
        _ body: (UnsafeRawBufferPointer, VersionReader.Entry) -> ScanStep
    ) throws(Interruption) -> VersionReader.Ending {
        let written = writtenKeys.keys(of: writes, in: range)
        var own = OwnWrites(writes, keys: written, reverse: reverse)
        var firstExpiry: WallTime?
        let ending: VersionReader.Ending
        do throws(StorageError) {
            ending = try reader.scan(range, reverse: reverse) { key, entry in
                if !written.isEmpty {
                    guard own.visitThose(before: key, body) == .more else { return .stop }
                    if own.replaces(key) { return own.visitFirst(body) }
                }
                if let expiresAt = entry.expiresAt {
                    firstExpiry = min(firstExpiry ?? expiresAt, expiresAt)
                }
                return body(key, entry)
            }
        } catch {
            throw .storage(error)
        }
        note(firstExpiry)
        switch ending {
        case .notCached: throw .ruling(.notCached)
        case .unwanted: throw .ruling(.unwanted)
        case .stopped: return .stopped
        case .complete: return own.visitAll(body) == .more ? .complete : .stopped
        }
    }
}

extension RangeWeight {
    fileprivate mutating func add(keyBytes count: Int, within limits: RuleLimits) -> Bool {
        (keys, keyBytes) = (keys + 1, keyBytes + count)
        return keys <= limits.keysPerRangeDelete && keyBytes <= limits.keyBytesPerRangeDelete
    }
}
