/// Decides a versioned write that the `Admission` has let begin, and adds it to the next log entry.
///
/// Nothing that a transaction reads changes until its entry is applied. So the rule decides over
/// the newest state, and the writes get the next timestamp (`TransactionAttempt`).
internal import Base
internal import Commands
internal import Messages
internal import Replication
internal import Storage
internal import Transactions

extension Region {
    /// - Parameter wall: by when values have expired; nil for the usual time.
    mutating func decideTransaction(
        _ write: WriteTask.Handle, by wall: WallTime? = nil, at now: Now, on shard: inout ShardState
    ) {
        // Hot path: a copy of the whole task would retain all its references.
        guard var command = shard.work.writes[write]?.command,
            let pass = shard.work.writes[write]?.pass,
            let attempt = shard.work.writes[write]?.attempt
        else { return }
        if let refusal = refusalToDecide(on: shard) {
            return abandon(write, refusal, at: now, on: &shard)
        }
        guard admission.hasSeenAllLocks(pass) else {
            return abandon(write, .noLeader, at: now, on: &shard)
        }
        shard.work.writes[found: write].state = .reading
        let isCheckedLater = attempt.hasOldTime(isOracle: isOracle) && command.takesGrant
        let isUnissued = !isCheckedLater && command.readSet?.version ?? .zero > time.last
        if attempt.hasOldTime(isOracle: isOracle), isUnissued || command.isUndo {
            return awaitTimestamp(for: .decide(write), at: now, on: &shard)
        }
        if isUnissued {
            let refusal = Refusal.versionUnknown(at: time.last.rawValue)
            return refuseWhenConfirmed(write, refusal, at: now, on: &shard)
        }
        if let hold = command.holdOfWork, let task = shard.work.writes[write] {
            guard let checked = checkingLostLocks(hold, of: write, task, at: now, on: &shard) else {
                return
            }
            command = checked
        }
        switch command {
        case .commitStep(let step): decide(step, write, at: now, on: &shard)
        case .timestamps(let step): issue(step, write, at: now, on: &shard)
        case .transaction(var transaction):
            if shard.work.writes[found: write].heldKey != nil {
                transaction = transaction.searchForRecord
            }
            if let whole = transaction.rangeBeyondRegion {
                // A split gives away the lower keys. So if it takes any of these, it also takes the
                // first, and `refusalAfterWait` refuses the write.
                let own = whole.intersection(range.keys.versioned)
                transaction.then = [transaction.then[0].restricted(to: own)]
            }
            let wall =
                wall ?? (transaction.isExpiry ? time.ofCommit(at: now) : decisionTime(at: now))
            shard.work.writes[found: write].attempt.noteDecision(by: wall)
            evaluate(transaction, write, by: wall, at: now, on: &shard)
        case .raw, .rangeDeletion, .restore, .index, .feed, .open:
            invariant(false, "only a versioned write has a timestamp")
        }
    }

    private mutating func evaluate(
        _ transaction: Transaction, _ write: WriteTask.Handle, by wall: WallTime, at now: Now,
        on shard: inout ShardState
    ) {
        guard !transaction.isUndo else {
            return restore(transaction, write, by: wall, at: now, on: &shard)
        }
        // The keys of expired values are seldom in memory. Blind writes share their latch, so on
        // reader threads two puts of one key in a batch could change places.
        guard shard.hasTimeInTurn || admission.isBlind(transaction),
            !transaction.isExpiry, transaction.isDecidedInline,
            shard.work.writes[found: write].pass.bulkBytes == 0
        else {
            return readElsewhere(.decide(transaction, wall), .decide(write), at: now, on: &shard)
        }
        do throws(StorageError) {
            let ruling = try decideInline(transaction, by: wall, on: &shard)
            if case .notCached = ruling {
                shard.counters.readsCold += 1
                readElsewhere(.decide(transaction, wall), .decide(write), at: now, on: &shard)
                return
            }
            if !transaction.isBlind, case .decided(let decision) = ruling {
                shard.conditionBytes += decision.results.reduce(decision.writes.storedBytes) {
                    $0 + $1.byteCount
                }
            }
            settle(write, ruling, at: now, on: &shard)
        } catch {
            shard.counters.readErrors += 1
            abandon(write, Refusal(error), at: now, on: &shard)
        }
    }

