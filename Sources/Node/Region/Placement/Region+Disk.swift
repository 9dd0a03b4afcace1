/// Leadership preference: a store with a full or slow disk transfers its leadership to a healthy
/// store. Until it recovers it has a low election priority, which it reports to the leader.
///
/// Priorities arrive one heartbeat late, so a target may be unhealthy too. Transfers are
/// rate-limited, so that a cluster with only unhealthy disks still makes progress.
internal import Base
internal import Raft
internal import Replication
internal import Storage

/// The reasons for which a replica prefers not to lead.
struct LeadershipPreference: Sendable {
    /// Set by a drain, until the store leads again or restarts.
    var isDrained = false
    var hasNoRoom = false
    var isSlow = false
    /// When a transfer was last tried; nil if none was since the disk's state changed.
    var offeredAt: Instant?

    /// The election priority; healthy replicas have 0.
    var priority: Int { isDrained || hasNoRoom || isSlow ? -1 : 0 }
}

extension Region {
    /// Updates the priority from the disk's state, and transfers the leadership if that helps.
    mutating func updatePreference(at now: Now, on shard: inout ShardState) {
        let hasNoRoom = shard.disk?.isFull == true
        let isSlow = shard.slowSince != nil
        if isSlow != preference.isSlow, group == .first, hasReplica {
            shard.tellGateways(.slowDisk(isSlow))
        }
        if hasNoRoom != preference.hasNoRoom || isSlow != preference.isSlow {
            preference.hasNoRoom = hasNoRoom
            preference.isSlow = isSlow
            preference.offeredAt = nil
            stepReplica(.setPriority(preference.priority), at: now, on: &shard)
            stepReplica(.setNoRoom(hasNoRoom), at: now, on: &shard)
            // A sleeping leader would keep the old priority when it balances leaders.
            if group != .first { stepReplica(.wake, at: now, on: &shard) }
        }
        guard hasNoRoom || isSlow, isServing, changeUnderWay == nil, let replica else { return }
        if let last = preference.offeredAt, now.instant < last + Limits.leadOfferPause { return }
        guard
            hasNoRoom
                || isDispensable(in: replica.raft, slowSince: shard.slowSince, at: now),
            let target = transferTarget(of: replica.raft, at: now),
            target.priority > preference.priority,
            // Writes would wait until the target has caught up.
            target.match >= replica.raft.commit
        else { return }
        preference.offeredAt = now.instant
        shard.counters.leadsOffered += 1
        begin(nil, .transfer(target.id), at: now, on: &shard)
    }

    /// Whether the stores with healthy disks are a majority without this one. Disks often become
    /// slow together, so the others first get time to report it. History: (1) of three disks two
    /// stalled, (2) the leader on one of them handed over, (3) the target needed a vote from the
    /// other, and until then no store could serve reads.
    private func isDispensable(
        in raft: borrowing RaftGroup, slowSince since: Instant?, at now: Now
    ) -> Bool {
        guard let since, since + Limits.slowDiskNotice <= now.instant else {
            return false
        }
        let well = raft.followers.filter {
            $0.priority > preference.priority && isHeard($0, in: raft, at: now)
        }
        return raft.membership.tally { voter in well.contains { $0.id == voter } } == .won
    }

    /// Whether a follower has disk space for the entries of a message. It accepts entries as long
    /// as it would accept deletes; otherwise it drops them, and the leader resends them. A new
    /// leader's empty entry is always accepted, so that a full cluster can serve reads. History:
    /// (1) others fill the disk of a follower, (2) it keeps accepting what its leader sends, (3)
    /// its log has to be written out, and the store ends.
    ///
    /// Entries are also dropped while too many wait in memory to be applied. History: (1) the data
    /// of a follower takes its time, (2) its log does not, and acknowledges what comes, (3) the
    /// rest waits in memory until there is none.
    mutating func hasRoom(for message: PeerMessage, on shard: inout ShardState) -> Bool {
        guard case .append(let append) = message.message.body else { return true }
        let byteCount = append.entries.reduce(0) { $0 + $1.byteCount }
        guard byteCount > 0 else { return true }
        // Uncommitted proposals do not count. History: (1) A and B each lead a region whose
        // proposals reach the limit, (2) each drops the other's entries, (3) neither ever commits.
        let backlog = usageOfOthers.applyingBytes + (replica?.byteCountUnderWay ?? 0)
        let isBehind = backlog >= settings.unsyncedBytesLimit
        guard isBehind || shard.disk?.admitReplicated(byteCount) == false else { return true }
        shard.counters.appendsWithoutRoom += 1
        guard !isBehind, !shard.hasReportedShortage else { return false }
        shard.effects.append(.refusedForSpace)
        shard.hasReportedShortage = true
        return false
    }

    /// Set while the stores with free space are not a majority, so that a write would block the
    /// deletes after it. History: (1) two of three disks filled up first, (2) the leader, which had
    /// room, went on taking writes until neither follower took another entry, (3) all of them were
    /// answered with 504, and so were the deletes that would have made room.
    var shortageOfOthers: SpaceShortage? {
        // Hot path: nearly every write returns here.
        guard replica?.raft.hasFullFollower == true, let raft = replica?.raft else { return nil }
        let full = raft.followers.filter(\.hasNoRoom).map(\.id)
        guard raft.membership.tally({ !full.contains($0) }) != .won else { return nil }
        let voters = raft.membership.voters
        return SpaceShortage(
            .stores, free: UInt64(voters.ids.count { !full.contains($0) }),
            needed: UInt64(voters.majority), refusesDeletes: false)
    }

    /// Takes a new disk measurement, and subtracts the writes that are still in flight.
    mutating func observe(_ seen: DiskGuard, on shard: inout ShardState) {
        shard.disk = seen
        replica?.hasPlentyOfDisk = seen.hasPlenty
        shard.hasReportedShortage = false
        // The sum visits every entry, so it is computed only when space is short.
        let unapplied = seen.hasPlenty ? 0 : replica?.unappliedByteCount ?? 0
        shard.disk?.charge(
            usageOfOthers.backlogBytes + max(unapplied, unappliedBytes) + nextBatch.byteCount)
    }
}
