/// Transactions that may write: what they hold, and how they become part of a log entry.
///
/// Nothing that a transaction reads may change until its entry is applied. So it first closes the
/// ranges that it names, waits for the writes that were admitted before, and then takes the latches
/// of all its keys, in the order of their slots. A transaction that waits for a closed range holds
/// nothing, and one that holds latches waits for latches of higher slots only: no two wait for each
/// other. Then the rule decides over the newest state, and the writes get the next timestamp.
internal import Base
internal import Regions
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
}

extension Region {
    /// Takes a transaction as far as it can go now.
    mutating func admit(
        _ transaction: Transaction, _ write: WriteTask.Handle, at now: Now,
        on shard: inout ShardState
    ) {
        let footprint = reserved(by: transaction)
        guard !versionedRanges.holdsBack(footprint.keys, footprint.ranges, write) else { return }
        // A versioned key uses another slot than the raw key with the same bytes. The outcome
        // record is latched too, so that a duplicate request waits for the first.
        let record = transaction.names
        guard !waitsForLock(write, footprint, name: record.first, on: &shard),
            record.count < 2 || !waitsForLock(write, .init(), name: record.last, on: &shard)
        else { return }
        let slots = Set((footprint.keys + record).map { shard.latches.slot(of: $0) ^ 1 }).sorted()
        let mode: Latches.Mode = transaction.isBlind ? .shared : .exclusive
        shard.writes[write]?.hold = TransactionHold(
            slots: slots, mode: mode, lockGeneration: locks.generation)
        if !footprint.ranges.isEmpty { versionedRanges.close(footprint.ranges, for: write) }
        shard.writes[write]?.epoch = versionedRanges.enter()
        if footprint.ranges.isEmpty {
            takeLatches(write, at: now, on: &shard)
        } else {
            startReadyTransactions(at: now, on: &shard)
        }
    }

    /// Continues the transactions whose ranges have no older write in progress.
    mutating func startReadyTransactions(at now: Now, on shard: inout ShardState) {
        for ready in versionedRanges.takeReady(despiteOlder: false) {
            takeLatches(ready.delete, at: now, on: &shard)
        }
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

    /// Gives back everything that a transaction holds, and its places in queues.
    mutating func release(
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
        for next in versionedRanges.open(write) { shard.runnable.append(.admit(next)) }
        if case .step(let step) = task.command {
            if let id = step.lock { shard.admitAgain(locks.remove(id, claimant: write)) }
        } else {
            versionedRanges.leave(epoch: task.epoch)
        }
        if !versionedRanges.closed.isEmpty { shard.runnable.append(.transactionsMayBegin(slot)) }
    }
}
