/// A leader's part in raw range deletes that span regions (`CrossRegionDeletion`).
///
/// Each step that changes the region's `DeletionRecord` is a log entry, and one such step is in
/// progress at a time. Writes into the keys of the intent wait in the `RangeGate`. Reads find the
/// intent in the data, on any replica, and their gateway repeats them.
internal import Base
internal import Commands
internal import DequeModule
internal import Raw
internal import Replication
internal import Storage

struct RegionDeletions: Sendable {
    /// The applied record. It is empty unless this replica leads and serves.
    var record = DeletionRecord()
    /// The step in progress, and the record in its log entry.
    var active: WriteTask.Handle?
    var proposed: DeletionRecord?
    /// The steps that wait for the active one or for the end of the intent, oldest first.
    var waiting: [WriteTask.Handle] = []
    /// When the intent is overdue, and when it is reported to the gateway next.
    var expiresAt = Instant.distantFuture
    var reportAt = Instant.distantFuture

    var isIdle: Bool { record.intent == nil && active == nil }

    mutating func extend(at now: Instant) {
        expiresAt = record.intent == nil ? .distantFuture : now + Limits.lockTimeToLive
        reportAt = expiresAt
    }
}

extension Region {
    /// Whether a read must look for an intent. A serving leader knows that without a lookup.
    var mayBeClosed: Bool {
        isSplit && (isServing ? deletions.record.intent != nil : rules.followersCheckIntents)
    }

    /// Called when this replica begins to serve.
    mutating func loadDeletions(at now: Now, on shard: inout ShardState) throws(StorageError) {
        guard isSplit, rules.loadsIntents else { return }
        var record = try DeletionRecord(of: group, in: shard.engine.latest, tier: .cached)
        if record == nil {
            record = try DeletionRecord(of: group, in: shard.engine.latest, tier: .disk)
        }
        adopt(record ?? DeletionRecord(), at: now, on: &shard)
    }

    mutating func adopt(_ record: DeletionRecord, at now: Now, on shard: inout ShardState) {
        let hasChanged = record.intent?.id != deletions.record.intent?.id
        deletions.record = record
        guard hasChanged else { return }
        deletions.extend(at: now.instant)
        if rules.writesWaitForIntent { shard.admitAgain(ranges.setIntent(record.intent?.keys)) }
        wakeDeletionSteps(on: &shard)
    }

    mutating func reportOverdueIntent(at now: Now, on shard: inout ShardState) {
        guard deletions.reportAt <= now.instant, let intent = deletions.record.intent else {
            return
        }
        deletions.reportAt = now.instant + Limits.lockHeartbeat
        guard rules.resolvesIntents else { return }
        shard.send(
            .overdueIntent(intent), to: UnitAddress(core: shard.address.core, unit: .gateway))
    }

    /// Gives the child of a split the mark of its start. The new border has that mark on both
    /// sides.
    func addMarks(of child: GroupID, to split: inout WriteBatch) {
        guard let mark = deletions.record.marks.start else { return }
        var record = DeletionRecord()
        record.marks = BorderMarks(start: mark, end: mark)
        split.put(.raw, DeletionRecord.key(of: child), record.encoded)
    }

    // MARK: Steps

    mutating func admit(
        _ step: DeletionStep, _ write: WriteTask.Handle, at now: Now, on shard: inout ShardState
    ) {
        // A prepare comes here again after it has waited for a delete within the region.
        endDeletionStep(write, on: &shard)
        if let refusal = isServing && mayDecide
            ? refusalAfterSplit(of: .rangeDeletion(step)) : .noLeader
        {
            return abandon(write, refusal, at: now, on: &shard)
        }
        if let outcome = answerFromMemory(step, at: now) {
            guard let task = shard.writes.remove(write) else { return }
            return complete(task.place, .rangeDeletion(outcome), on: &shard)
        }
        guard step.action.isPrepare ? deletions.isIdle : deletions.active == nil else {
            return enqueue(step, write, at: now, on: &shard)
        }
        deletions.active = write
        guard step.action.isPrepare else { return decide(step, write, at: now, on: &shard) }
        // A requested split goes first, so that a series of deletes cannot starve it.
        guard splitRequest == nil else { return abandon(write, .noLeader, at: now, on: &shard) }
        if ranges.close(step.keys, for: write) { startReadyDeletes(at: now, on: &shard) }
    }

