/// Proposals of a region: the next batch becomes a log entry, and its writes are answered when that
/// entry is applied.
///
/// Disk space and queue limits are checked before a write joins a batch. The outcome of a proposal
/// is known when its log index is applied; it stays unknown if the store fails first.
internal import Base
internal import Commands
internal import Raft
internal import Replication
internal import Storage
internal import Telemetry

extension Region {
    /// Whether the batch waits another turn, because it has fewer writes than are in flight.
    ///
    /// Every entry costs each store a sync and some messages. Waiting makes entries about 50%
    /// larger under load. A lone write never waits, and no write waits longer than the entries
    /// before it take. A batch stops growing at the size that can be applied on the event loop.
    var waitsForMore: Bool {
        nextWrites.count < writesProposed && nextBatch.byteCount < Limits.appliedAtOnceBytes
    }

    var isNextFull: Bool { nextBatch.byteCount >= settings.entryBytes && rules.boundsEntries }

    /// Called between two writes, so that an entry exceeds its limit by one write at most.
    mutating func proposeIfFull(at now: Now, on shard: inout ShardState) {
        if isNextFull { proposeNext(at: now, on: &shard) }
    }

    /// Whether a decision finds no room. Only the decision shows the size of a write that copies a
    /// value, and many may have begun while there was room. One with a timestamp has its room.
    func isTooMuch(_ task: WriteTask) -> Bool {
        task.hold?.hasTimestamp != true && hasTooMuchUnsynced && rules.boundsEntries
    }

    /// Registers a write whose changes are in the next batch.
    mutating func joinNext(_ write: WriteTask.Handle, at now: Now) {
        if nextWrites.isEmpty { nextBegan = now.instant }
        nextWrites.append(write)
    }

    @discardableResult
    mutating func proposeNext(
        at now: Now, on shard: inout ShardState
    ) -> Slab<EntryProposal>.Handle? {
        guard hasNext else { return nil }
        if let failure = shard.failure {
            refuseNext(Self.refusal(of: failure), at: now, on: &shard)
            return nil
        }
        var (proposal, batch) = takeNext(at: now)
        unappliedBytes += proposal.byteCount
        writesProposed += proposal.writes.count
        if !proposal.writes.isEmpty {
            shard.counters.proposalWrites.observe(UInt64(proposal.writes.count))
            shard.counters.batchWait.observe(from: nextBegan, to: now.instant)
        }
        entriesProposed += 1
        proposal.number = entriesProposed
        let handle = proposals.insert(proposal)
        stepReplica(.propose(ProposalID(handle.number), batch), at: now, on: &shard)
        return handle
    }

    private mutating func takeNext(at now: Now) -> (EntryProposal, WriteBatch) {
        var batch = nextBatch
        let time = takeTime(into: &batch, at: now)
        let proposal = EntryProposal(
            writes: nextWrites, byteCount: batch.byteCount, proposedAt: now.instant, time: time)
        nextBatch = WriteBatch()
        nextWrites = []
        return (proposal, batch)
    }

    /// Discards the next batch and refuses its writes.
    private mutating func refuseNext(
        _ refusal: Refusal, at now: Now, on shard: inout ShardState
    ) {
        guard hasNext else { return }
        finish(takeNext(at: now).0, refusal, at: now, on: &shard)
    }

    private mutating func takeOut(_ handle: Slab<EntryProposal>.Handle) -> EntryProposal? {
        guard let proposal = proposals.remove(handle) else { return nil }
        unappliedBytes -= proposal.byteCount
        writesProposed -= proposal.writes.count
        return proposal
    }

