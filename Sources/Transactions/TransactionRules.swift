/// The rule of a transaction: from what a view holds to results and writes.
///
/// Pure: the same answer on every engine. The region makes sure that nothing the rule reads changes
/// until the transaction's log entry is applied; therefore what `compare` and the reads of the
/// branch have seen is still valid at the commit version, and transactions are serializable.
/// History that this prevents: (1) a client compares `lock` and puts `job`; (2) another client
/// takes `lock` and reads that `job` is open; (3) the first one commits: both do the job.
package import Base
package import Storage

/// A transaction that is decided and has no version yet.
package struct TransactionDecision: Hashable, Sendable {
    package var mismatch: TransactionOutcome.Mismatch?
    package var results: [OperationResult]
    package var writes: PendingWrites
    /// When the first value that was read expires. A commit at that time or later has to decide
    /// anew.
    package var validUntil: WallTime?
    /// Why there are no results and no writes.
    package var conflicts: [Conflict] = []
    package var failure: TransactionOutcome.Failure?

    package init(
        mismatch: TransactionOutcome.Mismatch?, results: [OperationResult], writes: PendingWrites,
        validUntil: WallTime?
    ) {
        self.mismatch = mismatch
        self.results = results
        self.writes = writes
        self.validUntil = validUntil
    }

    /// One that carries nothing out, and is recorded all the same.
    package init(conflicts: [Conflict] = [], failure: TransactionOutcome.Failure? = nil) {
        self.init(mismatch: nil, results: [], writes: PendingWrites(), validUntil: nil)
        self.conflicts = conflicts
        self.failure = failure
    }

    package func outcome(at version: Timestamp) -> TransactionOutcome {
        var results = results
        if !writes.isEmpty {
            for place in results.indices { results[place].settleOwn(at: version) }
        }
        var outcome = TransactionOutcome(version: version, mismatch: mismatch, results: results)
        outcome.conflicts = conflicts
        outcome.failure = failure
        return outcome
    }
}

package enum TransactionRuling: Hashable, Sendable {
    case decided(TransactionDecision)
    /// Only with `ReadTier.cached`.
    case notCached
    /// No client waits for the answer any more.
    case unwanted
    /// More keys are in a range than one request may delete.
    case rangeTooLarge
    /// The results are larger than one answer may be.
    case answerTooLarge
    /// The number that an increment found, and whose sum exceeds 64 bits; nil if the value is no
    /// number. Nothing of the transaction is carried out.
    case notIncremented(Int64?, key: Key)
    /// The state to restore is below the safe point.
    case versionExpired(oldest: Timestamp)
    /// Others have changed what an optimistic transaction has read or writes.
    case conflicting([Conflict])
    /// The request has an outcome already.
    case recorded(TransactionOutcome)
    /// The result of a search for old versions, which belongs to no transaction.
    case garbage(GarbageSearch.Finding)
    /// The same for expired values.
    case expiries(ExpiryIndex.Finding)
    /// The decision about a step of two-phase commit.
    case stepped(StepDecision)
}

extension Transaction {
    package func decide(with reader: VersionReader) throws(StorageError) -> TransactionRuling {
        var evaluation = Evaluation(reader: reader, snapshot: snapshot)
        do throws(Interruption) {
            if let readSet { try evaluation.refuseConflicts(in: footprint, since: readSet.version) }
            let mismatch = try evaluation.firstMismatch(of: comparisons)
            let branch = mismatch == nil ? then : otherwise
            for operation in branch { try evaluation.carryOut(operation) }
            return .decided(
                TransactionDecision(
                    mismatch: mismatch, results: evaluation.results, writes: evaluation.writes,
                    validUntil: evaluation.validUntil))
        } catch {
            switch error {
            case .ruling(let ruling): return ruling
            case .storage(let error): throw error
            }
        }
    }
}

/// Why a decision ends before its last operation.
private enum Interruption: Error {
    case ruling(TransactionRuling)
    case storage(StorageError)
}

private struct Evaluation {
    let reader: VersionReader
    let snapshot: Transaction.Snapshot
    var results: [OperationResult] = []
    var resultBytes = 0
    var writes = PendingWrites()
    var validUntil: WallTime?

    init(reader: VersionReader, snapshot: Transaction.Snapshot) {
        self.reader = reader
        self.snapshot = snapshot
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
        for (index, comparison) in comparisons.enumerated() {
            let current = try value(of: comparison.key)
            guard comparison.expectation.holds(for: current) else {
                return TransactionOutcome.Mismatch(index: index, actual: current?.version)
            }
        }
        return nil
    }

    // MARK: Operations

    mutating func carryOut(_ operation: Transaction.Operation) throws(Interruption) {
        guard reader.isWanted() else { throw .ruling(.unwanted) }
        let result = try result(of: operation)
        resultBytes += result.byteCount
        guard resultBytes <= Limits.batchAnswerBytes else { throw .ruling(.answerTooLarge) }
        results.append(result)
    }

