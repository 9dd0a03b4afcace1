/// What a full or slow disk and a drain mean for a region: its `LeadershipPreference`, and the
/// entries that it accepts.
internal import Base
internal import Messages
internal import Raft
internal import Replication
internal import Storage

extension Region {
    /// Updates the priority from the disk's state, and transfers the leadership if that helps.
    mutating func updatePreference(at now: Now, on shard: inout ShardState) {
        let (isFull, isSlow) = (shard.disk?.isFull == true, shard.slowSince != nil)
        if isSlow != preference.isSlow, group == .first, shard.address.core == 0 {
            shard.tellGateways(.slowDisk(isSlow))
        }
        if preference.setDisk(isFull: isFull, isSlow: isSlow) {
            stepReplica(.setPriority(preference.priority), at: now, on: &shard)
            stepReplica(.setNoRoom(isFull), at: now, on: &shard)
            // A sleeping leader would keep the old priority when it balances leaders.
            if group != .first { stepReplica(.wake, at: now, on: &shard) }
        }
        guard isFull || isSlow, isServing, changes.isIdle, let raft = replica?.raft else { return }
        let distances = placement.distances
        let isWanted = preference.wantsToHandOver(slowSince: shard.slowSince, at: now.instant) {
            raft.hasMajority(at: now.instant, where: distances.canTakeOver)
        }
        // Writes would wait until the target has caught up.
        guard isWanted, let target = raft.successor(at: now.instant), distances.canTakeOver(target),
            target.match >= raft.commit
        else { return }
        preference.noteOffer(at: now.instant)
        shard.counters.leadsOffered += 1
        begin(nil, .transfer(target.id), at: now, on: &shard)
    }

    /// Sets whether this store is drained. A drain ends when the store leads again. History: (1) a
    /// store was drained, (2) it was told to lead, (3) it led, its priority stayed below the
    /// others' and `/readyz` kept clients away from it.
    mutating func setDrained(_ isDrained: Bool, at now: Now, on shard: inout ShardState) {
        guard preference.setDrained(isDrained) else { return }
        if group == .first { shard.tellGateways(.drained(isDrained)) }
        stepReplica(.setPriority(preference.priority), at: now, on: &shard)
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
        let backlog = shard.usageOfOthers.applyingBytes + status.byteCountUnderWay
        let isBehind = backlog >= settings.unsyncedBytesLimit
        guard isBehind || shard.disk?.admitReplicated(byteCount) == false else { return true }
        shard.counters.appendsWithoutRoom += 1
        if !isBehind { shard.reportShortage(awaitedBytes: byteCount) }
        return false
    }

    // Hot path: nearly every write ends at the first condition.
    var shortageOfOthers: SpaceShortage? {
        replica?.raft.hasFullFollower == true ? replica?.raft.shortageOfFollowers : nil
    }

    /// Takes a new disk measurement, and subtracts the writes that are still in flight.
    mutating func observe(_ seen: DiskGuard, on shard: inout ShardState) {
        shard.disk = seen
        replica?.keptLog.hasPlentyOfDisk = seen.hasPlenty
        shard.hasReportedShortage = false
        // The sum visits every entry, so it is computed only when space is short.
        let unapplied = seen.hasPlenty ? 0 : replica?.unappliedByteCount ?? 0
        let own = max(unapplied, proposals.bytesInFlight) + proposals.nextByteCount
        shard.disk?.charge(shard.usageOfOthers.backlogBytes + own)
    }
}
