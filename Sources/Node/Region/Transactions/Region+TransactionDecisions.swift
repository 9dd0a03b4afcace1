/// Decides a transaction that holds its latches, and adds its writes to the next log entry.
internal import Base
internal import Commands
internal import Replication
internal import Storage
internal import Transactions

extension Region {
    /// The time by which a decision or a snapshot decides expiry: the recorded time, unless that
    /// lags too far behind.
    func decisionTime(at now: Now) -> WallTime {
        guard isOracle else { return timestamps.last.wall }
        let recorded = time.record.start
        let isOld = now.wall.milliseconds > recorded.milliseconds + Limits.recordedTimeLag
        return max(isOld ? now.wall : min(now.wall, recorded), timestamps.last.wall)
    }

    /// The time of a commit: no earlier timestamp is issued any more.
    func commitTime(at now: Now) -> WallTime {
        isOracle ? max(now.wall, timestamps.last.wall) : timestamps.last.wall
    }

    /// - Parameter wall: by when values have expired; nil for the usual time.
    mutating func decideTransaction(
        _ write: WriteTask.Handle, by wall: WallTime? = nil, at now: Now,
        on shard: inout ShardState
    ) {
        guard let task = shard.writes[write] else { return }
        if let failure = shard.failure {
            abandon(write, Self.refusal(of: failure), at: now, on: &shard)
            return
        }
        guard mayDecide, hasSeenAllLocks(task) else {
            abandon(write, .noLeader, at: now, on: &shard)
            return
        }
        shard.writes[write]?.state = .reading
        let isUnissued = task.command.readSet.map { $0.version > timestamps.last } ?? false
        if hasOldTime(task), isUnissued || task.command.isUndo {
            return awaitTimestamp(for: .decide(write), at: now, on: &shard)
        }
        if isUnissued {
            abandon(write, .versionUnknown(at: timestamps.last.rawValue), at: now, on: &shard)
            return
        }
        if case .commitStep(let step) = task.command {
            return decide(step, write, at: now, on: &shard)
        }
        guard case .transaction(var transaction) = task.command else { return }
        transaction.readSet = checkedReads(of: transaction)
        let usual = transaction.isExpiry ? commitTime(at: now) : decisionTime(at: now)
        let wall = wall ?? usual
        shard.writes[write]?.hold?.decidedAt = wall
        guard !transaction.isUndo else {
            restore(transaction, write, by: wall, at: now, on: &shard)
            return
        }
        // The keys of expired values are seldom in memory.
        guard shard.conditionBytes < Limits.conditionBytesPerTurn, !transaction.isExpiry,
            transaction.isDecidedInline
        else {
            readElsewhere(.decide(transaction, wall), .decide(write), at: now, on: &shard)
            return
        }
        do throws(StorageError) {
            let ruling = try decideInline(transaction, by: wall, in: shard.engine)
            if case .notCached = ruling {
                shard.counters.readsCold += 1
                readElsewhere(.decide(transaction, wall), .decide(write), at: now, on: &shard)
                return
            }
            if case .decided(let decision) = ruling {
                shard.conditionBytes += decision.results.reduce(0) { $0 + $1.byteCount }
                if !transaction.isBlind { shard.conditionBytes += decision.writes.storedBytes }
            }
            settle(write, ruling, at: now, on: &shard)
        } catch {
            shard.counters.readErrors += 1
            abandon(write, Self.refusal(of: error), at: now, on: &shard)
        }
    }

