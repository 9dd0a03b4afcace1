/// Writes of a region: admission and latches. How they are decided is in Region+Decisions, what
/// becomes of the next batch in Region+Proposals.
internal import Base
internal import Commands
internal import DequeModule
internal import Raft
internal import Raw
internal import Replication
internal import Storage
internal import Transactions

struct WriteTask: Sendable {
    typealias Handle = Slab<WriteTask>.Handle

    var region: RegionSlot
    var place: CommandPlace
    var command: Command
    /// Which latch the task holds or waits for; nil for the delete of a range.
    var slot: Int?
    var mode: Latches.Mode = .shared
    /// The latches of an admitted transaction, which does not use `slot`.
    var hold: TransactionHold?
    /// The place of a transaction or a prewrite in the `TransactionGate`.
    var ticket: TransactionGate.Ticket?
    /// Whether the latch is held rather than waited for.
    var holdsLatch = false
    var state: State = .waiting
    /// The `RangeGate` epoch in which the write was admitted.
    var epoch: UInt64 = 0
    /// The read of the current value, if the write needed a reader thread.
    var read: PendingRead.Handle?
    /// The term in which that read, or the leadership confirmation, began.
    var term: Term = 0
    /// The answer, once decided.
    var outcome: Outcome?

    enum State: Hashable, Sendable {
        /// Waits for a latch or a closed range, and may be withdrawn.
        case waiting
        /// Holds its latch, and waits for a read or a leadership confirmation.
        case reading
        /// In a batch: the next one, or one at the disk.
        case atDisk
    }

    var isAtDisk: Bool { state == .atDisk }
    var isVersioned: Bool { hold != nil || ticket != nil }

    /// Whether it is a step that may end a lock and has begun to read. Such a step continues
    /// without its sender. History that this prevents: (1) the commit of a part takes longer than
    /// the timeout of a step, (2) its decision is discarded, (3) so is that of every resolver, and
    /// a committed transaction keeps its lock.
    var isEndingLock: Bool {
        guard state == .reading, case .commitStep(let step) = command else { return false }
        return step.lock != nil && step.isRepeatable
    }
}

extension Region {
    mutating func begin(
        writes request: RegionRequest, from requester: UnitAddress, at now: Now,
        on shard: inout ShardState
    ) {
        let handle = shard.insert(request, from: requester)
        for (index, command) in request.commands.enumerated() {
            let place = CommandPlace(request: handle, index: index)
            proposeIfFull(at: now, on: &shard)
            if let refusal = refusal(of: command, after: shard.failure) {
                complete(place, shard.refuse(command, refusal), on: &shard)
                if rules.dropsRefusedWrites { continue }
                let write = shard.writes.insert(
                    WriteTask(region: slot, place: place, command: command))
                admit(write, at: now, on: &shard)
                continue
            }
            let write = shard.writes.insert(WriteTask(region: slot, place: place, command: command))
            shard.requests[handle]?.commands[index] = .writing(write)
            admit(write, at: now, on: &shard)
        }
    }

    /// Why a new write is refused; nil if it is accepted.
    private func refusal(of command: Command, after failure: StorageError?) -> Refusal? {
        if let failure { return Self.refusal(of: failure) }
        guard hasReplica, isServing else { return .noLeader }
        guard hasTooMuchUnsynced else { return nil }
        // These steps store nothing, and one large entry must not stop the time of all regions.
        switch command {
        case .commitStep(.timestamp), .commitStep(.grant), .commitStep(.heartbeat): return nil
        default: return .overloaded(resource: .unsyncedWrites)
        }
    }

    /// Whether this leader has applied every acknowledged write. Checked when a write begins and
    /// again when it is decided. History: (1) a put of a key is in progress, and a compare-and-swap
    /// waits for its latch; (2) another store leads, takes the put over and acknowledges a second
    /// write of that key; (3) this one leads again and has not applied that, but the put, which
    /// lets the compare-and-swap in: it finds the value that the put left, and undoes the second
    /// write.
    ///
    /// False during a leadership transfer too: the write could not be proposed, and later writes of
    /// its key would be decided without it.
    var mayDecide: Bool {
        let skipsWait =
            servesBeforeApplying || (!rules.appliesBeforeDeciding && hasReplica)
        let status = replica?.status ?? .none
        return skipsWait || status.isServing && !status.isHandingOver && knowsTime
    }

    /// Reserves disk space for a write, because a proposed write cannot be refused. A failed
    /// condition keeps its reservation until the next disk check.
    /// - Parameter freesSpace: Also true for a write that turned out to delete only.
    mutating func takeSpace(
        for command: Command, _ byteCount: Int, freesSpace: Bool = false,
        on shard: inout ShardState
    ) -> Refusal? {
        guard rules.dropsRefusedWrites else { return nil }
        let freesSpace = freesSpace || command.freesSpace
        if !freesSpace, let shortageOfOthers { return .diskFull(shortageOfOthers) }
        guard let shortage = shard.disk?.admit(byteCount, storesNothing: freesSpace) else {
            return nil
        }
        if !shard.hasReportedShortage { shard.effects.append(.refusedForSpace) }
        shard.hasReportedShortage = true
        return .diskFull(shortage)
    }

    var hasTooMuchUnsynced: Bool {
        rules.boundsUnsyncedBytes
            && usageOfOthers.backlogBytes + decidedBytes >= settings.unsyncedBytesLimit
    }

