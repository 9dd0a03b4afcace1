/// Steps the `Replica` of a region, and passes each of its effects to the host or to a part.
internal import Base
internal import Commands
internal import Messages
internal import Raft
internal import Replication

extension Region {
    mutating func receive(_ message: PeerMessage, at now: Now, on shard: inout ShardState) {
        guard hasRoom(for: message, on: &shard), !holdsForTime(message, at: now) else { return }
        if !message.isWallClock {
            time.hear(message, in: hasReplica ? status.term : .max, at: now.instant)
        } else if let members = replica?.raft.membership {
            guard time.hearWallClock(in: message, among: members, at: now) else { return }
        }
        hearReach(in: message, at: now.instant)
        let heard = groupTime(Now(instant: now.instant, wall: shard.wallClock))
        stepReplica(.received(message), at: heard, on: &shard)
        // Requests wait until the slower followers have applied a freeze too.
        if range.isFrozen, case .appendReply = message.message.body {
            stepReplica(.announceCommit, at: heard, on: &shard)
        }
        if placement.leavesWhenAnswered { leaveIfAnswered(at: heard, on: &shard) }
    }

    mutating func send(_ message: PeerMessage, at now: Now, on shard: inout ShardState) {
        var message = message
        if message.message.body.tellsTime, time.clock.isKnown {
            message.time = now.wall
        } else if message.message.body.tellsWallClock {
            (message.time, message.isWallClock) = (shard.wallClock, true)
        }
        if case .readIndex = message.message.body, reads.needsTime { message.time = now.wall }
        if case .heartbeatReply = message.message.body { message.load = shard.store.loads.told }
        if case .heartbeat = message.message.body { message.firstNeeded = replica?.firstNeeded() }
        if case .append = message.message.body, isProbed(message.message.to) {
            message.probed = descriptor
        }
        addReach(to: &message)
        let peer = UnitAddress(core: 0, unit: .shard, store: message.message.to.store)
        shard.send(.raft(message), to: peer)
    }

    private mutating func isProbed(_ id: ReplicaID) -> Bool {
        guard isNumbered, let followers = replica?.raft.followers else { return false }
        return followers.contains { $0.id == id && $0.match == 0 }
    }

    /// Tells Raft that messages to that store may have been lost.
    mutating func unreachable(_ store: StoreID, at now: Now, on shard: inout ShardState) {
        let members = replica?.raft.membership.everyone ?? []
        for member in members where member.store == store && member != replica?.raft.id {
            stepReplica(.unreachable(member), at: now, on: &shard)
        }
    }

    mutating func stepReplica(
        _ event: consuming ReplicaEvent, at now: Now, on shard: inout ShardState
    ) {
        guard shard.failure == nil, hasReplica else { return }
        status = replica!.step(event, at: now.instant, into: &shard.replicaEffects)
        if status.epoch != range.descriptor.route.epoch, let new = replica?.region {
            // Before the effects, which may continue reads of keys that the region has lost.
            adopt(new)
            admission.keepLocks(inside: range.keys.versioned, on: &shard.work)
            goOnWithVersionReads(at: now, on: &shard)
            shard.isSplit = true
        }
        if !shard.replicaEffects.isEmpty {
            var made: [ReplicaEffect] = []
            swap(&made, &shard.replicaEffects)
            made.drain { execute($0, at: now, on: &shard) }
            swap(&made, &shard.replicaEffects)
        }
        updateLeadership(at: now, on: &shard)
        if reads.awaitsData { goOnWithData(at: now, on: &shard) }
    }

    private mutating func execute(
        _ effect: ReplicaEffect, at now: Now, on shard: inout ShardState
    ) {
        switch effect {
        case .append(let append):
            // The writes of a replica that installs a snapshot wait for that, not for the disk.
            if shard.syncPace.isIdle, status.isReadable {
                shard.timedGroup = group
            }
            if shard.timedGroup == group { shard.syncPace.began(append.write, at: now.instant) }
            if proposals.countInFlight > 0 {
                proposals.times.noteAppended(append.write, at: now.instant)
            }
            shard.effects.append(.append(append))
        case .apply(let apply):
            proposals.noteCommitted(through: apply.through, at: now.instant)
            shard.effects.append(.apply(apply))
            // The child of a split, and a merge, wait until the other stores have applied it too.
            if apply.split != nil || range.descriptor.isFrozen {
                stepReplica(.announceCommit, at: now, on: &shard)
            }
        case .split(let child, let start):
            let new = NewRegion(
                descriptor: child, start: start, parent: group, clock: time.clock,
                campaigns: status.isLeader)
            shard.tellDirectory(.split(new))
        case .compact(let base): shard.effects.append(.compact(group, base))
        case .settled(GroupChanges.proposal, let fate):
            finishChange(GroupChangeResult(fate), at: now, on: &shard)
        case .settled(let id, let fate): settle(id, fate, at: now, on: &shard)
        case .failed(let error): shard.effects.append(.damaged(error))
        case .roleChanged(let report):
            if standing.hear(leader: report.leader) { shard.counters.leaderChanges += 1 }
            guard report.role == .leader else { return stepDown(at: now, on: &shard) }
            if replica?.isAlone == false {
                shard.counters.electionsWon = (shard.counters.electionsWon.count + 1, group)
            }
            placement.noteMove(at: now.instant)
            use = RegionUse(since: now.instant)
            if group == .first { setDrained(false, at: now, on: &shard) }
        case .send(let message): send(message, at: now, on: &shard)
        case .sendFromLog(let message): shard.effects.append(.sendFromLog(group, message))
        case .sendSnapshot(let id, let term, let beat, let index):
            changes.noteSnapshot()
            shard.effects.append(
                .sendSnapshot(group, to: id, term: term, beat: beat, atLeast: index))
        case .discardSnapshot(let position):
            shard.effects.append(.discardSnapshot(group, position))
        case .readReady(let id): readIndexed(id, at: now, on: &shard)
        case .readRefused(let id, let refusal):
            refuseIndexed(id, Refusal(refusal), at: now, on: &shard)
        case .transferFailed(_, let refusal):
            finishChange(GroupChangeResult(failedTransfer: refusal), at: now, on: &shard)
        case .outdone(let follower, let index):
            shard.effects.append(.outdone(by: follower.store, through: index))
        }
    }
}
