/// How the leader of a region carries out the steps of two-phase commit.
///
/// A prewrite claims its lock, so that later writes wait, and then waits until the running
/// transactions with its keys are applied (`TransactionGate`). From then on the lock protects its
/// keys, which need no latches. The steps of one part exclude each other by one latch. Their rules
/// run on a reader thread.
///
/// The prewrite of an async commit then takes a timestamp, its `minCommit`. Every read that has
/// not seen the claim has an earlier one, so the transaction cannot commit below that read.
internal import Base
internal import Commands
internal import Storage
internal import Transactions

extension Region {
    mutating func admit(
        _ step: CommitStep, _ write: WriteTask.Handle, at now: Now, on shard: inout ShardState
    ) {
        switch step {
        case .heartbeat(let id):
            locks.extend(id, at: now.instant)
            shard.admitAgain(locks.noteAlive(id))
            answerAtOnce(write, .commitStep(.undecided), on: &shard)
        case .status(let id) where locks.isAlive(id, at: now.instant):
            answerAtOnce(write, .commitStep(.undecided), on: &shard)
        case .prewrite(let prewrite) where prewrite.revisedAt == nil:
            admit(prewrite, write, at: now, on: &shard)
        case .timestamp, .grant, .status, .check, .finish, .prewrite:
            if case .finish(let id, _, _) = step { locks.noteEnding(id) }
            assignLatch(of: step.lock, to: write, on: &shard)
            takeLatches(write, at: now, on: &shard)
        }
    }

    private mutating func admit(
        _ prewrite: Prewrite, _ write: WriteTask.Handle, at now: Now, on shard: inout ShardState
    ) {
        guard let ticket = shard.writes[write]?.ticket else {
            let claim = claim(of: prewrite)
            shard.writes[write]?.ticket = gate.enter(
                write, KeySet(claim.footprint), names: claim.name.map { [$0] } ?? [],
                as: .prewrite(start: prewrite.id.start))
            return admit(prewrite, write, at: now, on: &shard)
        }
        guard gate.hasClaimed(ticket) || claims(prewrite, ticket, write, at: now, on: &shard) else {
            return
        }
        if let running = gate.blocker(of: ticket, among: nil) {
            return wait(write, for: running, at: now, on: &shard)
        }
        shard.writes[write]?.ticket = nil
        shard.admitAgain(gate.leave(ticket))
        // A leader that has loaded the locks anew has dropped the claim.
        guard locks.isClaimed(prewrite.id, by: write) else {
            return answerAtOnce(write, .refused(.noLeader), on: &shard)
        }
        assignLatch(of: prewrite.id, to: write, on: &shard)
        takeLatches(write, at: now, on: &shard)
    }

    /// Returns false if the prewrite waits or is answered.
    private mutating func claims(
        _ prewrite: Prewrite, _ ticket: TransactionGate.Ticket, _ write: WriteTask.Handle,
        at now: Now, on shard: inout ShardState
    ) -> Bool {
        let claim = claim(of: prewrite)
        if locks.contains(prewrite.id) {
            // `blocked` would tell the coordinator that the part has no lock.
            answerAtOnce(write, .refused(.outcomeUnknown("the part is locked already")), on: &shard)
        } else if let blocker = gate.blocker(of: ticket, among: locks) {
            // The client of an async commit may send its next one before the locks are gone.
            if prewrite.canWait || blocker.lock.map(locks.isEnding) == true {
                wait(write, for: blocker, at: now, on: &shard)
            } else {
                answerAtOnce(write, .commitStep(.blocked), on: &shard)
            }
        } else if delaysSplit(claim) {
            answerAtOnce(write, .refused(.noLeader), on: &shard)
        } else if locks.isFull {
            let refusal = Refusal.overloaded(resource: .largeTransactions)
            answerAtOnce(write, shard.refuse(.commitStep(.prewrite(prewrite)), refusal), on: &shard)
        } else {
            locks.claim(claim, for: write, isAsync: prewrite.isAsync)
            shard.admitAgain(gate.claim(ticket))
            return true
        }
        return false
    }

    private func assignLatch(
        of id: LockID?, to write: WriteTask.Handle, on shard: inout ShardState
    ) {
        let slots = id.map { [shard.latches.slot(of: $0.lockKey)] } ?? []
        shard.writes[write]?.hold = TransactionHold(
            slots: slots, mode: .exclusive, lockGeneration: locks.generation)
    }

    /// The step holds its latch, and this replica may decide.
    mutating func decide(
        _ step: CommitStep, _ write: WriteTask.Handle, at now: Now, on shard: inout ShardState
    ) {
        if case .grant(let request) = step { return grant(request, write, at: now, on: &shard) }
        if let id = step.lock {
            let wall = max(commitTime(at: now), id.start.wall)
            let read = EngineRead.commitStep(carriedOut(step), wall)
            return readElsewhere(read, .decide(write), at: now, on: &shard)
        }
        let version = timestamps.next(at: now.wall)
        shard.writes[write]?.outcome = .commitStep(.timestamp(version))
        answerWhenRecorded(version, write, at: now, on: &shard)
    }