    /// Returns `notCached` also if the decision needs more work than an event loop may do. History:
    /// 200 scans with 5,000 folders each, all of them in memory, caused an election.
    mutating func decideInline(
        _ transaction: Transaction, over view: (any EngineView)? = nil, by wall: WallTime,
        on shard: inout ShardState
    ) throws(StorageError) -> TransactionRuling {
        // It needs no view, which costs the engine's lock, and its work follows from its size.
        if admission.isBlind(transaction) {
            let tier: ReadTier = admission.hasSections && transaction.isSmallWrite ? .disk : .cached
            return try transaction.decide(
                with: VersionReader(
                    NothingToRead.view, at: .newest, wall: wall, tier: tier, records: records))
        }
        let state = view ?? shard.view(toDecide: transaction)
        let looks = settings.looksInline
        var looksLeft = looks
        let ruling = try EngineRead.ruling(
            of: transaction, state, wall: wall, tier: .cached, records: records,
            limits: settings.rules
        ) {
            looksLeft -= 1
            return looksLeft >= 0
        }
        weigh(.transaction(transaction), work: looks - looksLeft)
        shard.unbilledWork += looks - looksLeft
        shard.noteDecision(of: transaction, looks: looks - looksLeft)
        return looksLeft < 0 ? .notCached : ruling
    }

    /// An undo reads the history of its range, which is always the work of a reader thread.
    private mutating func restore(
        _ transaction: Transaction, _ write: WriteTask.Handle, by wall: WallTime, at now: Now,
        on shard: inout ShardState
    ) {
        switch namedVersion(of: transaction, at: now) {
        case .success(let version):
            // Requests for the rest of a large range name the same version.
            if transaction.restoringUndo == nil { hold(VersionUse(.named, of: version), at: now) }
            var transaction = transaction
            transaction.asOf = .version(version)
            readElsewhere(.decide(transaction, wall), .decide(write), at: now, on: &shard)
        case .failure(let refusal): refuseWhenConfirmed(write, refusal, at: now, on: &shard)
        }
    }

    /// Acts on the result of evaluating a transaction or a step.
    mutating func settle(
        _ write: WriteTask.Handle, _ ruling: TransactionRuling, at now: Now,
        on shard: inout ShardState
    ) {
        guard let task = shard.work.writes[write] else { return }
        if let refusal = refusalAfterWait(of: task, goesOnAlone: task.isEndingLock, &shard) {
            return abandon(write, refusal, at: now, on: &shard)
        }
        if let key = task.heldKey, case .decided = ruling {
            return answer(write, .commitStep(.held(key)), at: now, on: &shard)
        }
        if shard.followsBlockedWrite(task)
            || task.pass.bulkBytes > 0 && ruling.exceeds(entryBytes: settings.entryBytes)
        {
            return block(write, at: now, on: &shard)
        }
        if case .decided(let decision) = ruling {
            if admission.hasSections { shard.conditionBytes += decision.writes.indexedBytes }
            guard decision.writes.claims.isEmpty else { return block(write, at: now, on: &shard) }
            guard task.command.isUndo else {
                return commit(decision, of: write, task, at: now, on: &shard)
            }
            let whole = range.withRestOfUndo(decision, of: task.command)
            return commit(whole, of: write, task, at: now, on: &shard)
        }
        if case .conflicting = ruling { shard.counters.conflicts += 1 }
        switch task.attempt.step(after: ruling, isNamed: task.command.isNamed, isOracle: isOracle) {
        case .askForTime: awaitTimestamp(for: .decide(write), at: now, on: &shard)
        case .commit(let decision): commit(decision, of: write, task, at: now, on: &shard)
        case .store(let decision): store(decision, of: write, task, at: now, on: &shard)
        case .answer(let outcome):
            if outcome.isReplayed { shard.counters.replays += 1 }
            answerUnchanged(write, .transaction(outcome), at: now, on: &shard)
        case .refuse(let refusal): refuseWhenConfirmed(write, refusal, at: now, on: &shard)
        }
    }

