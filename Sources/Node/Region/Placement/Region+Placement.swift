/// How a region follows its store and its cluster: its members, and the place of its leader.
///
/// Every store has a replica of every region. The leader of a region adds the members of region 1
/// as learners, and removes the stores that region 1 has recorded as leaving.
internal import Base
internal import DequeModule
internal import Raft
internal import Replication
internal import Storage

extension Region {
    /// Catches up on changes that concern the whole store. This happens at the region's next step
    /// or in the next sweep, so that one broken connection does not wake all regions at once.
    mutating func followStore(at now: Now, on shard: inout ShardState) {
        replica?.hasPlentyOfDisk = shard.disk?.hasPlenty ?? true
        replica?.isCrowded =
            shard.store.regionCount > settings.regionsUncrowded && awakeUntil <= now.instant
        if lossesSeen != shard.lossCount {
            let stores = shard.losses.filter { $0.value > lossesSeen }.keys.sorted()
            lossesSeen = shard.lossCount
            for store in stores { unreachable(store, at: now, on: &shard) }
        }
        guard preference.isDrained != shard.store.demands.avoidsLeading else { return }
        setDrained(shard.store.demands.avoidsLeading, at: now, on: &shard)
        // A sleeping leader would not learn the new priority.
        stepReplica(.wake, at: now, on: &shard)
    }

    /// Whether this replica leads and has no change in progress.
    var canChange: Bool { isServing && changeUnderWay == nil && splitRequest == nil }

    /// Whether this replica leads although another voter exists.
    var leadsOtherVoters: Bool {
        replica?.status.isLeader == true && replica?.raft.membership.voters.ids.count ?? 0 > 1
    }

    /// Whether the store is a member in the applied or in the newest membership.
    func hasMember(on store: StoreID) -> Bool {
        let id = ReplicaID(on: store)
        return replica?.raft.membership.contains(id) == true
            || replica?.appliedMembership.contains(id) == true
    }

    /// A replica without a leader, or one that is not a member yet, has an old membership, which
    /// proves nothing.
    func mayHaveMember(on store: StoreID) -> Bool {
        guard leader != nil, let own = replica?.raft.id else { return true }
        return replica?.appliedMembership.contains(own) != true || hasMember(on: store)
    }

    /// Takes the next step towards these members.
    /// - Returns: whether the region should be visited again soon.
    mutating func follow(_ members: [ReplicaID], at now: Now, on shard: inout ShardState) -> Bool {
        guard canChange, let own = replica?.raft.membership else { return false }
        let missing = members.filter {
            !own.contains($0) && !shard.store.demands.leaving.contains($0.store)
        }
        if !missing.isEmpty {
            begin(nil, .membership(missing.map { .addLearner($0) }), at: now, on: &shard)
        } else if preference.isDrained, leadsOtherVoters, moveLeaderAway(at: now, on: &shard) {
            return true
        }
        let id = replica?.raft.id
        let leaving = shard.store.demands.leaving.map { ReplicaID(on: $0) }.filter {
            own.contains($0) && $0 != id
        }
        for member in leaving { remove(member, at: now, on: &shard) }
        return !missing.isEmpty || !leaving.isEmpty
    }

    /// Removes a member if the remaining voters have a responsive majority; otherwise the change
    /// could neither commit nor be undone.
    mutating func remove(
        _ member: ReplicaID, keeping table: StoreTable? = nil, at now: Now,
        on shard: inout ShardState
    ) {
        guard canChange, !wakeIfAsleep(at: now, on: &shard), let raft = replica?.raft else {
            return
        }
        let remaining = raft.membership.voters.ids.count { $0 != member }
        let responsive = 1 + responsiveVoters(of: raft, at: now).count { $0.id != member }
        guard 2 * responsive > remaining else { return }
        begin(nil, .membership([.remove(member)]), keeping: table, at: now, on: &shard)
    }

