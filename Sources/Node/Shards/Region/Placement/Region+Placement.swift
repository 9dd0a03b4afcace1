/// Moves the leader of a region when a sweep visits it: off a store that leaves, for equal counts,
/// and as its `LeaderPlacement` decides.
internal import Base
internal import Commands
internal import Messages
internal import Placement
internal import Raft
internal import RegionPlanning
internal import Replication
internal import Storage

extension Region {
    /// Called before the first step of a turn. The store's regions share its caches, its disk and
    /// its heartbeats.
    mutating func takeShareOfStore(at now: Now, on shard: inout ShardState) {
        replica?.keptLog.regionCount = shard.store.regionCount
        guard slot != RegionTable.firstSlot else { return }
        let isCrowded =
            shard.store.regionCount > settings.regionsUncrowded
            && placement.maySleepEarly(at: now.instant)
        replica?.keptLog.hasPlentyOfDisk = shard.disk?.hasPlenty ?? true
        replica?.isCrowded = isCrowded
    }

    /// Catches up on changes that concern the whole store. This happens at the region's next step
    /// or in the next sweep, so that one broken connection does not wake all regions at once.
    mutating func followStore(at now: Now, on shard: inout ShardState) {
        for store in placement.takeLosses(shard.losses, count: shard.lossCount) {
            unreachable(store, at: now, on: &shard)
        }
        guard preference.isDrained != shard.store.demands.avoidsLeading else { return }
        setDrained(shard.store.demands.avoidsLeading, at: now, on: &shard)
        placement.leavesWhenAnswered =
            preference.isDrained && status.isLeader && replica?.raft.isAsleep == true
        // A sleeping leader would not learn the new priority.
        stepReplica(.wake, at: now, on: &shard)
    }

    /// Whether this replica leads although another voter exists.
    var leadsOtherVoters: Bool {
        status.isLeader ? replica?.raft.membership.voters.ids.count ?? 0 > 1 : false
    }

    /// Transfers the leadership off a store that is drained or leaves.
    /// - Returns: false if no other store should lead instead.
    mutating func moveLeaderAway(at now: Now, on shard: inout ShardState) -> Bool {
        guard canChange, let raft = replica?.raft else { return false }
        let leaving = shard.store.demands.leaving
        let mustMove = leaving.contains(raft.id.store)
        let targets = raft.responsiveVoters(at: now.instant).filter {
            !leaving.contains($0.id.store) && (mustMove || placement.distances.canTakeOver($0))
        }
        guard let target = raft.leastLoaded(of: targets, shard.store.leaderCounts) else {
            return false
        }
        transferWhenAwake(to: target, at: now, on: &shard)
        return true
    }

    /// Hands over as soon as the voters have answered. History of waiting for the next sweep: (1) a
    /// drain wakes a thousand leaders, (2) their heartbeats fill the loop, (3) the sweep finds few
    /// answers that are recent enough for a transfer.
    mutating func leaveIfAnswered(at now: Now, on shard: inout ShardState) {
        guard let raft = replica?.raft else { return }
        let awaited = raft.followers.count {
            raft.membership.isVoter($0.id) && $0.state == .replicating
        }
        guard raft.responsiveVoters(at: now.instant).count == awaited else { return }
        placement.leavesWhenAnswered = false
        if preference.isDrained { _ = moveLeaderAway(at: now, on: &shard) }
    }

    /// Moves the leadership to a store that leads clearly fewer regions, and fewer of this core.
    /// - Parameter counts: how many regions of this core each store leads.
    /// - Returns: whether it has begun to.
    mutating func balance(
        among counts: [StoreID: Int], at now: Now, on shard: inout ShardState
    ) -> Bool {
        guard canChange, standing.hasFollowers,
            placement.mayMove(at: now.instant, settings: settings), let raft = replica?.raft
        else { return false }
        let own = raft.id.store
        let isFar = placement.distances.own.nearness == .far
        // Nearness may be about to move this leader.
        if isFar, !placement.distances.isNearnessSettled(at: now.instant, settings: settings) {
            return false
        }
        let targets = eligibleLeaders(at: now.instant, shard.store.demands).filter {
            shard.store.leadsClearlyMore(than: $0.id.store, as: own)
                && (isFar || placement.distances[$0.id].nearness != .far)
                && counts[$0.id.store] ?? 0 < counts[own] ?? 0
                && placement.fits(on: $0.id.store, shard.store.loads, settings: settings)
        }
        guard let target = raft.leastLoaded(of: targets, counts) else { return false }
        if placement.changesWork(shard.store.loads) {
            guard shard.store.loads.settledAt <= now.instant else { return false }
            // The second reply from now has the work after this transfer.
            shard.store.loads.settledAt = now.instant + settings.placement.reportPause * 3
        }
        if transferWhenAwake(to: target, at: now, on: &shard) {
            shard.counters.leadersBalanced += 1
        }
        return true
    }