    private mutating func result(
        of operation: Transaction.Operation
    ) throws(Interruption) -> OperationResult {
        switch operation {
        case .get(let key): return try value(of: key).map { .found($0) } ?? .missing
        case .put(let key, let value, let timeToLive, let returnPrevious):
            let previous = returnPrevious ? try self.value(of: key) : nil
            writes.write(key, .put(value, timeToLive.map { .after($0) } ?? .never))
            return .written(previous: previous)
        case .delete(let key, let returnPrevious):
            let previous = returnPrevious ? try value(of: key) : nil
            writes.write(key, .delete)
            return .deleted(previous: previous)
        case .scan(let scan): return .page(try page(scan))
        case .count(let range): return .counted(try count(range))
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
            let expiry = timeToLive.map { PendingWrites.Expiry.after($0) } ?? .never
            writes.write(key, .put(current.value, expiry))
            // The request is short, and the log entry contains the whole value.
            resultBytes += current.value.count
            return .touched(expiry)
        case .undo(let undo): return .undone(try restore(undo))
        case .configure(let change): return .settings(try configure(change))
        case .expire(let entry):
            return try expire(entry) ? .expired : .missing
        case .inspect(let inspection):
            do throws(StorageError) {
                return .inspected(try inspection.report(of: reader.view))
            } catch {
                throw .storage(error)
            }
        }
    }

    private mutating func configure(
        _ change: ClusterSettings
    ) throws(Interruption) -> SettingsReport {
        let found: (settings: ClusterSettings?, oldest: Timestamp?)
        do throws(StorageError) {
            found = (
                try ClusterSettings(reader.view.get(.raw, ClusterSettings.key, tier: reader.tier)),
                try SafePoint.read(reader.view.get(.raw, SafePoint.key, tier: reader.tier))
            )
        } catch {
            throw .storage(error)
        }
        guard var settings = found.settings, let oldest = found.oldest else {
            throw .ruling(.notCached)
        }
        settings.apply(change)
        if change != ClusterSettings() { writes.settings = settings }
        return SettingsReport(settings: settings, oldest: oldest)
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
        guard case .version(let version) = snapshot else {
            invariant(false, "the leader knows the version of every time")
            return UndoResult(target: .newest)
        }
        let finding: UndoRule.Finding
        do throws(StorageError) {
            finding = try UndoRule(undo, to: version).compare(with: reader)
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
        var expiry = timeToLive.map { PendingWrites.Expiry.after($0) } ?? .never
        if let current = try value(of: key) {
            guard let found = Int64(canonical: current.value) else {
                throw .ruling(.notIncremented(nil, key: key))
            }
            number = found
            expiry = writes.expiry(of: key) ?? current.expiresAt.map { .at($0) } ?? .never
        }
        let (sum, overflows) = number.addingReportingOverflow(delta)
        guard !overflows else { throw .ruling(.notIncremented(number, key: key)) }
        writes.write(key, .put(Bytes("\(sum)".utf8), expiry))
        return .incremented(sum, expiry)
    }

    // MARK: Reads, which see the writes before them

    private mutating func value(of key: Key) throws(Interruption) -> VersionedValue? {
        if let write = writes[key] {
            guard case .put(let value, _) = write else { return nil }
            return VersionedValue(value: value, version: .newest)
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
            return value
        case .missing: return nil
        // A leader decides only about keys without locks, so this one has been replaced.
        case .locked: throw .ruling(.unwanted)
        case .notCached: throw .ruling(.notCached)
        }
    }

    private mutating func note(_ expiresAt: WallTime?) {
        guard let expiresAt else { return }
        validUntil = min(validUntil ?? expiresAt, expiresAt)
    }

    private mutating func page(_ scan: Transaction.Scan) throws(Interruption) -> VersionedPage {
        var builder = PageBuilder(scan)
        while let range = builder.rest {
            let ending = try visit(range, reverse: scan.reverse) { builder.add($0, $1) }
            builder.endWalk(of: range, isComplete: ending == .complete)
        }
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
        var keyBytes = 0
        let ending = try visit(range, reverse: false) { key, _ in
            keys.append(Key(Bytes(key)))
            keyBytes += key.count
            let isTooMuch =
                keys.count > Limits.keysPerRangeDelete
                || keyBytes > Limits.keyBytesPerRangeDelete
            return isTooMuch ? .stop : .more
        }
        guard ending == .complete else { throw .ruling(.rangeTooLarge) }
        return keys
    }

    /// Visits what is stored, with the transaction's own writes in their places.
    private mutating func visit(
        _ range: KeyRange, reverse: Bool,
        _ body: (UnsafeRawBufferPointer, VersionReader.Entry) -> ScanStep
    ) throws(Interruption) -> VersionReader.Ending {
        var own = OwnWrites(writes, in: range, reverse: reverse)
        var firstExpiry: WallTime?
        let ending: VersionReader.Ending
        do throws(StorageError) {
            ending = try reader.scan(range, reverse: reverse) { key, entry in
                guard own.visitThose(before: key, body) == .more else { return .stop }
                if own.replaces(key) { return own.visitFirst(body) }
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

extension Transaction.Comparison.Expectation {
    package func holds(for current: VersionedValue?) -> Bool {
        switch self {
        case .present: current != nil
        case .absent: current == nil
        case .value(let expected): current?.value == expected
        case .anyVersion(of: let versions): current.map { versions.contains($0.version) } ?? false
        case .noVersion(of: let versions):
            current.map { !versions.contains($0.version) } ?? true
        case .otherValue(than: let other): current?.value != other
        case .number(let order, let bound): order.holds(for: current, bound: bound)
        }
    }
}
