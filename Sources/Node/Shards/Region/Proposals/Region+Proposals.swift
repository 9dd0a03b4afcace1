/// Proposes the next batch, and tells the writes and the other parts what became of an entry.
///
/// The outcome of a proposal is known when its log index is applied; it stays unknown if the store
/// fails first.
internal import Base
internal import Commands
internal import Messages
internal import Raft
internal import Replication
internal import Storage
internal import Telemetry
internal import Transactions

extension Region {
    /// Whether there is something for the next entry.
    var hasNext: Bool { proposals.hasNext || leader?.time.isDue == true }

    /// The same as `hasNext`, without a copy of the leadership.
    mutating func isNextDue() -> Bool {
        if proposals.hasNext { return true }
        return leader?.time.isDue == true
    }

    var isNextFull: Bool {
        proposals.nextByteCount + unapplied.nextByteCount >= settings.entryBytes
    }

    /// Called between two writes, so that an entry exceeds its limit by one write at most.
    mutating func proposeIfFull(at now: Now, on shard: inout ShardState) {
        if isNextFull { proposeNext(at: now, on: &shard) }
    }

    /// The changes of the write are in the next batch, and it gets this outcome with that entry.
    mutating func joinNext(
        _ write: WriteTask.Handle, _ outcome: Outcome, at now: Now, on shard: inout ShardState
    ) {
        shard.work.writes[write]?.outcome = outcome
        shard.work.writes[write]?.state = .atDisk
        proposals.join(write, at: now.instant)
        shard.enter(.queue, write)
    }

    /// Returns the proposal if it is in flight afterwards.
    @discardableResult
    mutating func proposeNext(at now: Now, on shard: inout ShardState) -> ProposalID? {
        guard isNextDue() else { return nil }
        if let failure = shard.failure {
            refuseNext(Refusal(failure), at: now, on: &shard)
            return nil
        }
        storeIndex()
        let time = takeTime(at: now)
        storeClosedVersion(with: time)
        var (id, entry, batch) = proposals.propose(time: time, at: now.instant)
        if let progress = leader?.cleanup.note(batch, entry: entry.number) {
            batch.put(.raw, group.records.cleanup, progress.encoded)
        }
        if !entry.writes.isEmpty {
            shard.counters.proposalWrites.observe(UInt64(entry.writes.count))
            shard.counters.batchWait.observe(from: entry.beganAt, to: now.instant)
        }
        stepReplica(.propose(id, batch), at: now, on: &shard)
        return proposals.contains(id) ? id : nil
    }

    /// Proposes records that no client waits for. Earlier writes of this turn get an entry of their
    /// own.
    mutating func proposeAlone(
        _ records: consuming WriteBatch, at now: Now, on shard: inout ShardState
    ) -> ProposalID? {
        guard isServing, shard.failure == nil else { return nil }
        proposeNext(at: now, on: &shard)
        proposals.add { $0.append(taking: &records) }
        return proposeNext(at: now, on: &shard)
    }

    /// Discards the next batch and refuses its writes.
    mutating func refuseNext(_ refusal: Refusal, at now: Now, on shard: inout ShardState) {
        guard hasNext else { return }
        _ = takeTime(at: now)
        unapplied.discard(proposals.nextEntry)
        finish(proposals.discardNext(), refusal, at: now, on: &shard)
    }

    mutating func settle(
        _ id: ProposalID, _ fate: ProposalFate, at now: Now, on shard: inout ShardState
    ) {
        let version = if case .applied(let index) = fate { index } else { 0 as LogIndex }
        guard let (entry, committedAt) = proposals.settle(id, at: version) else {
            return invariant(false, "a proposal is settled exactly once")
        }
        unapplied.settled(entry.number)
        let refusal: Refusal? =
            switch fate {
            case .applied: nil
            case .superseded: .noLeader
            case .unknown: .outcomeUnknown("a new leader has taken over the entry")
            case .refused(let refusal): Refusal(refusal)
            }
        if refusal == nil {
            shard.counters.proposalDuration.observe(from: entry.proposedAt, to: now.instant)
            if entry.writes.count > 1, entry.proposedAt + GroupPauses.slowEntry <= now.instant {
                shard.work.beginPauses(after: entry.writes, at: now.instant)
            }
        }
        if let committedAt {
            shard.counters.commitDuration.observe(from: entry.proposedAt, to: committedAt)
        }
        if let time = entry.time {
            if let refusal {
                refuseTimeWaiters(refusal, on: &shard)
            } else if hasLeadership {
                leader.time.entryTime = now.instant.since(entry.proposedAt)
                timeRecorded(time, in: entry.number, at: now, on: &shard)
            }
        }
        noteTimes(of: entry, at: version, on: &shard)
        finish(entry.writes, refusal, version: version, at: now, on: &shard)
        if refusal == nil, let (allocation, receiver) = entry.grant {
            send(allocation, to: receiver, at: now, on: &shard)
        }
        forEachPart {
            $0.settle(entry.number, isApplied: refusal == nil, in: &$1, at: now, on: &shard)
        }
    }

    private mutating func finish(
        _ writes: [WriteTask.Handle], _ refusal: Refusal?, version: LogIndex = 0, at now: Now,
        on shard: inout ShardState
    ) {
        for write in writes {
            guard let command = shard.work.writes[write]?.command,
                let place = shard.work.writes[write]?.place,
                let decided = shard.work.writes[write]?.outcome
            else { continue }
            let outcome = refusal.map { .refused($0) } ?? decided
            shard.counters.count(command, outcome)
            if case .restore(let step) = command { settle(step, isApplied: refusal == nil) }
            if refusal != nil, case .commitStep(let step) = command, let id = step.lock {
                admission.noteFinish(of: id, isLogged: false)
            }
            if refusal == nil {
                switch command {
                case .commitStep(let step):
                    if let task = shard.work.writes[write] {
                        noteApplied(step, task, at: now, on: &shard)
                    }
                case .rangeDeletion: deletionStepApplied(at: now, on: &shard)
                case .index(.table): if hasLeadership { shard.loadIndexes() }
                case .raw, .transaction, .feed, .restore, .index, .open, .timestamps: break
                }
            }
            // Entries are applied in log order, so the version only rises.
            if version > 0 { shard.requests[place.request]?.version = version }
            answer(write, outcome, at: now, on: &shard)
        }
    }

    /// Handles a failed write to the log or the data. The outcome of every proposal is unknown
    /// until a restart.
    mutating func fail(_ error: StorageError, at now: Now, on shard: inout ShardState) {
        shard.failure = error
        refuseWaitingReads(at: now, on: &shard)
        let waiters = leader?.oracle.cancel() ?? []
        refuse(waiters, .noLeader, at: now, on: &shard)
        refuseTimeWaiters(Refusal(error), on: &shard)
        refuseVersionReads(Refusal(error), on: &shard)
        for id in proposals.idsInFlight {
            guard let (entry, _) = proposals.settle(id, at: 0) else { continue }
            finish(entry.writes, .outcomeUnknown("\(error)"), at: now, on: &shard)
        }
    }
}

extension Proposals: RegionPart {
    static func deadline(in region: inout Region) -> Instant? { region.proposals.waitEnd }

    /// Without followers the entries in flight wait only for the disk, as the next one would.
    static func endTurn(in region: inout Region, at now: Now, on shard: inout ShardState) {
        guard region.standing.hasFollowers || region.proposals.waitEnd != nil else { return }
        let isDue = region.isNextDue()
        region.proposals.limitWait(isDue: isDue, at: now.instant)
    }
}