    /// Transfers the leadership off a store that is drained or leaves.
    /// - Returns: false if no other store should lead instead.
    mutating func moveLeaderAway(at now: Now, on shard: inout ShardState) -> Bool {
        guard canChange, let raft = replica?.raft else { return false }
        let mustMove = shard.store.demands.leaving.contains(raft.id.store)
        let targets = responsiveVoters(of: raft, at: now).filter {
            !shard.store.demands.leaving.contains($0.id.store) && (mustMove || $0.priority >= 0)
        }
        guard let target = leastLoaded(of: targets, in: raft, shard.store.leaderCounts) else {
            return false
        }
        transferWhenAwake(to: target, at: now, on: &shard)
        return true
    }

    /// Moves the leadership to a store that leads clearly fewer regions, and fewer of this core.
    /// - Parameter counts: how many regions of this core each store leads.
    /// - Returns: whether it has begun to.
    mutating func balance(
        among counts: [StoreID: Int], at now: Now, on shard: inout ShardState
    ) -> Bool {
        guard canChange, hasFollowers, let tenure = settings.leaderTenure,
            placedAt + tenure <= now.instant, let raft = replica?.raft
        else { return false }
        let (own, loads, rate, isBusy) = (raft.id.store, shard.store.loads, load.rate, isBusy)
        let targets = healthyVoters(of: raft, at: now).filter {
            shard.leadsClearlyMore(than: $0.id.store, as: own)
                && counts[$0.id.store] ?? 0 < counts[own] ?? 0
                && (!isBusy || loads.isImproved(byMoving: rate, to: $0.id.store))
        }
        guard let target = leastLoaded(of: targets, in: raft, counts) else { return false }
        if !raft.isAsleep { shard.counters.leadersBalanced += 1 }
        transferWhenAwake(to: target, at: now, on: &shard)
        return true
    }

    /// Whether the load of this region matters for the place of its leader.
    private var isBusy: Bool { load.rate >= settings.busyStoreLoad / Limits.busyRegionShare }

    /// Gives load to a much less busy store, or else to a much less busy core.
    mutating func shedLoad(at now: Now, on shard: inout ShardState) {
        guard isBusy, shard.store.loads.settledAt <= now.instant, canChange,
            let tenure = settings.leaderTenure,
            relieveStore(tenure: tenure, at: now, on: &shard) || relieveCore(at: now, on: &shard)
        else { return }
        shard.store.loads.settledAt = now.instant + max(tenure, Limits.loadWindow * 2)
    }

    /// Moves the leadership, or splits a region that has too much load to be moved as a whole.
    private mutating func relieveStore(
        tenure: Duration, at now: Now, on shard: inout ShardState
    ) -> Bool {
        let loads = shard.store.loads
        guard loads.own >= settings.busyStoreLoad, let raft = replica?.raft else { return false }
        let target = healthyVoters(of: raft, at: now).map(\.id).min {
            loads.others[$0.store, default: 0] < loads.others[$1.store, default: 0]
        }
        guard let target, loads.exceeds(target.store) else { return false }
        guard loads.isImproved(byMoving: load.rate, to: target.store) else {
            return splitByLoad(onto: nil, at: now, on: &shard)
        }
        // The leader of region 1 is the leader of the cluster, which only an operator moves.
        guard group != .first, placedAt + tenure <= now.instant,
            !wakeIfAsleep(at: now, on: &shard)
        else { return false }
        shard.counters.leadersBalanced += 1
        transferWhenAwake(to: target, at: now, on: &shard)
        return true
    }

    /// A replica stays on its core, so half of the load moves by a split.
    private mutating func relieveCore(at now: Now, on shard: inout ShardState) -> Bool {
        let least = settings.busyStoreLoad * Limits.busyCoreFactor
        guard
            let core = shard.store.loads.core(
                toRelieve: shard.address.core, above: least, by: load.rate / 2)
        else { return false }
        let place = RegionAllocation.Place(core: core, of: settings.cores)
        return splitByLoad(onto: place, at: now, on: &shard)
    }

