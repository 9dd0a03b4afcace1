/// Transactions that may write: what they hold, and how they become part of a log entry.
///
/// Nothing that a transaction reads may change until its entry is applied. So it first passes the
/// `TransactionGate`. A narrow one then takes the latches of its keys, in the order of their slots,
/// so that no two wait for each other. Then the rule decides over the newest state, and the writes
/// get the next timestamp.
internal import Base
internal import Commands
internal import Storage
internal import Transactions

/// The latches that a transaction holds or waits for.
struct TransactionHold: Sendable {
    /// Latch slots in ascending order, without duplicates.
    var slots: [Int]
    /// Shared if the transaction reads nothing: then every order of such writes is right.
    var mode: Latches.Mode
    /// `LockTable.generation` at the admission.
    var lockGeneration: UInt64
    /// How many of the slots are held.
    var heldCount = 0
    /// Whether the transaction is queued for the next slot.
    var isQueued = false
    /// The time by which the rule has decided what has expired.
    var decidedAt = WallTime(milliseconds: 0)
    /// The first and the last expiry that a step of two-phase commit writes.
    var expiries: ClosedRange<WallTime>?
    /// Outside region 1: whether the transaction has learnt the current time, and whether the last
    /// granted timestamp is its own.
    var hasAskedOracle = false
    var hasTimestamp = false
    /// How often an expiry has overtaken the decision.
    var outdatedCount = 0
}

extension Region {
    /// Takes a transaction as far as it can go now.
    mutating func admit(
        _ transaction: Transaction, _ write: WriteTask.Handle, at now: Now,
        on shard: inout ShardState
    ) {
        guard let ticket = ticket(of: transaction, write, on: &shard),
            passes(ticket, write, at: now, on: &shard)
        else { return }
        gate.start(ticket)
        // A versioned key uses another slot than the raw key with the same bytes. The outcome
        // record is latched too, so that a duplicate request waits for the first.
        let latched = gate.isWide(ticket) ? [] : gate.keys(of: ticket) + transaction.names
        let slots = Set(latched.map { shard.latches.slot(of: $0) ^ 1 }).sorted()
        let mode: Latches.Mode = transaction.isBlind ? .shared : .exclusive
        shard.writes[write]?.hold = TransactionHold(
            slots: slots, mode: mode, lockGeneration: locks.generation)
        takeLatches(write, at: now, on: &shard)
    }

    /// Enters the gate at the first call; nil if the transaction was refused.
    private mutating func ticket(
        of transaction: Transaction, _ write: WriteTask.Handle, on shard: inout ShardState
    ) -> TransactionGate.Ticket? {
        if let ticket = shard.writes[write]?.ticket { return ticket }
        let keys = KeySet(reserved(by: transaction))
        let isWide =
            !keys.ranges.isEmpty || keys.count > Limits.keysDecidedInline && !transaction.isBlind
        guard !isWide || !gate.isFullOfWide else {
            let refusal = Refusal.overloaded(resource: .largeTransactions)
            answerAtOnce(write, shard.refuse(.transaction(transaction), refusal), on: &shard)
            return nil
        }
        let ticket = gate.enter(write, keys, names: transaction.names, as: isWide ? .wide : .narrow)
        shard.writes[write]?.ticket = ticket
        return ticket
    }

    private mutating func passes(
        _ ticket: TransactionGate.Ticket, _ write: WriteTask.Handle, at now: Now,
        on shard: inout ShardState
    ) -> Bool {
        guard let blocker = gate.blocker(of: ticket, among: locksForWrites) else { return true }
        wait(write, for: blocker, at: now, on: &shard)
        return false
    }

    /// Ends a write that holds no latch. Its outcome does no harm if this replica no longer leads.
    mutating func answerAtOnce(
        _ write: WriteTask.Handle, _ outcome: Outcome, on shard: inout ShardState
    ) {
        guard let task = shard.writes.remove(write) else { return }
        complete(task.place, outcome, on: &shard)
        release(write, task, on: &shard)
    }

    /// A latch that the transaction waited for is held now.
    mutating func latchGranted(
        _ write: WriteTask.Handle, at now: Now, on shard: inout ShardState
    ) {
        shard.writes[write]?.holdsLatch = false
        shard.writes[write]?.hold?.isQueued = false
        shard.writes[write]?.hold?.heldCount += 1
        takeLatches(write, at: now, on: &shard)
    }

    mutating func takeLatches(
        _ write: WriteTask.Handle, at now: Now, on shard: inout ShardState
    ) {
        while let hold = shard.writes[write]?.hold, hold.heldCount < hold.slots.count {
            guard shard.latches.acquire(hold.slots[hold.heldCount], hold.mode, write) else {
                shard.counters.latchWaits += 1
                shard.writes[write]?.hold?.isQueued = true
                return
            }
            shard.writes[write]?.hold?.heldCount += 1
        }
        decideTransaction(write, at: now, on: &shard)
    }

    /// Gives back everything that a transaction or a step holds, and its places in queues.
    mutating func release(_ write: WriteTask.Handle, _ task: WriteTask, on shard: inout ShardState)
    {
        if let hold = task.hold { releaseLatches(hold, of: write, task, on: &shard) }
        if let ticket = task.ticket { shard.admitAgain(gate.leave(ticket)) }
        if case .commitStep(let step) = task.command, let id = step.lock {
            shard.admitAgain(locks.remove(id, claimant: write))
        }
    }

    private func releaseLatches(
        _ hold: TransactionHold, of write: WriteTask.Handle, _ task: WriteTask,
        on shard: inout ShardState
    ) {
        var admitted: [WriteTask.Handle] = []
        let heldCount = hold.heldCount + (task.holdsLatch ? 1 : 0)
        for slot in hold.slots.prefix(heldCount) {
            shard.latches.release(slot, hold.mode, admitted: &admitted)
        }
        if hold.isQueued, !task.holdsLatch {
            shard.latches.withdraw(hold.slots[hold.heldCount], write, admitted: &admitted)
        }
        shard.goOn(admitted)
    }
}
