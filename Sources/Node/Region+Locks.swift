/// What the locks of two-phase commit mean for other requests, and how abandoned ones end.
///
/// A write waits for a lock before it is admitted, and holds nothing meanwhile. A snapshot read
/// waits for the locks whose transactions may commit at or below its version. Neither resolves a
/// lock: the leader does that for every lock that is overdue, whether a request waits or not.
internal import Base
internal import Regions
internal import Storage
internal import Transactions

extension Region {
    /// Called when this replica begins to serve.
    mutating func loadLocks(at now: Now, on shard: inout ShardState) throws(StorageError) {
        var stored: [PartLock]? = []
        if mayHaveVersions, !settings.mutations.has(.locksAreForgotten) {
            stored = try PartLock.all(of: keys.versioned, in: shard.engine.latest, tier: .cached)
            if stored == nil {
                stored = try PartLock.all(of: keys.versioned, in: shard.engine.latest, tier: .disk)
            }
        }
        locks.timeToLive = settings.lockTimeToLive
        shard.admitAgain(locks.reset(to: stored ?? [], at: now.instant))
        shard.disk?.charge(locks.reservedBytes)
    }

    /// Called when this replica stops serving. The writes that waited are refused.
    mutating func forgetLocks(at now: Now, on shard: inout ShardState) {
        shard.admitAgain(locks.reset(to: [], at: now.instant))
    }

    /// Queues a one-phase transaction if a part of it is locked.
    // Hot path: every write of the versioned space.
    mutating func waitsForLock(
        _ write: WriteTask.Handle, _ footprint: Transaction.Footprint, name: Key?,
        on shard: inout ShardState
    ) -> Bool {
        guard !locks.isEmpty, !settings.mutations.has(.writesPassLocks),
            let holder = locks.holders(of: footprint, name: name).first
        else { return false }
        shard.counters.lockWaits += 1
        locks.enqueue(write, at: holder, shard.writes)
        return true
    }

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
            let version = if case .version(let named) = read.snapshot { named } else { issued }
            return locks.holders(of: read.footprint).filter {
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
    func outcomeOfBlocked(_ command: RawCommand, in engine: any KeyValueEngine) throws(StorageError)
        -> RawOutcome?
    {
        guard settings.mutations.has(.latestReadSkipsIntent), case .transaction(let read) = command
        else { return .stepped(.blocked) }
        return try RawRead.snapshot(read, timestamps.last).run(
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
