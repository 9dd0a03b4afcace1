/// Keeps the leader of a region where its requests need the least time. Earlier rules override
/// later ones:
///
/// 1. A leader with slow links hands over at once.
/// 2. A leader outside `leader_zone` moves there after its tenure.
/// 3. Load moves leaders among the voters that these rules leave (`Region+Placement`).
/// 4. A leader of versioned keys moves near the leader of region 1, which grants its timestamps.
///
/// The rules only start transfers and set priorities, so none can prevent an election.
internal import Base
internal import Messages
internal import Placement
internal import Raft
internal import Replication

extension Region {
    enum DistanceStep {
        /// Nothing happens until the region takes a step, or the store changes.
        case rests
        /// The passing of time may cause a change.
        case waits
        case moves
    }

    /// - Parameter mayMove: whether the sweep has room for another transfer.
    @discardableResult
    mutating func followDistances(mayMove: Bool, at now: Now, on shard: inout ShardState)
        -> DistanceStep
    {
        measureDistances(at: now, on: &shard)
        let better = betterLeaders(at: now.instant, on: shard)
        guard let (targets, isDue) = better else {
            return placement.distances.isInDoubt ? .waits : .rests
        }
        guard mayMove, isDue, canChange,
            let target = replica?.raft.leastLoaded(of: targets, shard.store.leaderCounts)
        else { return .waits }
        guard transferWhenAwake(to: target, at: now, on: &shard) else { return .moves }
        if preference.hasSlowLinks {
            preference.noteOffer(at: now.instant)
            shard.counters.leadsOffered += 1
        } else {
            shard.counters.leadersBalanced += 1
        }
        // The next regions of this portion decide with this load on the target.
        shard.store.loads.others[target.store, default: StoreLoad()].rate += placement.load.rate
        return .moves
    }

    private mutating func measureDistances(at now: Now, on shard: inout ShardState) {
        guard hasReplica, let id = replica?.raft.id, let voters = replica?.raft.membership.voters
        else { return }
        let demands = shard.store.demands
        let needsGrants = group != .first && !range.keys.versioned.isEmpty
        let (before, nearness) = (
            placement.distances.own.nearness, needsGrants ? demands.nearness : .unknown
        )
        let followers = status.isLeader ? replica?.raft.answeringVoters(at: now.instant) : nil
        var isNews = placement.distances.measure(
            demands.distances.majorityRoundTrip(of: id, among: voters), nearness,
            followers: followers, at: now.instant)
        if nearness != before, demands.distances.hasFarStore || before == .far { isNews = true }
        placement.follow(leaderZone: demands.leaderZone)
        placement.distances.judge(
            isInLeaderZone: demands.isInLeaderZone, at: now.instant, settings: shard.settings)
        if preference.setPlace(
            hasSlowLinks: placement.distances.isSlow, isInLeaderZone: demands.isInLeaderZone)
        {
            stepReplica(.setPriority(preference.priority), at: now, on: &shard)
            isNews = true
        }
        if isNews { stepReplica(.wake, at: now, on: &shard) }
    }

    /// Returns nil if no voter is in a better place than this replica.
    private func betterLeaders(at now: Instant, on shard: borrowing ShardState) -> (
        targets: [Progress], isDue: Bool
    )? {
        let demands = shard.store.demands
        let isFar = placement.distances.own.nearness == .far
        guard isServing, preference.hasSlowLinks || demands.isOutsideLeaderZone || isFar else {
            return nil
        }
        let eligible = eligibleLeaders(at: now, demands)
        guard let first = eligible.first else { return nil }
        let near = eligible.filter { placement.distances[$0.id].nearness == .near }
        if preference.hasSlowLinks {
            return (near.isEmpty ? eligible : near, preference.mayOffer(at: now))
        }
        let isDue = placement.mayMove(at: now, settings: settings)
        if demands.isOutsideLeaderZone, demands.hasInLeaderZone(first.id.store) {
            return (eligible, isDue)
        }
        guard isFar, !near.isEmpty else { return nil }
        let loads = shard.store.loads
        let fitting = near.filter {
            placement.mayGather(on: $0.id.store, loads, at: now, settings: settings)
        }
        return (
            fitting, isDue && placement.distances.isNearnessSettled(at: now, settings: settings)
        )
    }

    /// The healthy voters that the first two rules allow.
    func eligibleLeaders(at now: Instant, _ demands: StoreView.Demands) -> [Progress] {
        // A new leader begins a snapshot anew. Only slow links are worth that: they delay every
        // write, and the snapshot too.
        if !preference.hasSlowLinks, replica?.raft.isSendingSnapshot(at: now) == true { return [] }
        let distances = placement.distances
        let fast = (replica?.raft.healthyVoters(at: now) ?? []).filter {
            // Only the other regions lower their priority on a store that leaves.
            (group != .first || demands.takesLeaders($0.id.store))
                && !distances.isSlow(
                    distances[$0.id], isInLeaderZone: demands.hasInLeaderZone($0.id.store))
        }
        let preferred = fast.filter { demands.hasInLeaderZone($0.id.store) }
        return preferred.isEmpty && preference.priority <= 0 ? fast : preferred
    }

    // MARK: Messages

    @inline(__always)
    mutating func addReach(to message: inout PeerMessage) {
        switch message.message.body {
        case .heartbeat: message.reach.milliseconds = placement.distances.best
        case .heartbeatReply: message.reach = placement.distances.own
        case .timeoutNow:
            message.reach.isForLoad = placement.relievedBy.take() == message.message.to
        default: break
        }
    }

    @inline(__always)
    mutating func hearReach(in message: PeerMessage, at now: Instant) {
        switch message.message.body {
        case .heartbeat: placement.distances.hear(best: message.reach.milliseconds)
        case .heartbeatReply: placement.distances[message.message.from] = message.reach
        case .timeoutNow where message.reach.isForLoad: placement.noteMoveForLoad(at: now)
        default: break
        }
    }
}
