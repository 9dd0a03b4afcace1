/// How the leader of a region carries out the steps of two-phase commit, and ends abandoned locks.
///
/// A prewrite has claimed its lock in the `Admission`. The rule of a step runs on a reader
/// thread, unless memory is enough (`Region+SmallSteps`). The prewrite of an async commit then
/// takes a timestamp, its `minCommit`. Every read that has not seen the claim has an earlier one,
/// so the transaction cannot commit below that read.
///
/// No request resolves a lock: the leader does that for every lock that is overdue.
internal import Base
internal import Commands
internal import Messages
internal import Replication
internal import Storage
internal import Transactions

extension Region {
    /// The step holds its latch, and this replica may decide.
    mutating func decide(
        _ step: CommitStep, _ write: WriteTask.Handle, at now: Now, on shard: inout ShardState
    ) {
        if case .probe(let probe) = step { return begin(probe, write, at: now, on: &shard) }
        guard let id = step.lock else {
            return readElsewhere(.commitStep(step, now.wall), .decide(write), at: now, on: &shard)
        }
        let wall = max(time.ofCommit(at: now), id.start.wall)
        let step = step.atOnce
        if decideInMemory(step, write, by: wall, at: now, on: &shard) { return }
        if case .prewrite(let part) = step, part.work.isUndo {
            return prewrite(undo: part, write, by: wall, at: now, on: &shard)
        }
        readElsewhere(.commitStep(step, wall), .decide(write), at: now, on: &shard)
    }

    /// Adds what the rule of a step has decided to the next entry.
    mutating func store(
        _ decision: StepDecision, of write: WriteTask.Handle, _ task: WriteTask, at now: Now,
        on shard: inout ShardState
    ) {
        guard case .commitStep(let step) = task.command else { return }
        guard let id = step.lock else {
            return answer(write, step, found: decision.outcome, at: now, on: &shard)
        }
        let isPrewrite = if case .prewrite = step { true } else { false }
        var decision = decision
        if isPrewrite,
            isTooMuch(task, on: shard) || !shard.keepResults(decision.outcome.byteCount, of: write)
        {
            return abandon(write, .overloaded(resource: .unsyncedWrites), at: now, on: &shard)
        }
        if case .prewrite(let prewrite) = step {
            guard complete(prewrite, &decision, of: write, task.attempt, at: now, on: &shard) else {
                return
            }
            admission.admitClaims(of: prewrite, &decision)
        }
        let outcome = Outcome.commitStep(decision.outcome)
        // A rollback is in the log before a resolver hears of it.
        guard !decision.batch.isEmpty else {
            return answerUnchanged(write, outcome, at: now, on: &shard)
        }
        if let refusal = shard.exceeded?.refusal(of: step, decision) {
            return abandon(write, refusal, at: now, on: &shard)
        }
        let bill =
            task.hasGrant || shard.outcomeShares != nil
            ? StorageBill(of: step, decision, shard.requests[task.place.request]?.grant) : nil
        if isPrewrite, let bill, let refusal = shard.refusal(of: bill, by: write) {
            return refuseWhenConfirmed(write, refusal, at: now, on: &shard)
        }
        // A prewrite takes the space for both phases. History that this prevents: (1) a prewrite
        // uses the last free bytes, (2) commit and rollback are refused, (3) readers wait forever.
        if isPrewrite,
            let refusal = takeSpace(
                for: task.command, decision.batch.byteCount + decision.reservedBytes,
                freesSpace: decision.freesSpace, on: &shard)
        {
            return abandon(write, refusal, at: now, on: &shard)
        }
        if let bill { shard.note(bill, by: write) }
        if case .prewrite(let prewrite) = step {
            noteLocked(by: prewrite, decision, task.command, at: now, on: &shard)
        } else {
            admission.noteFinish(of: id, isLogged: true)
        }
        proposals.add { $0.append(decision.batch) }
        noteFinish(decision)
        if !admission.keyLocks.isEmpty, case .finished(.committed) = decision.outcome {
            releaseKeyLocks(of: id, on: &shard)
        }
        shard.work.writes[found: write].attempt.noteStored(decision)
        joinNext(write, outcome, at: now, on: &shard)
    }

    @inline(__always)
    private mutating func noteLocked(
        by prewrite: Prewrite, _ decision: StepDecision, _ command: Command, at now: Now,
        on shard: inout ShardState
    ) {
        // A revision replaces the intents unless its entry is refused, so they are not cached.
        let intents = prewrite.revisedAt == nil ? decision.intents : nil
        admission.noteDecided(prewrite.id, by: decision, intents: intents)
        // What has expired for the prewrite must have expired at the commit timestamp, even if
        // another leader issues that.
        recordBound(for: time.issuePresent(at: now.wall))
        traceLocks(of: prewrite.work, at: nil)
        let work = shard.noteWritten(
            keys: max(prewrite.work.then.count, decision.cost.keys),
            byteCount: decision.batch.byteCount)
        weigh(command, work: work, isReplicated: true)
    }

