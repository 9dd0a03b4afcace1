/// Passes the locks of open transactions and their queues on to the next leader, through the log.
///
///     seal ─▶ write a `LockHandover` ─▶ transfer, split or merge ─▶ load ─▶ erase it ─▶ unseal
///
/// No lock is granted while the record may be in the data, so it is true whenever a leader finds
/// it. History otherwise: (1) the lease of A ends, and B gets its lock, (2) the leader fails, (3)
/// the next one loads the record, and takes A for a holder without a break.
///
/// A leader whose change fails erases its own record in the same way.
internal import Base
internal import Messages
internal import Raft
internal import Replication
internal import Storage
internal import Transactions

/// The state of a region's own record, as its leader knows it.
enum HandoverState: Hashable, Sendable {
    case absent
    /// The transfer or the freeze that needs the record is in progress.
    case needed
    case obsolete(eraseAt: Instant)
    case erasing(entry: UInt64)
}

extension Region {
    /// Seals the locks that a change gives away, and adds their record to its batch.
    /// - Parameter child: the new region of a split; nil if all locks go to the next leader.
    /// - Returns: the result of the change if the locks are too large.
    mutating func handOverLocks(
        to child: RegionDescriptor? = nil, in batch: inout WriteBatch, at now: Now,
        on shard: inout ShardState
    ) -> GroupChangeResult? {
        guard let state = leadership?.handover else { return nil }
        releaseKeyLocksOfProposedCommits(on: &shard)
        let keys = child?.versionedRange ?? .all
        var omitted = Set<OpenID>()
        if !admission.keyLocks.fitsHandover(of: keys) {
            // A refusal would lose all locks with the process.
            guard child == nil, shard.store.demands.isStopping else {
                return .impossible(
                    "open transactions have locked too many keys of the region; "
                        + "wait for them, or roll some back (martlet txn list)")
            }
            omitted = admission.keyLocks.tooLargeForHandover(of: keys)
        }
        var handover = admission.keyLocks.handover(
            of: keys, without: omitted, at: now.instant, on: shard.work)
        rules.injectBug(in: &handover)
        guard !handover.isEmpty || child == nil && state != .absent else { return nil }
        batch.put(.raw, LockHandover.key(of: child?.route.region ?? group), handover.encoded)
        if child == nil { leadership?.handover = .needed } else { leadership?.keysOfChild = keys }
        updateSeal(at: now, on: &shard)
        return nil
    }

    /// Proposes the record in an entry of its own, because a freeze has to be alone in its entry.
    /// The target of a transfer campaigns only when it has the whole log, and so the record.
    /// - Returns: the result of the change if it cannot go on.
    mutating func handOverAllLocks(at now: Now, on shard: inout ShardState) -> GroupChangeResult? {
        var record = WriteBatch()
        if let obstacle = handOverLocks(in: &record, at: now, on: &shard) { return obstacle }
        if record.isEmpty || proposeAlone(record, at: now, on: &shard) != nil { return nil }
        endHandover(at: now, on: &shard)
        return .overloaded
    }

    /// Called at the end of every change, whatever its result.
    mutating func endHandover(at now: Now, on shard: inout ShardState) {
        if leadership?.handover == .needed {
            leadership?.handover = .obsolete(eraseAt: now.instant)
        }
        leadership?.keysOfChild = nil
        updateSeal(at: now, on: &shard)
    }

    /// Loads the locks that the last leader has left.
    mutating func inheritLocks(at now: Now, on shard: borrowing ShardState) throws(StorageError)
        -> HandoverState
    {
        guard let found = try LockHandover(shard.readRecord(.raw, LockHandover.key(of: group)))
        else { return .absent }
        admission.keyLocks.inherit(found, in: range.keys.versioned, at: now.instant)
        return .obsolete(eraseAt: now.instant)
    }

    fileprivate mutating func updateSeal(at now: Now, on shard: inout ShardState) {
        guard let state = leadership?.handover else { return }
        let keys = state == .absent ? leadership?.keysOfChild : KeyRange.all
        admission.keyLocks.seal(keys, at: now.instant, on: &shard.work)
    }
}

extension HandoverState: RegionPart {
    static func deadline(in region: inout Region) -> Instant? {
        if case .obsolete(let due)? = region.leadership?.handover { due } else { nil }
    }

    static func wake(in region: inout Region, at now: Now, on shard: inout ShardState) {
        guard let due = deadline(in: &region), due <= now.instant else { return }
        let (key, entry) = (LockHandover.key(of: region.group), region.proposals.nextEntry)
        region.leadership?.handover = .erasing(entry: entry)
        region.proposals.add { $0.delete(.raw, key) }
        region.proposeNext(at: now, on: &shard)
    }

    static func settle(
        _ entry: UInt64, isApplied: Bool, in region: inout Region, at now: Now,
        on shard: inout ShardState
    ) {
        guard case .erasing(entry)? = region.leadership?.handover else { return }
        region.leadership?.handover =
            isApplied ? .absent : .obsolete(eraseAt: now.instant + Limits.leaderRetry)
        region.updateSeal(at: now, on: &shard)
    }
}
