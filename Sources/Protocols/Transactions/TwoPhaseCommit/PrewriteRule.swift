/// The first phase of a commit for one part (Percolator §2.2, `Prewrite`).
///
/// Unlike in Percolator, the lock also covers what the part only reads, ranges included, and the
/// operations run on the newest state under that lock. Nothing that they have read can change
/// before the commit timestamp, so no second read is needed, and a large transaction is not aborted
/// again and again by small ones. History that the locked ranges prevent: (1) T1 finds no keys
/// under `on-call/` and puts `plan/x`, (2) T2 finds no keys under `plan/` and puts `on-call/y`, (3)
/// an empty range contains no key to lock, so both commit.
package import Base
package import Storage

package struct Prewrite: Hashable, Sendable {
    package var id: LockID
    package var primary: LockID
    /// The comparisons and the read set of the part, and its operations of one branch in `then`.
    /// They are carried out whatever the comparisons find: only the coordinator sees all of those.
    package var work: Transaction
    /// Whether it waits for the locks of other transactions, or is returned to its coordinator.
    package var canWait: Bool
    /// Whether the lock gets a `minCommit`, provided that the part allows an async commit.
    package var isAsync = false
    /// Whether a small async part may have its values in its lock, which all stores understand.
    package var mayOmitIntents = false
    /// The anchors of the parts from 1 on, in the primary part of an async commit.
    package var secondaries: [Key] = []
    /// Set in an async commit that records its outcome: where the results of the part belong in
    /// that outcome (`PartResults`). An open transaction records none.
    package var positions: [UInt64]?
    /// The keys that all parts of an async commit may write, because any `minCommit` may become its
    /// version; nil for other commits. History without the other parts: (1) part A gets 10,
    /// (2) a watch reads A up to 12, (3) B gets 15, and both commit at 15, (4) it reads only B.
    package var writes: [KeyRange]?
    /// The commit timestamp, if the part is locked already and a value that it has read has expired
    /// by then. The operations run again at this version, and replace the intents. History that
    /// this prevents: (1) keys of a range expire every millisecond, (2) each attempt is outdated
    /// when it gets its commit timestamp, (3) the transaction begins again until its timeout.
    package var revisedAt: Timestamp?

    package init(id: LockID, primary: LockID, work: Transaction, canWait: Bool) {
        self.id = id
        self.primary = primary
        self.work = work
        self.canWait = canWait
    }

    /// Whether it is the primary part of an async commit, and may lock keys beside the name.
    package var isJoined: Bool {
        positions != nil && id.part == 0
            && (!work.then.isEmpty || !work.comparisons.isEmpty || work.readSet != nil
                || work.hold != nil)
    }

    /// The lock before the operations have run.
    package var claim: PartLock {
        PartLock(
            id: id, primary: primary, footprint: work.footprint,
            name: work.identity.map(OutcomeSpace.prefix))
    }

    /// - Parameters:
    ///   - reader: Reads the newest versions from one consistent view, also from the disk. For
    ///     single keys, any view and tier will do if the safe point is given.
    ///   - safePoint: At least that of the view, as long as the rule runs.
    package func decide(
        with reader: VersionReader, safePoint: Timestamp? = nil
    ) throws(StorageError) -> TransactionRuling {
        // History: (1) a prewrite is delayed, (2) its transaction is rolled back, (3) the prewrite
        // arrives and locks the keys again.
        switch try reader.view.get(.raw, id.verdictKey, tier: reader.tier) {
        case .found(let record): return .stepped(StepDecision(.finished(try .stored(record))))
        case .notCached: return .notCached
        case .missing: break
        }
        var oldest = safePoint ?? .zero
        if safePoint == nil {
            let found = try reader.view.get(.raw, reader.records.safePoint, tier: .disk)
            oldest = try SafePoint.read(found) ?? .zero
        }
        guard work.readSet?.version ?? .newest >= oldest else {
            return .versionExpired(oldest: oldest)
        }
        guard id.start >= oldest else { return .stepped(StepDecision(.finished(.rolledBack))) }

        var replaced: [Key] = []
        if revisedAt != nil {
            guard case .found(let record) = try reader.view.get(.raw, id.lockKey, tier: .disk)
            else { return .stepped(StepDecision(.finished(.rolledBack))) }
            replaced = try PartLock.stored(record).written
        }

        let comparison = try Transaction(comparisons: work.comparisons, then: [])
            .decide(with: reader)
        var part = PreparedPart()
        guard case .decided(let compared) = comparison else {
            guard case .failed(let failure) = comparison else { return comparison }
            part.outcome.failure = failure
            return .stepped(try lock(part, PendingWrites(), replacing: replaced, reader))
        }
        part.outcome.mismatch = compared.mismatch
        part.validUntil = compared.validUntil
        var writes = PendingWrites()
        var operations = Transaction(then: work.then, asOf: work.asOf, readSet: work.readSet)
        if work.hold?.purpose != .commit { operations.readSet?.keys += work.comparisons.map(\.key) }
        operations.hold = work.hold
        if revisedAt != nil, let range = work.limitedWrite?.rows.range {
            // History: (1) a row within the limit expires, (2) the revision takes a further row,
            // which had no intent, (3) a latest read has already missed that write.
            let written = KeyRange(
                start: range.start, end: replaced.max()?.successor ?? range.start)
            operations.then = [work.then[0].restricted(to: written)]
        }
        let ruling = try operations.decide(with: reader)
        switch ruling {
        case .decided(let decision):
            part.outcome.results = decision.results
            part.validUntil = [part.validUntil, decision.validUntil].compactMap(\.self).min()
            writes = decision.writes
            part.claims = writes.claims
            if work.isUndo { part.undoneBytes = writes.storedBytes }
        case .conflicting(let conflicts): part.outcome.conflicts = conflicts
        case .failed(let failure): part.outcome.failure = failure
        case .rangeTooLarge: part.excess = .range
        case .answerTooLarge: part.excess = .answer
        case .notCached, .unwanted, .versionExpired, .recorded, .garbage, .expiries, .section,
            .stepped,
            .locks:
            return ruling
        }
        return .stepped(try lock(part, writes, replacing: replaced, reader))
    }

    private func lock(
        _ part: PreparedPart, _ writes: PendingWrites, replacing replaced: [Key],
        _ reader: VersionReader
    ) throws(StorageError) -> StepDecision {
        var decision = StepDecision(.prepared(part))
        decision.reserve(for: writes)
        if !replaced.isEmpty {
            try FinishRule.removeIntentEntries(
                of: replaced, in: reader.view, reader.records, from: &decision.batch)
        }
        for key in replaced where writes[key] == nil {
            decision.batch.delete(.raw, Intent.key(of: key))
        }
        var lock = claim
        if work.mayShareKeys { lock.footprint = work.storedFootprint }
        lock.written = writes.order
        lock.commitBytes = writes.storedBytes + 2 * id.lockKey.bytes.count
        if lock.name != nil { lock.commitBytes += Limits.outcomeBytes }
        let isKept =
            writes.storedBytes <= reader.limits.keptIntentBytes
            && writes.count <= Limits.keysPerPart
        // The probes of a unique index read intents, also to find the rows that give a value up.
        let omitsIntents =
            mayOmitIntents && isAsync && part.isUnconditional && isKept
            && writes.storedBytes <= Limits.smallPartBytes
            && reader.records.sections?.hasUniqueIndex(of: writes.order) != true
        if omitsIntents { lock.values = writes.values }
        for (key, write) in zip(writes.order, writes.values) where !omitsIntents {
            let stored = Intent.key(of: key)
            lock.commitBytes += stored.bytes.count
            decision.batch.put(.raw, stored, Intent.encode(write))
        }
        decision.hiddenKeys = lock.hiddenKeys
        let firstEntry = decision.batch.count
        lock.commitBytes += writes.storeIntentEntries(into: &decision.batch)
        decision.intentEntries = firstEntry..<decision.batch.count
        if isAsync, part.isUnconditional {
            lock.secondaries = secondaries
            decision.pendingLock = lock
        } else {
            decision.batch.put(.raw, id.lockKey, lock.encoded)
        }
        decision.reservedBytes = lock.commitBytes
        (decision.freesSpace, decision.cost) = (writes.areDeletions, writes.cost)
        if isKept {
            decision.intents = KeptIntents(writes: writes, areInLock: omitsIntents, name: lock.name)
        }
        return decision
    }
}

