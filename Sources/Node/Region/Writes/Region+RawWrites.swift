/// Decides a write: evaluates its condition and adds its changes to the next batch.
///
/// The commit of a write proves that its replica still led. A write whose condition fails changes
/// nothing, so it is a read and needs the lease or a read index. History: (1) the leader hands over
/// and hears nothing more, (2) its successor takes an if-absent put, (3) the old leader answers an
/// if-present one from what it has: that the key is absent.
internal import Base
internal import Commands
internal import Raft
internal import Raw
internal import Replication
internal import Storage

extension Region {
    /// Evaluates a write and adds its changes to the next batch. The write keeps its latch until
    /// that batch is applied.
    /// - Parameter recordsTime: the current value has expired by the clock alone. The next batch
    ///   has the record of that, and the write is answered with it, whatever its condition says.
    mutating func decide(
        _ write: WriteTask.Handle, current: RawValue?, recordsTime: Bool = false, at now: Now,
        on shard: inout ShardState
    ) {
        guard let task = shard.writes[write] else { return }
        guard shard.requests.contains(task.place.request) || !rules.dropsExpiredWrites else {
            // Its requester gave up while the value was being read: nothing may happen any more.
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
        if case .raw(.touch) = task.command, isTooMuch(task) {
            return abandon(write, .overloaded(resource: .unsyncedWrites), at: now, on: &shard)
        }
        if let refusal = takeSpace(
            for: task.command, task.command.storedBytes(over: current), on: &shard)
        {
            abandon(write, refusal, at: now, on: &shard)
            return
        }
        guard case .raw(let command) = task.command else {
            return invariant(false, "\(task.command) is not a raw write")
        }
        let before = nextBatch.count
        // An event during which this replica has begun to lead may show an earlier time.
        let wall = max(now.wall, time.record.start)
        var outcome = Outcome.raw(
            RawRules.decide(command, current: current, at: wall, into: &nextBatch))
        if current != nil { shard.requests[task.place.request]?.count(&outcome) }
        if recordsTime { time.recordExpired() }
        guard nextBatch.count > before || recordsTime else {
            shard.writes[write]?.outcome = outcome
            answerUnchanged(write, at: now, on: &shard)
            return
        }
        if nextBatch.count > before, let seconds = task.command.timeToLive {
            time.noteExpiry(wall.adding(seconds: seconds))
        }
        shard.writes[write]?.outcome = outcome
        shard.writes[write]?.state = .atDisk
        joinNext(write, at: now)
        if !rules.answersAfterApply {
            complete(task.place, outcome, on: &shard)
        }
        if !rules.holdsLatchUntilApplied {
            shard.releaseLatch(of: task)
            shard.writes[write]?.slot = nil
        }
    }

    /// Whether this replica has led without interruption since the write read its value. A latch
    /// does not protect against writes under another leader.
    func isOfThisTerm(_ task: WriteTask) -> Bool {
        guard task.read != nil, let replica else { return true }
        return replica.raft.role == .leader && replica.raft.term == task.term
    }

    /// Answers a write that changes nothing, once it is certain that this replica still leads.
    mutating func answerUnchanged(
        _ write: WriteTask.Handle, at now: Now, on shard: inout ShardState
    ) {
        if now.instant < leaseEnd || !rules.confirmsFailedConditions {
            finishUnchanged(write, at: now, on: &shard)
        } else {
            askBeforeAnswering(write, at: now, on: &shard)
        }
    }

    private mutating func finishUnchanged(
        _ write: WriteTask.Handle, at now: Now, on shard: inout ShardState
    ) {
        guard let task = shard.writes[write], let outcome = task.outcome else { return }
        shard.counters.count(task.command, outcome)
        complete(task.place, outcome, on: &shard)
        if !rules.failedConditionReleasesLatch { shard.writes[write]?.slot = nil }
        leave(write, at: now, on: &shard)
    }

    /// Waits for a read index. The write keeps its latch, so that its outcome stays valid.
    private mutating func askBeforeAnswering(
        _ write: WriteTask.Handle, at now: Now, on shard: inout ShardState
    ) {
        if let failure = shard.failure {
            abandon(write, Self.refusal(of: failure), at: now, on: &shard)
            return
        }
        guard indexReads.count < Limits.readsForIndex else {
            abandon(write, .overloaded(resource: .readerQueue), at: now, on: &shard)
            return
        }
        shard.writes[write]?.state = .reading
        shard.writes[write]?.read = nil
        shard.writes[write]?.term = replica?.raft.term ?? 0
        indexReads.add(.failedCondition(write))
    }

    /// Answers a write that changes nothing, after its read index was confirmed.
    mutating func confirmed(
        _ write: WriteTask.Handle, at now: Now, on shard: inout ShardState
    ) {
        guard let task = shard.writes[write] else { return }
        // A follower got the index from another leader, which may have accepted later writes.
        let leads = replica?.raft.role == .leader && replica?.raft.term == task.term
        guard leads else {
            abandon(write, .noLeader, at: now, on: &shard)
            return
        }
        finishUnchanged(write, at: now, on: &shard)
    }
}