    private mutating func splitByLoad(
        onto place: RegionAllocation.Place?, at now: Now, on shard: inout ShardState
    ) -> Bool {
        guard shard.store.regionCount < Limits.regionsPerStore, let key = load.splitKey else {
            return false
        }
        requestSplit(nil, at: key, place: place, at: now, on: &shard)
        return true
    }

    /// The voters that are willing to lead and nearly up to date.
    private func healthyVoters(of raft: RaftGroup, at now: Now) -> [Progress] {
        responsiveVoters(of: raft, at: now).filter {
            $0.priority >= 0 && $0.match + Limits.entriesLackingOfVoter >= raft.commit
        }
    }

    /// Prefers targets with every committed entry, because writes wait until the target has them.
    private func leastLoaded(
        of targets: [Progress], in raft: borrowing RaftGroup, _ counts: [StoreID: Int]
    ) -> ReplicaID? {
        let commit = raft.commit
        func rank(_ target: Progress) -> (Int, Int) {
            (target.match >= commit ? 0 : 1, counts[target.id.store] ?? 0)
        }
        return targets.min { rank($0) < rank($1) }?.id
    }

    private mutating func transferWhenAwake(
        to target: ReplicaID, at now: Now, on shard: inout ShardState
    ) {
        guard !wakeIfAsleep(at: now, on: &shard) else { return }
        placedAt = now.instant
        // The next regions of this portion decide with this move in their counts.
        shard.store.leaderCounts[target.store, default: 0] += 1
        if let own = replica?.raft.id { shard.store.leaderCounts[own.store, default: 0] -= 1 }
        begin(nil, .transfer(target), at: now, on: &shard)
    }

    /// A sleeping leader does not know which followers are alive. It wakes now, and decides in the
    /// next sweep.
    private mutating func wakeIfAsleep(at now: Now, on shard: inout ShardState) -> Bool {
        guard replica?.raft.isAsleep == true else { return false }
        awakeUntil = now.instant + Limits.awakeForChange
        replica?.isCrowded = false
        stepReplica(.wake, at: now, on: &shard)
        return true
    }

    private func responsiveVoters(of raft: RaftGroup, at now: Now) -> [Progress] {
        raft.followers.filter {
            raft.membership.isVoter($0.id) && $0.state == .replicating
                && (raft.isAsleep || isHeard($0, in: raft, at: now))
        }
    }

    // MARK: Time

    /// The record in the local data; nil while the replica has no readable data.
    mutating func storedTime(on shard: inout ShardState) -> TimeRecord? {
        // During a split the data may be ahead of the child, which the directory does not know yet.
        guard descriptor.isInitialized, let status = replica?.status, status.isReadable,
            replica?.isRangeChanging == false
        else { return nil }
        if let cachedTime, cachedTime.applied == status.applied { return cachedTime.record }
        do throws(StorageError) {
            let record = try TimeRecord(shard.readRecord(.raw, TimeRecord.key(of: group)))
            cachedTime = record.map { ($0, status.applied) }
            return record
        } catch {
            shard.effects.append(.damaged(error))
            return nil
        }
    }

    /// Compactions use the earliest time of all regions, so an idle region records its time now and
    /// then if values of other regions have expired since.
    mutating func recordTime(ifBefore needed: WallTime, at now: Now) {
        let pause = settings.timeRecordedEvery * Limits.idleTimeRecordFactor
        guard isServing, time.record.expired < needed, timeWrittenAt + pause <= now.instant else {
            return
        }
        time.recordExpired()
    }
}

extension ShardState {
    /// A difference of one would only be reversed by a transfer.
    func leadsClearlyMore(than other: StoreID, as own: StoreID?) -> Bool {
        let count = own.flatMap { store.leaderCounts[$0] } ?? 0
        return store.leaderCounts[other] ?? 0 <= count - 2 - count / Limits.leaderImbalanceShare
    }
}