    /// Returns an outcome that is harmless even if another replica leads by now. `absent` is not:
    /// (1) a new leader has stored the intent, (2) this replica answers an `apply` from memory, (3)
    /// the primary forgets the decision, and the intent is cancelled.
    private mutating func answerFromMemory(_ step: DeletionStep, at now: Now) -> DeletionOutcome? {
        let intent = deletions.record.intent
        let isOwn = intent != nil && intent?.id == step.id
        switch step.action {
        case .tryPrepare where intent != nil: return .busy
        case .heartbeat:
            if isOwn { deletions.extend(at: now.instant) }
            return .undecided
        case .commit, .status, .cancel:
            if isOwn, intent?.isCommitted == true, rules.keepsDecisions { return .committed }
            return isOwn && step.action == .status && now.instant < deletions.expiresAt
                ? .undecided : nil
        case .prepare, .tryPrepare, .apply, .readMarks: return nil
        }
    }

    private mutating func enqueue(
        _ step: DeletionStep, _ write: WriteTask.Handle, at now: Now, on shard: inout ShardState
    ) {
        // Prepares leave room for the steps that end the intent.
        let limit = Limits.deletionStepsWaiting / (step.action.isPrepare ? 2 : 1)
        if deletions.waiting.count >= limit {
            let writes = shard.writes
            deletions.waiting.removeAll { !writes.contains($0) }
        }
        guard deletions.waiting.count < limit else {
            return abandon(write, .overloaded(resource: .largeTransactions), at: now, on: &shard)
        }
        deletions.waiting.append(write)
    }

    /// Stores the intent of a prepare whose keys are closed and counted.
    mutating func prepare(
        _ step: DeletionStep, _ write: WriteTask.Handle, live: Int, _ weight: RangeWeight,
        at now: Now, on shard: inout ShardState
    ) {
        // Another leader may have stored an intent while the step waited for older writes.
        guard isServing, deletions.record.intent == nil else {
            return abandon(write, .noLeader, at: now, on: &shard)
        }
        var record = deletions.record
        if step.id == nil { record.lastNumber += 1 }
        let id = step.id ?? DeletionID(region: group, number: record.lastNumber)
        record.intent = DeletionIntent(id: id, keys: step.keys, whole: step.whole, weight: weight)
        propose(record, .prepared(id, live: live, weight), write, at: now, on: &shard)
    }

    /// Commits or ends the intent. This is never refused for space, which the prepare has taken.
    private mutating func decide(
        _ step: DeletionStep, _ write: WriteTask.Handle, at now: Now, on shard: inout ShardState
    ) {
        var record = deletions.record
        guard let intent = record.intent, intent.id == step.id else {
            // The unchanged record proves that this replica leads.
            return propose(record, .absent, write, at: now, on: &shard)
        }
        if step.action == .commit {
            record.intent?.isCommitted = true
            return propose(record, .committed, write, at: now, on: &shard)
        }
        if step.action == .apply {
            nextBatch.deleteRange(.raw, RawSpace.range(intent.keys), weight: intent.weight)
            if rules.marksBorders, !intent.isPrimary { record.marks.start = intent.id }
            if rules.marksBorders, intent.keys.end != intent.whole.end {
                record.marks.end = intent.id
            }
        }
        record.intent = nil
        propose(record, .absent, write, at: now, on: &shard)
    }

    private mutating func propose(
        _ record: DeletionRecord, _ outcome: DeletionOutcome, _ write: WriteTask.Handle,
        at now: Now,
        on shard: inout ShardState
    ) {
        deletions.proposed = record
        nextBatch.put(.raw, DeletionRecord.key(of: group), record.encoded)
        shard.writes[write]?.outcome = .rangeDeletion(outcome)
        shard.writes[write]?.state = .atDisk
        joinNext(write, at: now)
    }

    /// Lets the next step begin, if this one was in progress.
    mutating func endDeletionStep(_ write: WriteTask.Handle, on shard: inout ShardState) {
        guard deletions.active == write else { return }
        deletions.active = nil
        deletions.proposed = nil
        shard.admitAgain(ranges.open(write))
        wakeDeletionSteps(on: &shard)
    }

    private mutating func wakeDeletionSteps(on shard: inout ShardState) {
        shard.admitAgain(deletions.waiting)
        deletions.waiting = []
    }
}
