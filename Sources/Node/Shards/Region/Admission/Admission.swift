/// Decides when a write of a region may begin. Every wait for a key or a range happens here.
///
/// A write calls `enter`. If it has to wait, it is woken through `CoreWork.runnable` and calls
/// `enter` again, or `resume` if it was given a latch. Once it may begin, nothing that it reads or
/// writes changes until it calls `leave`, which it does when its entry is applied or refused.
///
///     write of a raw key ─▶ closed ranges ─▶ latch ─▶ closed ranges again ─▶ begins
///     raw range delete   ─▶ closes its range ─▶ older raw writes leave ─▶ `takeReadyRanges`
///     step of a delete across regions ─▶ one at a time ─▶ a prepare goes on like a range delete
///     transaction        ─▶ locks and other transactions ─▶ latches of its keys ─▶ begins
///     bulk commit        ─▶ begins at once, or is returned for two phases
///     prewrite           ─▶ as a transaction ─▶ claims its lock ─▶ running ones leave ─┐
///     other commit step  ─▶ latch of its part ─▶ begins  ◀──────────────────────────────┘
///
/// `Latches` orders the writes of a key, `RangeGate` closes raw ranges, `DeletionQueue` orders the
/// steps of deletes, `TransactionGate` gives versioned writes their turn, and `LockTable` has the
/// locks of two-phase commit. Each explains its rules. The regions of a core share the latches.
///
/// Writes outlive a leadership, so this part does too. Only a leader has stored locks or an intent.
package import Base
package import Commands
internal import Messages
internal import Raw
internal import Replication
package import Transactions

