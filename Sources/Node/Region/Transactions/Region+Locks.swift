/// What the locks of two-phase commit mean for other requests, and how abandoned ones end.
///
/// A write waits for a lock in the `TransactionGate`. A snapshot read waits for the locks whose
/// transactions may commit at or below its version. Neither resolves a lock: the leader does that
/// for every lock that is overdue, whether a request waits or not.
internal import Base
internal import Commands
internal import Raft
internal import Replication
internal import Storage
internal import Transactions

/// A new leader's read of the stored locks. It steps over the deletions of all earlier locks, so it
/// may need a reader thread.
enum LockLoad: Sendable {
    case idle
    case reading
    case read([PartLock], Term)
}

extension Region {
    /// Called while this replica is about to serve; returns false until the locks are loaded.
    mutating func loadLocks(at now: Now, on shard: inout ShardState) throws(StorageError) -> Bool {
        var stored: [PartLock]? = []
        if case .reading = lockLoad { return false }
        if case .read(let found, replica?.raft.term) = lockLoad {
            stored = found
        } else if mayHaveVersions, !settings.mutations.has(.locksAreForgotten) {
            stored = try PartLock.all(of: keys.versioned, in: shard.engine.latest, tier: .cached)
        }
        guard let stored else {
            lockLoad = .reading
            // Each region has one such read at most, so it needs no room in the queue.
            let read = shard.reads.insert(.locks(slot, replica?.raft.term ?? 0))
            shard.effects.append(
                .read(read.number, .locks(keys.versioned), nil, firstTime(at: now)))
            return false
        }
        lockLoad = .idle
        locks.timeToLive = settings.lockTimeToLive
        shard.admitAgain(locks.reset(to: stored, at: now.instant))
        shard.disk?.charge(locks.reservedBytes)
        return true
    }

    /// A leader that does not serve proposes no step, so the result is valid for its whole term.
    mutating func locksWereRead(
        _ result: Result<Outcome, Refusal>, in term: Term, at now: Now,
        on shard: inout ShardState
    ) {
        guard case .success(.ruled(.locks(let stored))) = result else {
            return shard.effects.append(.damaged(.unreadable("the locks of region \(group)")))
        }
        lockLoad = .read(stored, term)
        guard shard.failure == nil else { return }
        learnTime(at: now, on: &shard)
        noteLeader(at: now, on: &shard)
    }

    /// Called when this replica stops serving. The writes that waited are refused.
    mutating func forgetLocks(at now: Now, on shard: inout ShardState) {
        shard.admitAgain(locks.reset(to: [], at: now.instant))
    }

    /// The locks for which a one-phase transaction waits.
    var locksForWrites: LockTable? {
        locks.isEmpty || settings.mutations.has(.writesPassLocks) ? nil : locks
    }

    /// Queues a write that cannot pass the gate.
    mutating func wait(
        _ write: WriteTask.Handle, for blocker: TransactionGate.Blocker, at now: Now,
        on shard: inout ShardState
    ) {
        guard let task = shard.writes[write], let ticket = task.ticket else { return }
        let end = endOfLockWait(of: task.place.request, at: now, on: shard)
        let woken = gate.wait(ticket, for: blocker, until: end, shard.writes)
        shard.admitAgain(woken)
        guard let lock = blocker.lock else { return }
        shard.counters.lockWaits += 1
        locks.enqueue(write, at: lock, shard.writes)
    }

    // MARK: Timeouts

    /// A request stops waiting for a lock shortly before its timeout. The gateway could name no
    /// lock, and would not even know that nothing was written if it is on another store.
    mutating func endOfLockWait(
        of request: PendingRequest.Handle, at now: Now, on shard: borrowing ShardState
    ) -> Instant {
        guard let deadline = shard.requests[request]?.deadline, deadline < .distantFuture else {
            return .distantFuture
        }
        let left = deadline.nanoseconds - min(deadline.nanoseconds, now.instant.nanoseconds)
        let notice = min(Limits.lockTimeoutNotice.wholeNanoseconds, left / 4)
        let end = Instant(nanoseconds: deadline.nanoseconds - notice)
        lockTimeoutAt = min(lockTimeoutAt, end)
        return end
    }

    var lockTimeoutDeadline: Instant { locks.isEmpty ? .distantFuture : lockTimeoutAt }