    mutating func stepReplica(
        _ event: consuming ReplicaEvent, at now: Now, on shard: inout ShardState
    ) {
        guard shard.failure == nil, hasReplica else { return }
        replica?.step(event, at: now.instant, into: &shard.replicaEffects)
        if replica?.status.epoch != descriptor.route.epoch, let new = replica?.region {
            // Before the effects, which may continue reads of keys that the region has lost.
            adopt(new)
            forgetLocksOfChild(at: now, on: &shard)
            shard.isSplit = true
        }
        var made: [ReplicaEffect] = []
        swap(&made, &shard.replicaEffects)
        for effect in made { execute(effect, at: now, on: &shard) }
        made.removeAll(keepingCapacity: true)
        swap(&made, &shard.replicaEffects)
        learnTime(at: now, on: &shard)
        noteLeader(at: now, on: &shard)
        if !waitingForData.isEmpty { goOnWithData(at: now, on: &shard) }
    }

    private mutating func execute(
        _ effect: ReplicaEffect, at now: Now, on shard: inout ShardState
    ) {
        switch effect {
        case .append(let append):
            // The writes of a replica that installs a snapshot wait for that, not for the disk.
            if shard.syncPace.isIdle, replica?.status.isReadable == true {
                shard.timedGroup = group
            }
            if shard.timedGroup == group { shard.syncPace.began(append.write, at: now.instant) }
            shard.effects.append(.append(append))
        case .apply(let apply):
            if !proposals.isEmpty { commits.append((apply.through, now.instant)) }
            shard.effects.append(.apply(apply))
            // The child needs a majority of the stores to apply the split.
            if apply.split != nil { stepReplica(.announceCommit, at: now, on: &shard) }
        case .split(let child, let start):
            let new = NewRegion(
                descriptor: child, start: start, parent: group, clock: clock,
                campaigns: replica?.status.isLeader == true)
            shard.tellDirectory(.split(new))
        case .compact(let base):
            shard.effects.append(.compact(group, base))
        case .settled(let id, let fate):
            guard !settleChange(id, fate, at: now, on: &shard) else { return }
            settle(Slab.Handle(number: id.number), fate, at: now, on: &shard)
        case .failed(let error): shard.effects.append(.damaged(error))
        case .roleChanged(let report):
            if report.leader != leader { shard.counters.leaderChanges += 1 }
            leader = report.leader
            if report.role == .leader {
                placedAt = now.instant
                if group == .first { setDrained(false, at: now, on: &shard) }
            } else {
                // History: (1) a write is decided and waits for more, (2) another store leads and
                // acknowledges a write of that key, (3) this one leads again and proposes its own.
                if rules.dropsBatchWithLeadership {
                    refuseNext(.noLeader, at: now, on: &shard)
                }
                leadershipEnded(at: now, on: &shard)
                refuseTimeWaiters(.noLeader, at: now, on: &shard)
                refuseVersionReads(.noLeader, on: &shard)
            }
        case .send(let message): send(message, at: now, on: &shard)
        case .sendFromLog(let message):
            shard.effects.append(.sendFromLog(group, message))
        case .sendSnapshot(let id, let term, let beat, let index):
            sendsSnapshots = true
            shard.effects.append(
                .sendSnapshot(group, to: id, term: term, beat: beat, atLeast: index))
        case .discardSnapshot(let position):
            shard.effects.append(.discardSnapshot(group, position))
        case .readReady(let id): readIndexed(id, at: now, on: &shard)
        case .readRefused(let id, let refusal):
            refuseIndexed(id, Self.refusal(of: refusal), at: now, on: &shard)
        case .transferFailed(_, let refusal):
            transferFailed(refusal, at: now, on: &shard)
        case .outdone(let follower, let index):
            shard.effects.append(.outdone(by: follower.store, through: index))
        }
    }