/// What a step of two-phase commit writes, and its outcome once that is applied.
package struct StepDecision: Hashable, Sendable {
    package var outcome: StepOutcome
    package var batch = WriteBatch()
    /// The operations of a prewrite's batch that store index entries.
    package fileprivate(set) var intentEntries = 0..<0
    /// The space that a prewrite reserves for its commit.
    package var reservedBytes = 0
    /// Whether a prewrite only deletes, so that a full disk accepts it.
    package var freesSpace = false
    /// The cost of the writes of a prewrite.
    package var cost = WriteCost()
    /// When the first and the last of the committed values expire.
    package var expiries: ClosedRange<WallTime>?
    /// The keys that the step commits, for the `ChangeIndex`.
    package var commit: Commit?
    /// The keys that the request for its `minCommit` names.
    package var namedRanges: [KeyRange] = []
    /// See `PartLock.results`.
    package private(set) var results: Bytes = []
    /// See `PartLock.hiddenKeys`.
    package fileprivate(set) var hiddenKeys: KeyBits = []
    /// What a small prewrite has written.
    @Rare package var intents: KeptIntents?

    package struct Commit: Hashable, Sendable {
        package var keys: CommittedKeys
        package var version: Timestamp
    }

    /// A lock that is not in the batch yet, because it needs its `minCommit`.
    @Rare fileprivate var pendingLock: PartLock?

    package init(_ outcome: StepOutcome) { self.outcome = outcome }

    /// Makes room in the batch for these writes, their intents, and the records of their part.
    mutating func reserve(for writes: PendingWrites) {
        batch.reserve(count: 2 * writes.count + 3, byteCount: writes.storedBytes / 4 * 5 + 256)
    }

    package var needsMinCommit: Bool { pendingLock != nil }

    /// - Parameter encoded: nil if they are too large. The lock then gets no `minCommit`, so that
    ///   the coordinator can still refuse an outcome that does not fit its record.
    package mutating func setResults(_ encoded: Bytes?) {
        guard let encoded else {
            if let lock = pendingLock.take() { batch.put(.raw, lock.id.lockKey, lock.encoded) }
            return
        }
        results = encoded
        reservedBytes += encoded.count
        intents?.results = encoded
    }

    /// Completes the prewrite of an async commit.
    package mutating func setMinCommit(_ version: Timestamp) {
        guard var lock = pendingLock.take(), case .prepared(var part) = outcome else {
            return invariant(false, "only a prewrite that needs a timestamp gets one")
        }
        (lock.minCommit, lock.results, lock.commitBytes) = (version, results, reservedBytes)
        part.minCommit = version
        batch.put(.raw, lock.id.lockKey, lock.encoded)
        outcome = .prepared(part)
    }
}
