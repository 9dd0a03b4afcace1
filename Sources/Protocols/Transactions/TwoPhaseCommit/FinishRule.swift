/// The second phase of a commit for one part, and its rollback (Percolator §2.2, `Commit`).
///
/// The first verdict of a part is final, so the rule may run any number of times. History that
/// this prevents: (1) a coordinator is paused, (2) its primary lock expires, and one part is rolled
/// back, (3) the coordinator resumes and commits the other parts.
///
/// Version 0.1.0 stored parts with any number of writes. Such a part is committed in slices, each
/// of which answers `undecided`, and the last one records the verdict. The first slice decides.
package import Base
package import Storage

/// What a stored part has locked, as the leader that has decided its prewrite remembers it.
package struct KeptIntents: Hashable, Sendable {
    let writes: PendingWrites
    /// See `PartLock.values`.
    let areInLock: Bool
    /// See `PartLock.name`.
    let name: Key?
    /// See `PartLock.results`.
    var results: Bytes = []

    package var byteCount: Int { writes.storedBytes }
}

package enum FinishRule {
    /// - Parameter outcome: The record for the request's `Idempotency-Key`; empty if it has none.
    package static func decide(
        _ id: LockID, _ verdict: Verdict, outcome: Bytes, in view: any EngineView,
        records: RegionRecords = .first, limits: RuleLimits = RuleLimits()
    ) throws(StorageError) -> StepDecision {
        if let recorded = try id.verdict(in: view) { return StepDecision(.finished(recorded)) }
        guard case .found(let record) = try view.get(.raw, id.lockKey, tier: .disk) else {
            // History: (1) the response to a commit is lost, (2) its verdict is deleted, (3) the
            // coordinator asks again, hears of a rollback, and carries the request out once more.
            let isOld = try isBelowSafePoint(id, in: view, records)
            return isOld ? StepDecision(.undecided) : rollBackUnlocked(id)
        }
        let lock = try PartLock.stored(record)
        // A piece that a recovery has cut from the primary has its results, but not its name.
        guard lock.name == nil || !lacksOutcome(id, verdict, lock.results, outcome) else {
            return StepDecision(.undecided)
        }
        guard lock.values.isEmpty else {
            var writes = PendingWrites()
            for (key, write) in zip(lock.written, lock.values) { writes.write(key, write) }
            let kept = KeptIntents(
                writes: writes, areInLock: true, name: lock.name, results: lock.results)
            return decide(id, verdict, outcome: outcome, from: kept, records: records)
        }
        let done = try committedCount(of: lock, in: view, limits)
        let verdict = done == 0 ? verdict : .committed(try version(of: lock.written[0], in: view))
        var keys = lock.written[done...]
        var decision = StepDecision(.finished(verdict))
        if case .committed(let version) = verdict {
            if isOversize(lock, limits) { keys = slice(of: keys, limits) }
            var writes = try intents(of: keys, in: view)
            writes.updateEntries(in: records)
            writes.removeIntentEntries(from: &decision.batch)
            commit(writes, at: version, records, &decision)
        } else {
            try removeIntentEntries(of: lock.written, in: view, records, from: &decision.batch)
        }
        for key in keys { decision.batch.delete(.raw, Intent.key(of: key)) }
        guard keys.endIndex == lock.written.count else {
            decision.outcome = .undecided
            return decision
        }
        unlock(id, verdict, name: lock.name, lock.results, outcome, &decision.batch)
        return decision
    }

    /// The same decision without a read. A part with a stored lock has no verdict.
    package static func decide(
        _ id: LockID, _ verdict: Verdict, outcome: Bytes, from kept: KeptIntents,
        records: RegionRecords = .first
    ) -> StepDecision {
        guard !lacksOutcome(id, verdict, kept.results, outcome) else {
            return StepDecision(.undecided)
        }
        var decision = StepDecision(.finished(verdict))
        var writes = kept.writes
        writes.updateEntries(in: records)
        decision.reserve(for: writes)
        writes.removeIntentEntries(from: &decision.batch)
        if case .committed(let version) = verdict {
            commit(writes, at: version, records, &decision)
        }
        for key in writes.order where !kept.areInLock {
            decision.batch.delete(.raw, Intent.key(of: key))
        }
        unlock(id, verdict, name: kept.name, kept.results, outcome, &decision.batch)
        return decision
    }

    /// A repetition of the request would take effect again after such a commit.
    private static func lacksOutcome(
        _ id: LockID, _ verdict: Verdict, _ results: Bytes, _ outcome: Bytes
    ) -> Bool {
        id.part == 0 && verdict != .rolledBack && !results.isEmpty && outcome.isEmpty
    }

    private static func commit(
        _ writes: PendingWrites, at version: Timestamp, _ records: RegionRecords,
        _ decision: inout StepDecision
    ) {
        writes.store(at: version, in: records, into: &decision.batch)
        decision.expiries = writes.expiries(from: version.wall)
        if writes.count > 0 { decision.commit = .init(keys: writes.keys, version: version) }
    }

    private static func unlock(
        _ id: LockID, _ verdict: Verdict, name: Key?, _ results: Bytes, _ outcome: Bytes,
        _ batch: inout WriteBatch
    ) {
        if let name, let version = verdict.version, !outcome.isEmpty {
            batch.put(.raw, VersionedSpace.key(name.bytes, at: version), outcome)
        }
        batch.delete(.raw, id.lockKey)
        // The primary may still be locked, and its resolver then needs the results of this part.
        let kept = if id.part > 0, case .committed = verdict { results } else { Bytes() }
        batch.put(.raw, id.verdictKey, verdict.encoded(with: kept))
    }

    /// The answer to `CommitStep.status` for a primary lock that is overdue or gone. History that
    /// the exception prevents: (1) all parts have a `minCommit`, and the client gets its response,
    /// (2) the coordinator dies, (3) the lock expires and is rolled back
    /// (docs/dev/bugs-of-other-systems.md row 88).
    package static func status(
        of id: LockID, in view: any EngineView, records: RegionRecords = .first,
        limits: RuleLimits = RuleLimits()
    ) throws(StorageError) -> StepDecision {
        let found = try check(id, in: view, records: records)
        guard case .locked(minCommit: nil, _, _) = found.outcome else { return found }
        return try decide(id, .rolledBack, outcome: [], in: view, records: records, limits: limits)
    }

    /// The answer to `CommitStep.check`. A lock is left as it is, also one without a `minCommit`:
    /// its coordinator may have committed the primary. History that the rollback prevents: (1) a
    /// prewrite is delayed, (2) a resolver misses its lock and rolls the primary back, (3) the
    /// prewrite succeeds, and the coordinator reports a commit.
    package static func check(
        _ id: LockID, in view: any EngineView, records: RegionRecords = .first
    ) throws(StorageError) -> StepDecision {
        guard case .found(let record) = try view.get(.raw, id.lockKey, tier: .disk) else {
            if case .found(let record) = try view.get(.raw, id.verdictKey, tier: .disk) {
                let (verdict, results) = (
                    try Verdict.stored(record), try Verdict.results(in: record)
                )
                guard case .committed(let version) = verdict, !results.isEmpty else {
                    return StepDecision(.finished(verdict))
                }
                return StepDecision(.committed(version, results: results))
            }
            // The verdict of a commit outlives its locks, so a resolver with a lock can conclude
            // what a coordinator cannot. The safe point refuses the prewrite.
            if try isBelowSafePoint(id, in: view, records) {
                return StepDecision(.finished(.rolledBack))
            }
            return rollBackUnlocked(id)
        }
        let lock = try PartLock.stored(record)
        return StepDecision(
            .locked(minCommit: lock.minCommit, secondaries: lock.secondaries, results: lock.results)
        )
    }

    /// The prewrite may still arrive, and must find the verdict (docs/dev/bugs-of-other-systems.md
    /// row 85).
    private static func rollBackUnlocked(_ id: LockID) -> StepDecision {
        var decision = StepDecision(.finished(.rolledBack))
        decision.batch.put(.raw, id.verdictKey, Verdict.rolledBack.encoded)
        return decision
    }

    /// Whether the verdict of the part may have been deleted (`OutcomeSearch`).
    private static func isBelowSafePoint(
        _ id: LockID, in view: any EngineView, _ records: RegionRecords
    ) throws(StorageError) -> Bool {
        let safePoint = try SafePoint.read(view.get(.raw, records.safePoint, tier: .disk))
        return id.start < safePoint ?? .zero
    }

    // MARK: Parts that exceed the limits

    private static func isOversize(_ lock: PartLock, _ limits: RuleLimits) -> Bool {
        lock.written.count > limits.keysPerPart
            || lock.written.reduce(0) { $0 + $1.bytes.count } > limits.keyBytesPerPart
    }

    /// The number of keys that earlier slices have committed, which have no intent any more.
    private static func committedCount(
        of lock: PartLock, in view: any EngineView, _ limits: RuleLimits
    ) throws(StorageError) -> Int {
        guard isOversize(lock, limits) else { return 0 }
        var (low, high) = (0, lock.written.count)
        while low < high {
            let middle = (low + high) / 2
            let intent = try view.get(.raw, Intent.key(of: lock.written[middle]), tier: .disk)
            if intent == .missing { low = middle + 1 } else { high = middle }
        }
        return low
    }

    /// The lock keeps other writes away, so the newest version is that of the first slice.
    private static func version(
        of key: Key, in view: any EngineView
    ) throws(StorageError) -> Timestamp {
        let reader = VersionReader(view, at: .newest, wall: Timestamp.zero.wall, tier: .disk)
        guard let version = try reader.newestVersion(of: key) else { throw hasNoIntent(key) }
        return version
    }

    private static func slice(of keys: ArraySlice<Key>, _ limits: RuleLimits) -> ArraySlice<Key> {
        var byteCount = 0
        return keys.prefix(limits.keysPerRangeDelete).prefix { key in
            defer { byteCount += key.bytes.count }
            return byteCount < limits.keyBytesPerRangeDelete
        }
    }

    // MARK: Intents

    /// Deletes the entries that the stored intents of these keys have in unique indexes.
    static func removeIntentEntries(
        of keys: [Key], in view: any EngineView, _ records: RegionRecords,
        from batch: inout WriteBatch
    ) throws(StorageError) {
        guard var unique = records.sections else { return }
        unique.all.removeAll { !$0.definition.isUnique }
        var writes = try intents(of: keys.filter(unique.covers)[...], in: view)
        writes.updateEntries(in: records.with(unique))
        writes.removeIntentEntries(from: &batch)
    }

    private static func hasNoIntent(_ key: Key) -> StorageError {
        .corrupt("the locked key \(Fingerprint(of: key.bytes)) has no intent")
    }

    private static func intents(
        of keys: ArraySlice<Key>, in view: any EngineView
    ) throws(StorageError) -> PendingWrites {
        var writes = PendingWrites()
        for key in keys {
            guard case .found(let record) = try view.get(.raw, Intent.key(of: key), tier: .disk)
            else { throw hasNoIntent(key) }
            do throws(DecodeError) {
                writes.write(key, try Intent.decode(record))
            } catch {
                throw .corrupt("the intent of key \(Fingerprint(of: key.bytes)): \(error)")
            }
        }
        return writes
    }
}