    /// Takes a write as far as it can go now.
    mutating func admit(_ write: WriteTask.Handle, at now: Now, on shard: inout ShardState) {
        // A write may be woken for two reasons, and have passed the gate after the first.
        guard let task = shard.writes[write], task.hold == nil else { return }
        if case .raw(.deleteRange(let range, _)) = task.command {
            beginDelete(of: range, write, at: now, on: &shard)
            return
        }
        if case .transaction(let transaction) = task.command {
            admit(transaction, write, at: now, on: &shard)
            return
        }
        if case .rangeDeletion(let step) = task.command {
            return admit(step, write, at: now, on: &shard)
        }
        if case .commitStep(let step) = task.command {
            return admit(step, write, at: now, on: &shard)
        }
        guard let key = task.command.writtenKey else { return }
        if rules.writesWaitForRange, ranges.holdsBack(key, write) { return }
        let slot = shard.latches.slot(of: key)
        let isExclusive =
            task.command.needsCurrentValue && rules.conditionsLatchExclusively
        let mode: Latches.Mode = isExclusive ? .exclusive : .shared
        shard.writes[write]?.slot = slot
        shard.writes[write]?.mode = mode
        guard shard.latches.acquire(slot, mode, write) else {
            shard.counters.latchWaits += 1
            return
        }
        shard.writes[write]?.holdsLatch = true
        latched(write, at: now, on: &shard)
    }

    /// Continues with a write that holds its latch now.
    mutating func latched(
        _ write: WriteTask.Handle, at now: Now, on shard: inout ShardState
    ) {
        guard shard.writes[write]?.hold == nil else {
            latchGranted(write, at: now, on: &shard)
            return
        }
        guard let task = shard.writes[write], let key = task.command.writtenKey else { return }
        // A range delete may have come while the write waited for its latch.
        if rules.writesWaitForRange, rules.rechecksRangeAfterLatch,
            ranges.holdsBack(key, write)
        {
            shard.releaseLatch(of: task)
            shard.writes[write]?.slot = nil
            shard.writes[write]?.holdsLatch = false
            return
        }
        shard.writes[write]?.epoch = ranges.enter()
        if let failure = shard.failure {
            abandon(write, Self.refusal(of: failure), at: now, on: &shard)
            return
        }
        guard mayDecide else {
            abandon(write, .noLeader, at: now, on: &shard)
            return
        }
        guard task.command.needsCurrentValue else {
            decide(write, current: nil, at: now, on: &shard)
            return
        }
        shard.writes[write]?.state = .reading
        let read = EngineRead.get(key)
        var time = rules.conditionsIgnoreExpired ? firstTime(at: now) : .never
        // The write has passed the range gate.
        time.mayBeClosed = false
        // History: a batch of hundreds of conditions that fail, all on one large value, blocked the
        // loop for seconds: none of them waits for the disk, so each let the next one in.
        guard shard.conditionBytes < Limits.conditionBytesPerTurn else {
            readElsewhere(read, .decide(write), at: now, on: &shard)
            return
        }
        do {
            switch try read.run(on: shard.engine, at: time, tier: .cached) {
            case .raw(.found(let value)):
                shard.conditionBytes += value.value.count
                decide(write, current: value, at: now, on: &shard)
            case .expiryUnrecorded:
                decide(write, current: nil, recordsTime: true, at: now, on: &shard)
            case .some: decide(write, current: nil, at: now, on: &shard)
            case nil:
                shard.counters.readsCold += 1
                readElsewhere(read, .decide(write), at: now, on: &shard)
            }
        } catch {
            shard.counters.readErrors += 1
            abandon(write, Self.refusal(of: error), at: now, on: &shard)
        }
    }

    /// Ends a write that was not decided.
    mutating func abandon(
        _ write: WriteTask.Handle, _ refusal: Refusal, at now: Now, on shard: inout ShardState
    ) {
        guard let task = shard.writes[write] else { return }
        complete(task.place, shard.refuse(task.command, refusal), on: &shard)
        leave(write, at: now, on: &shard)
    }

    /// Takes back a write that has not begun; one whose rule is waiting for a read ends when that
    /// returns.
    ///
    /// The write may already hold its latch. History: (1) two writes of one key in one batch wait
    /// for the latch, (2) the batch is withdrawn, (3) withdrawing the first grants the latch to the
    /// second, (4) the second is withdrawn without releasing it, and the key stays blocked.
    mutating func withdraw(_ write: WriteTask.Handle, on shard: inout ShardState) {
        guard let task = shard.writes[write], task.state == .waiting else { return }
        // The queue of a closed range keeps the stale handle.
        shard.writes.remove(write)
        if task.isVersioned {
            return release(write, task, on: &shard)
        } else if case .rangeDeletion = task.command {
            endDeletionStep(write, on: &shard)
        } else if case .raw(.deleteRange) = task.command {
            if !rules.withdrawalOpensRange { return }
            for next in ranges.open(write) { shard.runnable.append(.admit(next)) }
        } else if let slot = task.slot {
            guard !task.holdsLatch || !rules.withdrawalReleasesLatch else {
                shard.releaseLatch(of: task)
                return
            }
            var admitted: [WriteTask.Handle] = []
            shard.latches.withdraw(slot, write, admitted: &admitted)
            shard.goOn(admitted)
            return
        }
        ranges.noteWithdrawn(shard.writes)
    }

    /// Ends an admitted write, and wakes the writes that waited for it.
    mutating func leave(
        _ write: WriteTask.Handle, at now: Now, on shard: inout ShardState
    ) {
        guard let task = shard.writes.remove(write) else { return }
        if task.isVersioned { return release(write, task, on: &shard) }
        if case .raw(.deleteRange) = task.command {
            for next in ranges.open(write) { shard.runnable.append(.admit(next)) }
            return
        }
        if case .rangeDeletion = task.command { return endDeletionStep(write, on: &shard) }
        shard.releaseLatch(of: task)
        ranges.leave(epoch: task.epoch)
        startReadyDeletes(at: now, on: &shard)
    }
}