package struct Admission: Sendable {
    var ranges = RangeGate()
    private(set) var deletions = DeletionQueue()
    var gate = TransactionGate()
    package private(set) var locks: LockTable
    var keyLocks: KeyLocks
    var commitWaits = CommitWaits()
    var hasSections = false
    /// The keys of the sections that refuse duplicates.
    var uniqueKeys: [KeyRange] = []
    /// No request stops waiting for a lock before this time.
    private var timeoutAt = Instant.distantFuture

    package init(settings: ShardSettings) {
        locks = LockTable(timeToLive: settings.lockTimeToLive)
        keyLocks = KeyLocks(
            lease: settings.lockTimeToLive, wakesPerTurn: settings.lockWakesPerTurn)
    }

    // MARK: Enter

    /// - Parameter splitBorder: the border of a requested split, which goes before new locks across
    ///   it and before new intents, so that these cannot delay it forever.
    // Hot path: every write.
    package mutating func enter(
        _ write: WriteTask.Handle, _ command: Command, splitBorder: Key?, at now: Instant,
        on work: inout CoreWork
    ) -> Turn {
        // A write may be woken for two reasons, and have passed the gate after the first.
        guard work.writes[write]?.pass.lockGeneration == nil else { return .waits(.turn) }
        switch command {
        case .raw(.deleteRange(let range, _)): return close(range, for: write)
        case .raw: return enter(write, key: command, on: &work)
        case .restore(.load(let range, _, _)): return close(range, for: write)
        case .restore, .index:
            let slot = work.latches.slot(of: RestoreTable.key)
            return take(LatchHold(slot: slot, .update), for: write, on: &work)
        case .rangeDeletion(let step):
            return enter(write, step, yieldsToSplit: splitBorder != nil, on: &work)
        case .transaction(let transaction):
            if let size = work.commits.bulkBytes(of: transaction) {
                return enter(write, bulk: transaction, size: size, on: &work)
            }
            return enter(write, transaction, at: now, on: &work)
        case .commitStep(.prewrite(let prewrite)) where prewrite.revisedAt == nil:
            return enter(write, prewrite, splitBorder: splitBorder, at: now, on: &work)
        case .commitStep(let step): return enter(write, step, at: now, on: &work)
        case .timestamps: return takeLatch(of: nil, for: write, on: &work)
        case .feed, .open: return .begins
        }
    }

    /// Continues a write that was given the latch for which it waited.
    package mutating func resume(
        _ write: WriteTask.Handle, _ command: Command, on work: inout CoreWork
    ) -> Turn {
        guard work.writes[write]?.pass.latches?.acquire(for: write, from: &work.latches) == true
        else { return .waits(.latch) }
        guard let key = command.writtenKey else { return .begins }
        // A range delete may have come while the write waited for its latch.
        if ranges.holdsBack(key, write) {
            if let hold = work.writes[found: write].pass.latches.take() {
                work.release(hold, of: write)
            }
            return .waits(.turn)
        }
        work.writes[found: write].pass.epoch = ranges.enter()
        return .begins
    }

    /// Returns, once each, the range deletes whose older writes have all left.
    package mutating func takeReadyRanges() -> [(write: WriteTask.Handle, range: KeyRange)] {
        ranges.takeReady()
    }

    private mutating func enter(
        _ write: WriteTask.Handle, key command: Command, on work: inout CoreWork
    ) -> Turn {
        guard let key = command.writtenKey else { return .waits(.turn) }
        if ranges.holdsBack(key, write) { return .waits(.turn) }
        let isExclusive = command.needsCurrentValue
        var hold = LatchHold(slot: work.latches.slot(of: key), isExclusive ? .update : .blindWrite)
        let isHeld = hold.acquire(for: write, from: &work.latches)
        work.writes[write]?.pass = Pass(latches: hold, epoch: isHeld ? ranges.enter() : nil)
        return isHeld ? .begins : .waits(.latch)
    }

    private mutating func close(_ range: KeyRange, for write: WriteTask.Handle) -> Turn {
        .waits(ranges.close(range, for: write) ? .olderWrites : .turn)
    }

    private mutating func enter(
        _ write: WriteTask.Handle, _ step: DeletionStep, yieldsToSplit: Bool,
        on work: inout CoreWork
    ) -> Turn {
        // A prepare comes here again after it has waited for a delete within the region.
        endDeletionStep(write, on: &work)
        switch deletions.enter(write, isPrepare: step.action.isPrepare, among: work.writes) {
        case .none: return .refused(.overloaded(resource: .rangeDeletes))
        case .queued: return .waits(.turn)
        case .first:
            guard step.action.isPrepare else { return .begins }
            return yieldsToSplit ? .refused(.rangeChanging) : close(step.keys, for: write)
        }
    }

    private mutating func enter(
        _ write: WriteTask.Handle, _ transaction: Transaction, at now: Instant,
        on work: inout CoreWork
    ) -> Turn {
        guard
            let ticket = work.writes[write]?.pass.ticket
                ?? ticket(for: transaction, write, on: work)
        else {
            return .refused(.overloaded(resource: .largeTransactions))
        }
        work.writes[write]?.pass.ticket = ticket
        if !locks.isEmpty || gate.mayBlock(ticket),
            let blocker = gate.blocker(of: ticket, among: locks)
        {
            return wait(write, ticket, for: blocker, at: now, on: &work)
        }
        gate.start(ticket)
        let isBlind = self.isBlind(transaction) && !(hasSections && transaction.isLargeWrite)
        let hold = gate.latches(of: ticket, isBlind: isBlind, among: work.latches)
        return take(hold, for: write, on: &work)
    }

    /// Returns nil if too many wide transactions wait.
    private mutating func ticket(
        for transaction: Transaction, _ write: WriteTask.Handle, on work: borrowing CoreWork
    ) -> TransactionGate.Ticket? {
        let (keys, names) = access(of: transaction)
        if transaction.hold?.purpose == .take {
            return gate.enter(write, keys, names: [], as: .taker)
        }
        let isWide =
            !keys.all.ranges.isEmpty
            || keys.all.count > Limits.keysDecidedInline && !transaction.isBlind
        if isWide, !gate.hasRoom(forWide: write, among: work.writes) { return nil }
        return gate.enter(write, keys, names: names, as: isWide ? .wide : .narrow)
    }

    private mutating func enter(
        _ write: WriteTask.Handle, _ step: CommitStep, at now: Instant, on work: inout CoreWork
    ) -> Turn {
        switch step {
        case .heartbeat(let id):
            locks.extend(id, at: now)
            work.admitAgain(locks.noteAlive(id))
            return .answered(.commitStep(.undecided))
        case .status(let id) where locks.isAlive(id, at: now):
            return .answered(.commitStep(.undecided))
        case .finish(let id, _, _), .finishLater(let id, _, _): noteEnding(id)
        case .probe(let probe): locks.uniqueClaims.noteProbe(of: probe.start)
        case .status, .check, .prewrite, .listCells: break
        }
        return takeLatch(of: step.lock, for: write, on: &work)
    }

    /// From its claim on the lock protects the keys of a prewrite, which need no latches.
    private mutating func enter(
        _ write: WriteTask.Handle, _ prewrite: Prewrite, splitBorder: Key?, at now: Instant,
        on work: inout CoreWork
    ) -> Turn {
        let ticket = work.writes[write]?.pass.ticket ?? ticket(for: prewrite, write)
        work.writes[write]?.pass.ticket = ticket
        if !gate.hasClaimed(ticket) {
            // A retry would tell the coordinator that the part has no lock.
            guard !locks.contains(prewrite.id) else {
                return .answered(.refused(.outcomeUnknown("the part is locked already")))
            }
            if let blocker = gate.blocker(of: ticket, among: locks) {
                // The client of an async commit may send its next one before the locks are gone.
                guard prewrite.canWait || blocker.lock.map(locks.isEnding) == true else {
                    return .answered(.retry(.afterOtherCommit))
                }
                return wait(write, ticket, for: blocker, at: now, on: &work)
            }
            let claim = prewrite.claim
            if splitBorder.map(claim.spans(border:)) == true {
                return .answered(.refused(.rangeChanging))
            }
            let payer = work.writes[write]?.payer ?? .cluster
            guard locks.claim(claim, of: prewrite, for: write, by: payer.caller) else {
                return .refused(.overloaded(resource: .commitLocks))
            }
            work.admitAgain(gate.claim(ticket))
        }
        if let running = gate.blocker(of: ticket, among: nil) {
            return wait(write, ticket, for: running, at: now, on: &work)
        }
        work.writes[write]?.pass.ticket = nil
        work.admitAgain(gate.leave(ticket))
        // A leader that has loaded the locks anew has dropped the claim.
        guard locks.isClaimed(prewrite.id, by: write) else { return .answered(.refused(.noLeader)) }
        return takeLatch(of: prewrite.id, for: write, on: &work)
    }

    private mutating func ticket(
        for prewrite: Prewrite, _ write: WriteTask.Handle
    ) -> TransactionGate.Ticket {
        let claim = prewrite.claim
        return gate.enter(
            write, KeyAccess(KeySet(claim.footprint), of: prewrite.work),
            names: claim.name.map { [$0] } ?? [],
            as: .prewrite(start: prewrite.id.start))
    }

    /// The steps of one part exclude each other by one latch.
    private func takeLatch(
        of part: LockID?, for write: WriteTask.Handle, on work: inout CoreWork
    ) -> Turn {
        let hold =
            part.map { LatchHold(slot: work.latches.slot(of: $0), .update) }
            ?? LatchHold(versioned: [], .update, among: work.latches)
        return take(hold, for: write, on: &work)
    }

    private func take(
        _ hold: consuming LatchHold, for write: WriteTask.Handle, on work: inout CoreWork
    ) -> Turn {
        let isHeld = hold.acquire(for: write, from: &work.latches)
        work.writes[write]?.pass.latches = hold
        work.writes[write]?.pass.lockGeneration = locks.generation
        return isHeld ? .begins : .waits(.latch)
    }

    // MARK: Wait

    mutating func wait(
        _ write: WriteTask.Handle, _ ticket: TransactionGate.Ticket,
        for blocker: TransactionGate.Blocker, at now: Instant, on work: inout CoreWork
    ) -> Turn {
        let end = endOfLockWait(before: work.writes[write]?.deadline ?? .distantFuture, at: now)
        let woken = gate.wait(ticket, for: blocker, until: end, work.writes)
        work.admitAgain(woken)
        guard let lock = blocker.lock else { return .waits(.turn) }
        locks.enqueue(write, at: lock, work.writes)
        return .waits(.lock)
    }

    /// A request stops waiting for a lock shortly before its timeout. The gateway could name no
    /// lock, and would not even know that nothing was written if it is on another store.
    static func endOfWait(before deadline: Instant, at now: Instant) -> Instant {
        guard deadline < .distantFuture else { return .distantFuture }
        let left = deadline.nanoseconds - min(deadline.nanoseconds, now.nanoseconds)
        let notice = min(Limits.lockTimeoutNotice.wholeNanoseconds, left / 4)
        return Instant(nanoseconds: deadline.nanoseconds - notice)
    }

    mutating func endOfLockWait(before deadline: Instant, at now: Instant) -> Instant {
        let end = Self.endOfWait(before: deadline, at: now)
        expectTimeout(at: end)
        return end
    }

    mutating func enqueue(
        _ write: WriteTask.Handle, at lock: LockTable.Handle, on work: borrowing CoreWork
    ) { locks.enqueue(write, at: lock, work.writes) }

    mutating func expectTimeout(at end: Instant) { timeoutAt = min(timeoutAt, end) }

    package var timeoutDeadline: Instant { locks.isEmpty ? .distantFuture : timeoutAt }

    /// The writes that have waited until their timeout, each with the lock that has held it up.
    package mutating func takeOverdue(at now: Instant) -> [(WriteTask.Handle, LockTable.Handle)] {
        let overdue = gate.overdue(at: now)
        timeoutAt = overdue.next
        return overdue.writes
    }

    // MARK: Leave

    /// Removes a write, and wakes the writes that waited for it.
    package mutating func leave(_ write: WriteTask.Handle, on work: inout CoreWork) {
        guard let task = work.remove(write) else { return }
        if let hold = task.pass.latches { work.release(hold, of: write) }
        if let group = task.pass.group, work.groups.noteLeft(group) {
            work.runnable.append(.group(group, region: task.region))
        }
        if let epoch = task.pass.epoch { return ranges.leave(epoch: epoch) }
        if let ticket = task.pass.ticket { work.admitAgain(gate.leave(ticket)) }
        switch task.command {
        case .raw(.deleteRange), .restore: work.admitAgain(ranges.open(write))
        case .rangeDeletion: endDeletionStep(write, on: &work)
        case .commitStep(let step):
            if let id = step.lock { work.admitAgain(locks.remove(id, claimant: write)) }
        case .transaction:
            work.bulkBytes -= Int(task.pass.bulkBytes)
            keyLocks.leave(write, on: &work)
        case .raw, .feed, .open, .index, .timestamps: break
        }
    }

    /// Gives up the place of a write that has to wait for an open transaction.
    mutating func stepAside(_ write: WriteTask.Handle, on work: inout CoreWork) {
        if let ticket = work.writes[write]?.pass.ticket.take() {
            work.admitAgain(gate.leave(ticket))
        }
    }

    /// Removes a write that has not begun. The queue of a closed range keeps its stale handle.
    package mutating func withdraw(_ write: WriteTask.Handle, on work: inout CoreWork) {
        let wasAtRange = work.writes[write].map { $0.pass.latches == nil && $0.pass.ticket == nil }
        leave(write, on: &work)
        if wasAtRange == true { ranges.noteWithdrawn(work.writes) }
    }

    private mutating func endDeletionStep(_ write: WriteTask.Handle, on work: inout CoreWork) {
        guard let waiting = deletions.leave(write) else { return }
        work.admitAgain(ranges.open(write))
        work.admitAgain(waiting)
    }

    // MARK: What the log has changed

    /// Keeps the keys of a stored `DeletionIntent` closed; nil opens them.
    package mutating func setIntent(_ keys: KeyRange?, on work: inout CoreWork) {
        work.admitAgain(ranges.setIntent(keys))
        work.admitAgain(deletions.setIntent(keys != nil))
    }

    /// Replaces all locks, at the start and at the end of a leadership.
    package mutating func setLocks(_ stored: [PartLock], at now: Instant, on work: inout CoreWork) {
        work.admitAgain(locks.reset(to: stored, at: now))
        keyLocks.keep(inside: nil, on: &work)
    }

    /// Forgets the locks that a split has given away. Their waiters go to the child.
    mutating func keepLocks(inside keys: KeyRange, on work: inout CoreWork) {
        work.admitAgain(locks.removeAll(outside: keys))
        keyLocks.keep(inside: keys, on: &work)
    }

    /// The commit or the rollback of that part is applied.
    package mutating func unlock(_ id: LockID, on work: inout CoreWork) {
        work.admitAgain(locks.remove(id, claimant: nil))
    }

    mutating func noteDecided(_ id: LockID, by decision: StepDecision, intents: KeptIntents?) {
        locks.noteDecided(id, by: decision, intents: intents)
    }

    mutating func admitClaims(of prewrite: Prewrite, _ decision: inout StepDecision) {
        guard !decision.intentEntries.isEmpty, prewrite.revisedAt == nil,
            locks.contains(prewrite.id)
        else { return }
        locks.uniqueClaims.admit(&decision, of: prewrite.id.start)
    }

    mutating func noteEnding(_ id: LockID) { locks.noteEnding(id) }

    mutating func noteFinish(of id: LockID, isLogged: Bool) {
        locks.noteFinish(of: id, isLogged: isLogged)
    }

    package mutating func noteStored(_ id: LockID, at now: Instant) {
        locks.noteStored(id, at: now)
    }

    mutating func takeOverdueLocks(at now: Instant) -> [PartLock] { locks.takeDue(at: now) }
}