    /// Carries out the planner's order to give the leadership to a cooler store.
    mutating func handOver(forHeatTo target: ReplicaID, at now: Now, on shard: inout ShardState) {
        guard canChange, placement.mayMove(at: now.instant, settings: settings),
            eligibleLeaders(at: now.instant, shard.store.demands).contains(where: {
                $0.id == target
            }),
            transferWhenAwake(to: target, isForLoad: true, at: now, on: &shard)
        else { return }
        shard.counters.leadersBalanced += 1
    }

    /// Counts the work that a command has caused on the event loop towards the load.
    // Hot path: every command, as far as the first condition.
    @inline(__always)
    mutating func weigh(
        _ command: @autoclosure () -> Command, work: Int, isReplicated: Bool = false
    ) {
        guard work >= RegionLoad.workPerCommand, isServing else { return }
        placement.add(work: work, of: command(), isReplicated: isReplicated)
    }

    /// The load of this region, if this store leads it and it has any.
    var heat: HeatReport.Region? {
        guard isServing, placement.load.rate > 0, let voters = replica?.raft.membership.voters.ids
        else { return nil }
        return HeatReport.Region(group, placement.load.rates, voters: voters)
    }

    /// The split that the load asks for, or why a busy region stays whole.
    func splitForLoad(at now: Instant, on shard: borrowing ShardState) -> Result<
        LeaderPlacement.Split, SplitObstacle
    >? {
        guard isServing else { return nil }
        let voters = eligibleLeaders(at: now, shard.store.demands)
        let wanted = placement.split(
            onCore: shard.address.core, among: voters.map(\.id), shard.store.loads,
            settings: settings)
        guard let wanted else { return nil }
        guard shard.store.regionCount < Limits.regionsPerStore else {
            return .failure(.regionLimit)
        }
        return wanted.flatMap { split in
            splitObstacle(at: split.border, on: shard) == nil ? wanted : .failure(.refused)
        }
    }

    /// Gives the region to a much less busy store, or else half of it to a calm loop.
    mutating func shedLoad(at now: Now, on shard: inout ShardState) {
        let loads = shard.store.loads
        placement.endWindowWhenDue(
            at: now.instant, onCore: shard.address.core, loads, settings: shard.settings)
        use.note(rate: placement.load.rate, onCore: shard.address.core, loads, at: now.instant)
        guard placement.load.rate > 0, loads.settledAt <= now.instant, canChange,
            let tenure = settings.leaderTenure
        else { return }
        let voters = eligibleLeaders(at: now.instant, shard.store.demands).map(\.id)
        // The leader of region 1 is the leader of the cluster, which no load moves.
        if group != .first, loads.ownWork == nil,
            let target = placement.target(among: voters, loads, settings: settings),
            placement.mayMove(at: now.instant, settings: settings),
            transferWhenAwake(to: target, isForLoad: true, at: now, on: &shard)
        {
            shard.counters.leadersBalanced += 1
        } else if preparedBorder == nil,
            case .success(let split)? = splitForLoad(at: now.instant, on: shard)
        {
            requestSplit(nil, at: split.border, place: split.place, at: now, on: &shard)
        } else {
            return
        }
        shard.store.loads.settledAt = now.instant + max(tenure, Limits.loadWindow * 2)
    }

    /// Returns false if the region had to wake first.
    @discardableResult
    mutating func transferWhenAwake(
        to target: ReplicaID, isForLoad: Bool = false, at now: Now, on shard: inout ShardState
    ) -> Bool {
        guard !wakeIfAsleep(at: now, on: &shard) else { return false }
        placement.noteMove(at: now.instant)
        placement.relievedBy = isForLoad ? target : nil
        // The next regions of this portion decide with this move in their counts.
        shard.store.leaderCounts[target.store, default: 0] += 1
        if let own = replica?.raft.id { shard.store.leaderCounts[own.store, default: 0] -= 1 }
        begin(nil, .transfer(target), at: now, on: &shard)
        return true
    }

    /// A sleeping leader does not know which followers are alive. It wakes now, and decides in the
    /// next sweep.
    @discardableResult
    mutating func wakeIfAsleep(at now: Now, on shard: inout ShardState) -> Bool {
        guard replica?.raft.isAsleep == true else { return false }
        placement.stayAwake(from: now.instant)
        replica?.isCrowded = false
        stepReplica(.wake, at: now, on: &shard)
        return true
    }
}