    private mutating func commit(
        _ decision: TransactionDecision, of write: WriteTask.Handle, _ task: WriteTask,
        at now: Now, on shard: inout ShardState
    ) {
        if !decision.writes.isEmpty,
            isTooMuch(task, on: shard) || !shard.keepResults(decision.results.byteCount, of: write)
        {
            return abandon(write, .overloaded(resource: .unsyncedWrites), at: now, on: &shard)
        }
        if !isOracle, let hold = task.command.hold, !task.attempt.hasTimestamp,
            let version = versionWithoutGrant(for: decision, hold, at: now)
        {
            return answer(write, unchangedBy: decision, hold, as: version, at: now, on: &shard)
        }
        guard isOracle || task.attempt.hasTimestamp else {
            return awaitTimestamp(for: .commit(write, decision), at: now, on: &shard)
        }
        let writes = !decision.writes.isEmpty || task.command.isNamed
        switch shard.work.writes[found: write].attempt.stamp(
            writes: writes, validUntil: decision.validUntil, from: &time, at: now)
        {
        case .version(let version) where writes:
            store(decision, as: version, of: write, task.command, at: now, on: &shard)
        case .version(let version):
            answer(
                write, unchangedBy: decision, task.command.hold, as: version, at: now, on: &shard)
        case .outdated(let wall, let isStarved):
            // In two phases, a part can be decided at the commit timestamp.
            // A write that shares its request with others reads one key, which
            // expires only once.
            guard isStarved, shard.requests[task.place.request]?.commands.count == 1
            else { return decideTransaction(write, by: wall, at: now, on: &shard) }
            answer(write, .retry(.inTwoPhases), at: now, on: &shard)
        }
    }

    /// The version at which a locking read outside region 1 confirms its locks; nil if it needs a
    /// grant. Every commit of the region so far has it or an earlier one, so it proves as much as a
    /// new one. An old one could fall below the safe point, which ends an interrupted lock.
    private mutating func versionWithoutGrant(
        for decision: TransactionDecision, _ hold: KeyHold, at now: Now
    ) -> Timestamp? {
        guard hold.purpose == .take, decision.validUntil == nil,
            let grantedAt = leader.grantedAt,
            now.instant < grantedAt + Limits.timestampDemandLasts
        else { return nil }
        let version = max(time.last, leader.closing.newest)
        return version >= max(leader.time.next.heldUntil, safePoint) ? version : nil
    }

    private mutating func answer(
        _ write: WriteTask.Handle, unchangedBy decision: TransactionDecision, _ hold: KeyHold?,
        as version: Timestamp, at now: Now, on shard: inout ShardState
    ) {
        if let hold, !admission.keyLocks.confirm(hold, at: version) {
            return abandon(write, .noLeader, at: now, on: &shard)
        }
        if hold?.purpose == .take { keepReserve(at: now) }
        let outcome = Outcome.transaction(decision.outcome(at: version))
        answerWhenRecorded(version, write, outcome, at: now, on: &shard)
    }