    /// Adds what the rule of a step has decided to the next entry.
    mutating func store(
        _ decision: StepDecision, of write: WriteTask.Handle, _ task: WriteTask, at now: Now,
        on shard: inout ShardState
    ) {
        guard case .commitStep(let step) = task.command, let id = step.lock else { return }
        var decision = decision
        var minCommit: Timestamp?
        if case .prewrite = step, isTooMuch(task) {
            return abandon(write, .overloaded(resource: .unsyncedWrites), at: now, on: &shard)
        }
        if decision.needsMinCommit {
            guard
                isOracle || task.hold?.hasTimestamp == true
                    || commitsWithoutOracle(by: .minCommitIsNotFromOracle)
            else { return awaitTimestamp(for: .prewrite(write, decision), at: now, on: &shard) }
            let version = timestamps.next(at: now.wall)
            decision.setMinCommit(version)
            minCommit = version
        }
        shard.writes[write]?.outcome = .commitStep(reportedOutcome(of: step, decision))
        guard isLogged(step, decision) else { return answerUnchanged(write, at: now, on: &shard) }
        if needsSpace(step),
            let refusal = takeSpace(
                for: task.command, decision.batch.byteCount + decision.reservedBytes,
                freesSpace: decision.freesSpace, on: &shard)
        {
            return abandon(write, refusal, at: now, on: &shard)
        }
        if case .prewrite = step {
            locks.noteDecided(id, commitBytes: decision.reservedBytes, minCommit: minCommit)
            // What has expired for the prewrite must have expired at the commit timestamp, even if
            // another leader issues that.
            let version = timestamps.readVersion(at: now.wall)
            if !isRecorded(version) { raiseBound(for: version) }
        }
        nextBatch.append(decision.batch)
        if !rules.keepsVerdicts { nextBatch.delete(.raw, id.verdictKey) }
        shard.writes[write]?.hold?.expiries = decision.expiries
        shard.writes[write]?.state = .atDisk
        joinNext(write, at: now)
    }

    /// The entry of a step is applied.
    mutating func noteApplied(
        _ step: CommitStep, _ task: WriteTask, at now: Now, on shard: inout ShardState
    ) {
        guard let id = step.lock, hasSeenAllLocks(task) else { return }
        if case .prewrite = step { return locks.noteStored(id, at: now.instant) }
        // A slice of an oversize part leaves the lock in place.
        if task.outcome != .commitStep(.undecided) {
            shard.admitAgain(locks.remove(id, claimant: nil))
        }
        // The time of versions, because the clock of this region may be far ahead of region 1.
        // The cleanup would then repeat its rounds until the safe point had reached that time.
        var settledAt = max(commitTime(at: now), id.start.wall)
        if case .finish(_, .committed(let version), _) = step {
            settledAt = max(settledAt, version.wall)
        }
        garbage.note(max(settledAt, task.hold?.expiries?.upperBound ?? settledAt))
        garbage.noteOutcome()
        if let first = task.hold?.expiries?.lowerBound { expiries.noteLate(first, at: now) }
    }

    // MARK: Rules that a known bug can switch off

    /// A prewrite takes the space for both phases. History that this prevents: (1) a prewrite uses
    /// the last free bytes, (2) commit and rollback are refused, (3) readers wait forever.
    private func needsSpace(_ step: CommitStep) -> Bool {
        if case .prewrite = step { true } else { settings.mutations.has(.finishNeedsSpace) }
    }

    /// An overdue primary of an async commit is not simply rolled back.
    private func carriedOut(_ step: CommitStep) -> CommitStep {
        guard settings.mutations.has(.asyncLockExpires), case .status(let id) = step else {
            return step
        }
        return .finish(id, .rolledBack, outcome: [])
    }

    /// A rollback is in the log before a resolver hears of it.
    private func isLogged(_ step: CommitStep, _ decision: StepDecision) -> Bool {
        if case .status = step, settings.mutations.has(.statusWritesNoRollback) { return false }
        if case .check = step, settings.mutations.has(.checkWritesNoRollback) { return false }
        return !decision.batch.isEmpty
    }

    /// A coordinator learns the recorded verdict, whichever it has asked for, and when the values
    /// expire that a prewrite has read. A resolver learns the `minCommit` that a lock has.
    private func reportedOutcome(of step: CommitStep, _ decision: StepDecision) -> StepOutcome {
        if case .check(let id) = step, case .locked(let minCommit, _) = decision.outcome,
            settings.mutations.has(minCommit == nil ? .fallbackIsForgotten : .minCommitIsForgotten)
        {
            return .locked(minCommit: id.start, secondaries: [])
        }
        if settings.mutations.has(.lockedValuesDoNotExpire),
            case .prepared(var part) = decision.outcome
        {
            part.validUntil = nil
            return .prepared(part)
        }
        guard settings.mutations.has(.commitIgnoresRollback), case .finish(_, let wanted, _) = step
        else { return decision.outcome }
        return .finished(wanted)
    }
}