    /// Gives the lock of an async commit its results and its `minCommit`.
    /// - Returns: false if the prewrite waits for region 1.
    private mutating func complete(
        _ prewrite: Prewrite, _ decision: inout StepDecision, of write: WriteTask.Handle,
        _ attempt: TransactionAttempt, at now: Now, on shard: inout ShardState
    ) -> Bool {
        if prewrite.positions != nil, decision.needsMinCommit, !attempt.hasTimestamp,
            case .prepared(let part) = decision.outcome
        {
            let results = PartResults(of: prewrite, part.outcome.results)
            decision.setResults(results.encoded(within: Limits.resultBytesPerLock))
            // A primary part that locks only the name has no keys that a reader could have seen.
            if prewrite.id.part == 0, !prewrite.isJoined, decision.needsMinCommit {
                decision.setMinCommit(prewrite.id.start)
            }
        }
        guard decision.needsMinCommit else {
            guard prewrite.work.readSet?.version ?? .zero > time.last else { return true }
            awaitTimestamp(for: .decide(write), at: now, on: &shard)
            return false
        }
        // The keys of all parts.
        decision.namedRanges = prewrite.writes ?? [.all]
        guard isOracle || attempt.hasTimestamp else {
            awaitTimestamp(for: .prewrite(write, decision), at: now, on: &shard)
            return false
        }
        let version = time.issueCommit(at: now.wall)
        if isOracle { noteIssued(version...version, for: decision.namedRanges) }
        decision.setMinCommit(version)
        return true
    }

    /// Whether the write is a finish that waits for the next entry (`WaitingFinishes`).
    mutating func letsWait(
        _ write: WriteTask.Handle, _ command: Command, at now: Now, on shard: inout ShardState
    ) -> Bool {
        guard case .commitStep(.finishLater(let id, _, _)) = command,
            admission.locks.intents(of: id) != nil,
            leader.finishes.add(write, of: id.start, on: &shard.finishPace, at: now.instant)
        else { return false }
        admission.noteEnding(id)
        return true
    }

    mutating func noteLockWait(at now: Now, on shard: inout ShardState) {
        shard.counters.lockWaits += 1
        // A write may still wait for a claim when the leadership has ended.
        guard hasLeadership else { return }
        leader.finishes.hurry(on: &shard.finishPace, at: now.instant)
    }

    /// Called at the end of each turn, before the next entry is proposed.
    mutating func admitWaitingFinishes(at now: Now, on shard: inout ShardState) {
        let due = leader.finishes.deadline
        guard due < .distantFuture else { return }
        let hasEntry = isNextDue() ? !proposals.waitsForMore : false
        guard hasEntry || due <= now.instant else { return }
        for write in leader.finishes.takeAll() {
            proposeIfFull(at: now, on: &shard)
            resume(write, isLatched: false, at: now, on: &shard)
        }
    }

    /// The entry of a step is applied.
    mutating func noteApplied(
        _ step: CommitStep, _ task: WriteTask, at now: Now, on shard: inout ShardState
    ) {
        // The end of a leadership resets the locks, so only the leader of the step gets past this.
        guard let id = step.lock, admission.hasSeenAllLocks(task.pass) else { return }
        if case .prewrite = step { return admission.noteStored(id, at: now.instant) }
        // A slice of an oversize part leaves the lock in place.
        if task.outcome != .commitStep(.undecided) { admission.unlock(id, on: &shard.work) }
        // The time of versions, because the clock of this region may be far ahead of region 1.
        // The cleanup would then repeat its rounds until the safe point had reached that time.
        var settledAt = max(time.ofCommit(at: now), id.start.wall)
        if case .finish(_, .committed(let version), _) = step.atOnce {
            settledAt = max(settledAt, version.wall)
        }
        let expiries = task.attempt.expiries
        leader.cleanup.noteWrite(max(settledAt, expiries?.upperBound ?? settledAt))
        leader.cleanup.noteOutcome()
        guard let first = expiries?.lowerBound else { return }
        // The commit may be long ago, and a search that comes too early does no harm.
        let latest = Now(instant: now.instant, wall: max(settledAt, now.wall))
        leader.expiries.noteLate(first, at: latest)
    }

    /// The primary may be in another region, so the gateway of this core asks for the verdict.
    mutating func resolveOverdueLocks(at now: Now, on shard: inout ShardState) {
        guard admission.locks.nextCheck <= now.instant else { return }
        for lock in admission.takeOverdueLocks(at: now.instant) {
            shard.tellOwnGateway(.overdueLock(lock.id, primary: lock.primary))
        }
    }
}

extension WaitingFinishes: RegionPart {
    static func deadline(in region: inout Region) -> Instant? { region.leader.finishes.deadline }

    static func endTurn(in region: inout Region, at now: Now, on shard: inout ShardState) {
        region.admitWaitingFinishes(at: now, on: &shard)
    }
}