    /// Returns `notCached` also if the decision needs more work than an event loop may do. History:
    /// 200 scans with 5,000 folders each, all of them in memory, caused an election.
    private func decideInline(
        _ transaction: Transaction, by wall: WallTime, in engine: any KeyValueEngine
    ) throws(StorageError) -> TransactionRuling {
        let state = transaction.isBlind ? NothingToRead.view : view(of: transaction, engine)
        var looksLeft = transaction.isBlind || !rules.boundsInlineWork ? .max : settings.looksInline
        let ruling = try EngineRead.ruling(
            of: transaction, state, wall: wall, tier: .cached, records: group.records,
            limits: settings.rules
        ) {
            looksLeft -= 1
            return looksLeft >= 0
        }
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
            hold(version, at: now)
            var transaction = transaction
            transaction.asOf = .version(version)
            if case .undo(let undo) = transaction.then[0] {
                transaction.then = [
                    transaction.then[0].restricted(to: undo.range.intersection(keys.versioned))
                ]
            }
            readElsewhere(.decide(transaction, wall), .decide(write), at: now, on: &shard)
        case .failure(let refusal): abandon(write, refusal, at: now, on: &shard)
        }
    }

    /// Acts on the result of evaluating a transaction.
    mutating func settle(
        _ write: WriteTask.Handle, _ ruling: TransactionRuling, at now: Now,
        on shard: inout ShardState
    ) {
        guard let task = shard.writes[write] else { return }
        let isUnstoppable = task.isEndingLock && rules.completesBegunSteps
        guard shard.requests.contains(task.place.request) || isUnstoppable else {
            abandon(write, .deadlineExceeded, at: now, on: &shard)
            return
        }
        guard isOfThisTerm(task) else {
            abandon(write, .noLeader, at: now, on: &shard)
            return
        }
        if let refusal = refusalAfterSplit(of: task.command) {
            return abandon(write, refusal, at: now, on: &shard)
        }
        switch ruling {
        // The values that have caused these failures may have expired.
        case .notIncremented where hasOldTime(task), .rangeTooLarge where hasOldTime(task),
            .answerTooLarge where hasOldTime(task):
            awaitTimestamp(for: .decide(write), at: now, on: &shard)
        case .decided(let decision):
            commit(withRestOfUndo(decision, of: task.command), of: write, task, at: now, on: &shard)
        case .stepped(let decision): store(decision, of: write, task, at: now, on: &shard)
        case .recorded(let outcome):
            if outcome.isReplayed { shard.counters.replays += 1 }
            shard.writes[write]?.outcome = .transaction(outcome)
            answerUnchanged(write, at: now, on: &shard)
        // Without an identity the two are answered at once, else when they are recorded.
        case .notIncremented(let number, let key) where task.command.identity == nil:
            let outcome = TransactionOutcome(failure: .notIncremented(number, key: key))
            shard.writes[write]?.outcome = .transaction(outcome)
            answerUnchanged(write, at: now, on: &shard)
        case .notIncremented(let number, let key):
            let decision = TransactionDecision(failure: .notIncremented(number, key: key))
            commit(decision, of: write, task, at: now, on: &shard)
        case .conflicting(let conflicts):
            shard.counters.conflicts += 1
            guard task.command.identity == nil else {
                let decision = TransactionDecision(conflicts: conflicts)
                return commit(decision, of: write, task, at: now, on: &shard)
            }
            shard.writes[write]?.outcome = .transaction(TransactionOutcome(conflicts: conflicts))
            answerUnchanged(write, at: now, on: &shard)
        case .rangeTooLarge: abandon(write, .rangeTooLarge, at: now, on: &shard)
        case .answerTooLarge: abandon(write, .answerTooLarge, at: now, on: &shard)
        case .versionExpired(let oldest):
            let refusal = Refusal.versionExpired(oldest: oldest.rawValue)
            abandon(write, refusal, at: now, on: &shard)
        case .unwanted, .notCached, .garbage, .expiries, .locks:
            abandon(write, .deadlineExceeded, at: now, on: &shard)
        }
    }

    private mutating func commit(
        _ decision: TransactionDecision, of write: WriteTask.Handle, _ task: WriteTask,
        at now: Now, on shard: inout ShardState
    ) {
        if !decision.writes.isEmpty, isTooMuch(task) {
            return abandon(write, .overloaded(resource: .unsyncedWrites), at: now, on: &shard)
        }
        guard isOracle || task.hold?.hasTimestamp == true || commitsWithoutOracle() else {
            return awaitTimestamp(for: .commit(write, decision), at: now, on: &shard)
        }
        shard.writes[write]?.hold?.hasTimestamp = false
        let identity = task.command.identity
        guard !decision.writes.isEmpty || identity != nil else {
            let version = timestamps.readVersion(at: task.hold?.decidedAt ?? now.wall)
            // Other transactions may have advanced the time while a reader thread evaluated this
            // one.
            if isOutdated(decision, at: version) {
                decideAgain(write, task, by: version.wall, at: now, on: &shard)
                return
            }
            shard.writes[write]?.outcome = .transaction(decision.outcome(at: version))
            answerWhenRecorded(version, write, at: now, on: &shard)
            return
        }
        let version = timestamps.next(at: now.wall)
        if isOutdated(decision, at: version) {
            // History: (1) a transaction reads a lock that ends at 1000, (2) another client finds
            // at 1001 that it has ended, (3) the first one commits at 1002 as if it held the lock.
            decideAgain(write, task, by: version.wall, at: now, on: &shard)
            return
        }
        let outcome = decision.outcome(at: version)
        let record = identity.map { RecordedOutcome.encode(outcome, of: $0) } ?? []
        guard record.count <= Limits.outcomeBytes else {
            abandon(write, .answerTooLarge, at: now, on: &shard)
            return
        }
        if let refusal = takeSpace(
            for: task.command, decision.writes.storedBytes + record.count,
            freesSpace: decision.writes.areDeletions, on: &shard)
        {
            abandon(write, refusal, at: now, on: &shard)
            return
        }
        let expiries = decision.writes.expiries(from: version.wall)
        garbage.note(expiries?.upperBound ?? version.wall)
        if let first = expiries?.lowerBound { self.expiries.note(first, at: now) }
        if decision.writes.settings != nil { garbage.settingsEntry = entriesProposed + 1 }
        decision.writes.store(at: version, in: group.records, into: &nextBatch)
        if let identity, recordsOutcome(of: identity) {
            nextBatch.put(.raw, OutcomeSpace.key(identity, at: version), record)
            if case .transaction(let named) = task.command, let alias = named.alias {
                nextBatch.put(.raw, OutcomeSpace.key(alias, at: version), RecordedOutcome.taken)
            }
            garbage.noteOutcome()
        }
        if !isRecorded(version) { raiseBound(for: version) }
        shard.writes[write]?.outcome = .transaction(outcome)
        shard.writes[write]?.state = .atDisk
        joinNext(write, at: now)
    }

    /// Repeats a decision that an expiry has overtaken. If that happens again and again, `blocked`
    /// makes the gateway commit in two phases, where a part can be decided at the commit timestamp.
    /// A write that shares its request with others reads one key, which expires only once.
    private mutating func decideAgain(
        _ write: WriteTask.Handle, _ task: WriteTask, by wall: WallTime, at now: Now,
        on shard: inout ShardState
    ) {
        let count = (task.hold?.outdatedCount ?? 0) + 1
        shard.writes[write]?.hold?.outdatedCount = count
        guard count >= Limits.decisionsWithoutLocks, rules.outrunsExpiries,
            shard.requests[task.place.request]?.commands.count == 1
        else { return decideTransaction(write, by: wall, at: now, on: &shard) }
        complete(task.place, .commitStep(.blocked), on: &shard)
        leave(write, at: now, on: &shard)
    }

    /// The next entry has the record that lets this timestamp be issued.
    mutating func raiseBound(for version: Timestamp) {
        time.raiseBound(to: version.wall)
        // The record of an entry that is in flight may cover the version already; the answer waits
        // for the next entry anyway.
        time.recordExpired()
    }

    /// Answers a write that changes nothing but reports a timestamp.
    mutating func answerWhenRecorded(
        _ version: Timestamp, _ write: WriteTask.Handle, at now: Now, on shard: inout ShardState
    ) {
        guard !isRecorded(version) else { return answerUnchanged(write, at: now, on: &shard) }
        raiseBound(for: version)
        shard.writes[write]?.state = .atDisk
        joinNext(write, at: now)
    }
}

extension Command {
    /// The identity of a request with an `Idempotency-Key`.
    fileprivate var identity: TransactionIdentity? {
        if case .transaction(let transaction) = self { transaction.identity } else { nil }
    }

    fileprivate var isUndo: Bool {
        if case .transaction(let transaction) = self { transaction.isUndo } else { false }
    }

    fileprivate var readSet: Transaction.ReadSet? {
        if case .commitStep(.prewrite(let prewrite)) = self { return prewrite.work.readSet }
        if case .transaction(let transaction) = self { return transaction.readSet }
        return nil
    }
}

extension Transaction {
    /// Whether its decision is short enough for an event loop. The check of a range reads all of
    /// it.
    fileprivate var isDecidedInline: Bool {
        guard !isBlind else { return true }
        let operationCount = max(then.count, otherwise.count)
        return (readSet?.ranges.isEmpty ?? true)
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