    private mutating func settle(
        _ handle: Slab<EntryProposal>.Handle, _ fate: ProposalFate, at now: Now,
        on shard: inout ShardState
    ) {
        guard let proposal = takeOut(handle) else {
            invariant(false, "a proposal is settled exactly once")
            return
        }
        let refusal: Refusal? =
            switch fate {
            case .applied: nil
            case .superseded: .noLeader
            case .unknown: .outcomeUnknown("a snapshot from the new leader replaced the entry")
            case .refused(let refusal): Self.refusal(of: refusal)
            }
        if refusal == nil {
            shard.counters.proposalDuration.observe(from: proposal.proposedAt, to: now.instant)
        }
        let version = if case .applied(let index) = fate { index } else { 0 as LogIndex }
        while let first = commits.first, first.through < version { commits.removeFirst() }
        if version > 0, let committed = commits.first {
            shard.counters.commitDuration.observe(from: proposal.proposedAt, to: committed.at)
        }
        if proposals.isEmpty { commits.removeAll(keepingCapacity: true) }
        if let time = proposal.time {
            if let refusal {
                refuseTimeWaiters(refusal, at: now, on: &shard)
            } else {
                timeRecorded(time, at: now, on: &shard)
            }
        }
        finish(proposal, refusal, version: version, at: now, on: &shard)
        if refusal == nil, let (allocation, receiver) = proposal.grant {
            send(allocation, to: receiver, at: now, on: &shard)
        }
        if refusal != nil { garbage.refused(proposal.number, at: now.instant) }
        if refusal != nil { forgetHolds(of: proposal.number, on: &shard) }
        expiries.settled(proposal.number, isApplied: refusal == nil)
        goOnWithVersionReads(at: now, on: &shard)
        goOnWithGarbage(at: now, on: &shard)
        followSettings(on: &shard)
        if !rules.settlesEachProposal {
            for proposal in proposals.handles.compactMap({ proposals[$0] }) {
                for task in proposal.writes.compactMap({ shard.writes[$0] }) {
                    if let outcome = task.outcome { complete(task.place, outcome, on: &shard) }
                }
            }
        }
    }

    private mutating func finish(
        _ proposal: EntryProposal, _ refusal: Refusal?, version: LogIndex = 0, at now: Now,
        on shard: inout ShardState
    ) {
        for write in proposal.writes {
            guard let task = shard.writes[write], let decided = task.outcome else { continue }
            let outcome = refusal.map { .refused($0) } ?? decided
            shard.counters.count(task.command, outcome)
            if refusal == nil, case .commitStep(let step) = task.command {
                noteApplied(step, task, at: now, on: &shard)
            }
            if refusal == nil, deletions.active == write, knowsTime, let record = deletions.proposed
            {
                adopt(record, at: now, on: &shard)
            }
            // Entries are applied in log order, so the version only rises.
            if version > 0 { shard.requests[task.place.request]?.version = version }
            if rules.answersAfterApply {
                complete(task.place, outcome, on: &shard)
            }
            leave(write, at: now, on: &shard)
        }
    }

    static func refusal(of refusal: RaftRefusal) -> Refusal {
        switch refusal {
        case .tooMuchUncommitted: .overloaded(resource: .unsyncedWrites)
        case .tooManyReads: .overloaded(resource: .readerQueue)
        default: .noLeader
        }
    }

    // MARK: The store

    /// Handles a failed write to the log or the data. The outcome of every proposal is unknown
    /// until a restart.
    mutating func fail(_ error: StorageError, at now: Now, on shard: inout ShardState) {
        if !rules.reportsStorageFailures {
            for handle in proposals.handles { settle(handle, .applied(0), at: now, on: &shard) }
        }
        shard.failure = error
        refuseAllIndexed(at: now, on: &shard)
        refuseOracleWaiters(at: now, on: &shard)
        refuseTimeWaiters(Self.refusal(of: error), at: now, on: &shard)
        refuseVersionReads(Self.refusal(of: error), on: &shard)
        let unknown = Refusal.outcomeUnknown("\(error)")
        for handle in proposals.handles {
            guard let proposal = takeOut(handle) else { continue }
            finish(proposal, unknown, at: now, on: &shard)
        }
    }
}