    mutating func endOverdueLockWaits(at now: Now, on shard: inout ShardState) {
        guard lockTimeoutDeadline <= now.instant else { return }
        let overdue = gate.overdue(at: now.instant)
        lockTimeoutAt = overdue.next
        for (write, lock) in overdue.writes {
            guard let id = locks.id(of: lock), let command = shard.writes[write]?.command else {
                continue
            }
            answerAtOnce(write, shard.refuse(command, .locked(id)), on: &shard)
        }
        endOverdueVersionReads(at: now, on: &shard)
    }

    // MARK: Reads and decisions

    /// History that this prevents: (1) a put is admitted and waits for a latch, (2) another store
    /// leads and locks the key, (3) this replica leads again, and the put ignores the lock.
    func hasSeenAllLocks(_ task: WriteTask) -> Bool {
        task.hold?.lockGeneration == locks.generation
    }

    /// The locks for which the reads of a request wait. History that this prevents: (1) a transfer
    /// commits at 101 in the part of `a`, (2) a read at 102 finds the new `a` and the old `b`.
    func locksAwaited(by request: RegionRequest, at issued: Timestamp) -> [LockTable.Handle] {
        guard !locks.isEmpty, !settings.mutations.has(.readsSkipLocks) else { return [] }
        return request.commands.flatMap { command -> [LockTable.Handle] in
            guard case .transaction(let read) = command, waitsForLocks(read) else { return [] }
            let version = if case .version(let named) = read.asOf { named } else { issued }
            return locks.holders(of: KeySet(read.footprint)).filter {
                locks.mayCommit($0, upTo: version) && isVisible($0)
            }
        }
    }

    /// Readers see a lock from its `minCommit` on, before it is stored. History: (1) a prewrite
    /// gets 10, (2) a read at 12 ignores it, (3) the other part has 11, and both commit at 11.
    private func isVisible(_ lock: LockTable.Handle) -> Bool {
        !settings.mutations.has(.readsSkipLocksInMemory) || locks.isStored(lock)
    }

    /// Scans wait for locks in both directions.
    private func waitsForLocks(_ read: Transaction) -> Bool {
        guard settings.mutations.has(.reverseScansSkipLocks),
            case .scan(let scan)? = read.then.first
        else { return true }
        return !scan.reverse
    }

    /// A locked transaction commits above its start, and so above the safe point.
    var safePointLimitOfLocks: Timestamp {
        settings.mutations.has(.safePointPassesLocks) ? .newest : locks.oldestStart ?? .newest
    }

    /// A latest read never skips an intent. Its gateway repeats it as a snapshot read.
    func outcomeOfBlocked(_ command: Command, in engine: any KeyValueEngine) throws(StorageError)
        -> Outcome?
    {
        guard settings.mutations.has(.latestReadSkipsIntent), case .transaction(let read) = command
        else { return .commitStep(.blocked) }
        return try EngineRead.atVersion(read, timestamps.last).run(
            on: engine, at: .never, tier: .cached)
    }

    /// A prewrite locks everything that it reads or writes, and the name of its request.
    func claim(of prewrite: Prewrite) -> PartLock {
        var claim = prewrite.claim
        if settings.mutations.has(.readKeysAreNotLocked) {
            claim.footprint.keys = prewrite.work.writtenKeys
        }
        if settings.mutations.has(.rangesAreNotLocked) { claim.footprint.ranges = [] }
        if settings.mutations.has(.nameIsNotLocked) { claim.name = nil }
        return claim
    }

    var locksDeadline: Instant {
        settings.mutations.has(.locksNeverExpire) ? .distantFuture : locks.nextCheck
    }

    /// The primary may be in another region, so the gateway of this core asks for the verdict.
    mutating func resolveOverdueLocks(at now: Now, on shard: inout ShardState) {
        guard locksDeadline <= now.instant else { return }
        let gateway = UnitAddress(core: shard.address.core, unit: .gateway)
        for lock in locks.takeDue(at: now.instant) {
            shard.send(.overdueLock(lock.id, primary: decidingPart(of: lock)), to: gateway)
        }
    }

    /// Only the primary part knows the verdict.
    private func decidingPart(of lock: PartLock) -> LockID {
        settings.mutations.has(.resolverAsksWrongPart) ? lock.id : lock.primary
    }
}

extension ShardState {
    mutating func admitAgain(_ waiting: [WriteTask.Handle]) {
        for write in waiting { runnable.append(.admit(write)) }
    }
}