    mutating func store(
        _ decision: TransactionDecision, as version: Timestamp, of write: WriteTask.Handle,
        _ command: Command, at now: Now, on shard: inout ShardState
    ) {
        let (outcome, identity) = (decision.outcome(at: version), command.identity)
        let record = identity.map { RecordedOutcome.encode(outcome, of: $0) } ?? []
        guard record.count <= Limits.outcomeBytes else {
            return abandon(write, .answerTooLarge, at: now, on: &shard)
        }
        if let refusal = shard.exceeded?.refusal(of: decision.writes) {
            return abandon(write, refusal, at: now, on: &shard)
        }
        let bill =
            shard.work.writes[found: write].hasGrant
                || identity != nil && shard.outcomeShares != nil
            ? StorageBill(of: command, decision.writes, recordBytes: record.count) : nil
        if let bill, let refusal = shard.refusal(of: bill, by: write) {
            return refuseWhenConfirmed(write, refusal, at: now, on: &shard)
        }
        let indexBytes = writesIndex ? decision.writes.keys.byteCount : 0
        if let refusal = takeSpace(
            for: command, decision.writes.storedBytes + record.count + indexBytes,
            freesSpace: decision.writes.areDeletions, on: &shard)
        {
            return abandon(write, refusal, at: now, on: &shard)
        }
        if let bill { shard.note(bill, by: write) }
        let expiries = decision.writes.expiries(from: version.wall)
        let (records, entry) = (records, proposals.nextEntry)
        leader.cleanup.noteWrite(expiries?.upperBound ?? version.wall)
        if let first = expiries?.lowerBound {
            leader.expiries.note(first, at: Now(instant: now.instant, wall: version.wall))
        }
        if decision.writes.settings != nil { leader.cleanup.noteSettings(in: entry) }
        proposals.add { decision.writes.store(at: version, in: records, into: &$0) }
        noteCommit(of: decision.writes, at: version)
        if let identity {
            proposals.put(OutcomeSpace.key(identity, at: version), record)
            if case .transaction(let named) = command, let alias = named.alias {
                proposals.put(OutcomeSpace.key(alias, at: version), RecordedOutcome.taken)
            }
            leader.cleanup.noteOutcome()
        }
        if command.hold != nil, outcome.isCommitted, let work = command.work {
            traceLocks(of: work, at: version)
        }
        recordBound(for: version)
        let work = shard.noteWritten(
            keys: decision.writes.count, byteCount: decision.writes.storedBytes + record.count)
        weigh(command, work: work, isReplicated: true)
        joinNext(write, .transaction(outcome), at: now, on: &shard)
    }

    /// Answers a write that changes nothing but reports a timestamp.
    mutating func answerWhenRecorded(
        _ version: Timestamp, _ write: WriteTask.Handle, _ outcome: Outcome, at now: Now,
        on shard: inout ShardState
    ) {
        if recordBound(for: version) {
            joinNext(write, outcome, at: now, on: &shard)
        } else {
            answerUnchanged(write, outcome, at: now, on: &shard)
        }
    }
}

extension Command {
    /// The identity of a request with an `Idempotency-Key`.
    fileprivate var identity: TransactionIdentity? {
        if case .transaction(let transaction) = self { transaction.identity } else { nil }
    }

    fileprivate var isNamed: Bool {
        if case .transaction(let transaction) = self { transaction.isNamed } else { false }
    }

    fileprivate var isUndo: Bool {
        if case .transaction(let transaction) = self { transaction.isUndo } else { false }
    }

    /// Whether it is expected to get a timestamp, which then shows if its read version was issued.
    fileprivate var takesGrant: Bool {
        if case .commitStep(.prewrite(let prewrite)) = self { prewrite.isAsync } else { true }
    }

    var readSet: Transaction.ReadSet? {
        if case .commitStep(.prewrite(let prewrite)) = self { return prewrite.work.readSet }
        if case .transaction(let transaction) = self { return transaction.readSet }
        return nil
    }
}

extension Transaction {
    /// Finds the same record as the request, and writes no key.
    fileprivate var searchForRecord: Transaction {
        Transaction(
            comparisons: identity.map { [Comparison($0.anchor, .present)] } ?? [], then: [],
            identity: identity)
    }

    /// Whether its decision is short enough for an event loop. The check of a range reads all of
    /// it.
    var isDecidedInline: Bool {
        guard !isBlind else { return true }
        let operationCount = max(then.count, otherwise.count) + (hold?.keys.count ?? 0)
        return (readSet?.ranges.isEmpty ?? true) && !changesManyRows
            && comparisons.count + operationCount + (readSet?.keys.count ?? 0)
                <= Limits.keysDecidedInline
    }
}

/// For transactions that read nothing: a view costs the engine's lock.
private final class NothingToRead: EngineView {
    static let view: any EngineView = NothingToRead()

    func get(
        _ family: ColumnFamily, _ key: Key, tier: ReadTier
    ) throws(StorageError) -> Lookup {
        invariant(false, "a blind transaction reads nothing")
        return .missing
    }

    func scan(
        _ family: ColumnFamily, _ range: KeyRange, reverse: Bool, tier: ReadTier,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) -> ScanOutcome {
        invariant(false, "a blind transaction reads nothing")
        return .complete
    }
}
