/// What every write has to pass before it joins a log entry, because a proposed write cannot be
/// refused, and how a write that changes nothing is answered.
///
/// The checks are `mutating` or inlined only because any other call would copy the region.
internal import Base
internal import Commands
internal import Messages
internal import Raft
internal import Replication
internal import Storage

extension Region {
    /// Whether this leader has applied every acknowledged write. Checked when a write begins and
    /// again when it is decided. History: (1) a put of a key is in progress, and a compare-and-swap
    /// waits for its latch; (2) another store leads, takes the put over and acknowledges a second
    /// write of that key; (3) this one leads again and has not applied that, but the put, which
    /// lets the compare-and-swap in: it finds the value that the put left, and undoes the second
    /// write.
    ///
    /// False during a leadership transfer too: the write could not be proposed, and later writes of
    /// its key would be decided without it.
    @inline(__always)
    var mayDecide: Bool { status.isServing && !status.isHandingOver && isDeciding }

    mutating func refusalToDecide(on shard: borrowing ShardState) -> Refusal? {
        if let failure = shard.failure { return Refusal(failure) }
        return mayDecide ? nil : .noLeader
    }

    /// Checks what may have changed while the write waited for a read or a timestamp. Without a
    /// refusal, the region has a leadership.
    /// - Parameter goesOnAlone: whether it continues after its requester has given up.
    mutating func refusalAfterWait(
        of task: WriteTask, goesOnAlone: Bool, _ shard: inout ShardState
    ) -> Refusal? {
        guard goesOnAlone || shard.requests.contains(task.place.request) else {
            return .deadlineExceeded
        }
        guard isOfThisTerm(task) else { return .noLeader }
        if shard.isBeyondWork(task.place) { return .limitsUsedUp }
        if let refusal = range.refusal(ofWrite: task.command) { return refusal }
        return refusalOfRestore(ofWrite: task.command)
    }

    /// Whether this replica has led without interruption since the write read its value. A latch
    /// does not protect against writes under another leader.
    @inline(__always)
    func isOfThisTerm(_ task: WriteTask) -> Bool {
        hasLeadership && (task.read == nil || leads(in: task.term))
    }

    private func leads(in term: Term) -> Bool {
        status.isLeader && status.term == term
    }

    // MARK: Memory and disk space

    mutating func hasTooMuchUnsynced(on shard: borrowing ShardState) -> Bool {
        shard.usageOfOthers.backlogBytes + decidedBytes >= settings.unsyncedBytesLimit
    }

    /// Whether a decision finds no room. Only the decision shows the size of a write that copies a
    /// value, and many may have begun while there was room. One with a timestamp has its room.
    mutating func isTooMuch(_ task: WriteTask, on shard: borrowing ShardState) -> Bool {
        !task.attempt.hasTimestamp && hasTooMuchUnsynced(on: shard)
    }

    /// Reserves disk space. A failed condition keeps its reservation until the next disk check.
    /// - Parameter freesSpace: Also true for a write that turned out to delete only.
    mutating func takeSpace(
        for command: Command, _ byteCount: Int, freesSpace: Bool = false, on shard: inout ShardState
    ) -> Refusal? {
        takeSpace(byteCount, freesSpace: freesSpace || command.freesSpace, on: &shard)
    }

    @inline(__always)
    mutating func takeSpace(
        _ byteCount: Int, freesSpace: Bool, on shard: inout ShardState
    ) -> Refusal? {
        if !freesSpace, replica?.raft.hasFullFollower == true, let shortageOfOthers {
            return .diskFull(shortageOfOthers)
        }
        guard let shortage = shard.disk?.admit(byteCount, storesNothing: freesSpace) else {
            return nil
        }
        shard.reportShortage()
        return .diskFull(shortage)
    }

    // MARK: Writes that change nothing

    /// Answers once it is certain that this replica still leads. The write keeps its latch until
    /// then, so that its outcome stays valid.
    mutating func answerUnchanged(
        _ write: WriteTask.Handle, _ outcome: Outcome, at now: Now, on shard: inout ShardState
    ) {
        shard.work.writes[write]?.outcome = outcome
        if now.instant < standing.leaseEnd { return finishUnchanged(write, at: now, on: &shard) }
        if let failure = shard.failure {
            return abandon(write, Refusal(failure), at: now, on: &shard)
        }
        guard reads.hasRoomForIndex else {
            return abandon(write, .overloaded(resource: .readerQueue), at: now, on: &shard)
        }
        shard.work.writes[write]?.state = .reading
        shard.work.writes[write]?.read = nil
        shard.work.writes[write]?.term = term
        shard.enter(.replicate, write)
        reads.awaitIndex(.unchangedWrite(write))
    }

    /// Some refusals describe this leader's state, like a failed condition. History: (1) another
    /// leader is elected and issues a version, (2) a client commits with it at the old one, (3)
    /// that calls the version unknown, and the client gives up.
    mutating func refuseWhenConfirmed(
        _ write: WriteTask.Handle, _ refusal: Refusal, at now: Now, on shard: inout ShardState
    ) {
        switch refusal {
        case .versionUnknown, .rangeTooLarge, .answerTooLarge:
            answerUnchanged(write, .refused(refusal), at: now, on: &shard)
        // Another leader may have recorded the outcome of this very request.
        case .allowanceExceeded, .outcomesExceeded:
            answerUnchanged(write, .refused(refusal), at: now, on: &shard)
        default: abandon(write, refusal, at: now, on: &shard)
        }
    }

    /// The read index of such a write was confirmed.
    mutating func confirmed(_ write: WriteTask.Handle, at now: Now, on shard: inout ShardState) {
        guard let term = shard.work.writes[write]?.term else { return }
        // A follower got the index from another leader, which may have accepted later writes.
        guard leads(in: term) else { return abandon(write, .noLeader, at: now, on: &shard) }
        finishUnchanged(write, at: now, on: &shard)
    }

    private mutating func finishUnchanged(
        _ write: WriteTask.Handle, at now: Now, on shard: inout ShardState
    ) {
        guard let task = shard.work.writes[write], let outcome = task.outcome else { return }
        shard.counters.count(task.command, outcome)
        answer(write, outcome, at: now, on: &shard)
    }
}
