/// Work that concerns all regions of a shard, done in portions so that the loop stays responsive:
/// wake-ups after a broken connection, membership, drains, leader balance, and the expiry time.
///
/// A store leaves in three steps: region 1 records it as leaving, the other regions remove it, and
/// region 1 removes it last. History of the opposite order: (1) region 1 removes one of two stores,
/// whose connections are refused from then on, (2) that store led another region, (3) the remaining
/// store is no majority there, and that region never has a leader again.
internal import Base
internal import DequeModule
internal import Raft
internal import Regions
internal import Storage

struct RegionSweep: Sendable {
    var nextSlot = RegionTable.firstSlot
    var nextAt = Instant.origin
    /// Whether the next sweep follows after a short pause.
    var isBusy = false
    /// The members of region 1; empty until its replica has caught up after the start.
    var members: [ReplicaID] = []

    /// The earliest recorded time of all regions, as of the last complete sweep.
    var expiredEverywhere: WallTime?
    /// The same for the regions visited so far; nil if one of them had no data.
    var expiredSoFar: WallTime?
    /// The number of regions with data when the sweep began. It may miss those that it gains.
    var regionCount = 0
    /// The latest time at which a value of any region is known to have expired.
    var latestExpiry = WallTime(milliseconds: 0)

    /// The load of the regions visited so far that this store leads.
    var loadSoFar: UInt64 = 0

    /// The request that waits for the removal of a store.
    var removal: (id: GroupChangeID, store: StoreID, deadline: Instant)?
    /// How many regions a drain had left to move when it last made progress.
    var drainProgress: (remaining: Int, at: Instant)?

    mutating func hurry(at now: Instant) {
        isBusy = true
        nextAt = min(nextAt, now + Limits.regionPortionPause)
    }
}

extension Shard {
    var sweepDeadline: Instant { state.failure == nil ? sweep.nextAt : .distantFuture }

    mutating func noteUnreachable(_ store: StoreID, at now: Now) {
        withFirst(at: now) { $0.unreachable(store, at: $1, on: &$2) }
        state.lossCount += 1
        state.losses[store] = state.lossCount
        sweep.hurry(at: now.instant)
    }

    /// Derives the state of the whole store from its regions, after each step.
    mutating func noteStoreState(at now: Now) {
        if !state.hasCaughtUp, table.catchingUpCount == 0, !table.hasGap { state.reportCaughtUp() }
        let avoidsLeading = first.preference.isDrained || state.isLeaving
        guard avoidsLeading != state.avoidsLeading else { return }
        state.avoidsLeading = avoidsLeading
        sweep.hurry(at: now.instant)
    }

    mutating func change(
        _ group: GroupID, _ id: GroupChangeID, _ change: GroupChange, keeping stores: StoreTable?,
        at now: Now
    ) {
        guard let slot = table.slot(of: group) else {
            return state.report(id, .impossible("this store has no region \(group)"))
        }
        switch change {
        case .split where table.regions.count >= Limits.regionsPerStore:
            return state.report(id, .impossible("the limit is \(Limits.regionsPerStore) regions"))
        case .split, .transfer: break
        case .add, .remove, .yield:
            invariant(group == .first, "the stores of the cluster are the members of region 1")
            sweep.hurry(at: now.instant)
        }
        if change == .yield, state.isSplit { state.drains.append((id, isFirstDone: false)) }
        if case .remove(let store) = change, first.isSplit, first.isServing,
            first.hasMember(on: store), first.rules.leavesOtherRegionsFirst
        {
            return beginRemoval(of: store, id, at: now)
        }
        withRegion(slot, at: now) { $0.change(id, change, keeping: stores, at: $1, on: &$2) }
    }

    // MARK: The sweep

    mutating func sweepPortion(at now: Now) {
        if sweep.nextSlot == RegionTable.firstSlot { beginSweep() }
        let end = min(sweep.nextSlot + Limits.regionsPerPortion, table.regions.count)
        var movesLeft = Limits.leadersMovedPerPortion
        for slot in sweep.nextSlot..<end { visit(slot, movesLeft: &movesLeft, at: now) }
        guard end == table.regions.count else {
            sweep.nextSlot = end
            sweep.nextAt = now.instant + Limits.regionPortionPause
            return
        }
        if !table.hasGap, sweep.regionCount == table.initializedCount,
            let expired = sweep.expiredSoFar
        {
            sweep.expiredEverywhere = expired
        }
        (state.loads.own, sweep.loadSoFar) = (sweep.loadSoFar, 0)
        continueRemovals(at: now)
        continueDrains(at: now)
        let isBusy = sweep.isBusy || sweep.removal != nil || !state.drains.isEmpty
        sweep.isBusy = false
        sweep.nextSlot = RegionTable.firstSlot
        sweep.nextAt =
            now.instant + (isBusy ? Limits.regionSweepPauseBusy : Limits.regionSweepPause)
    }

    private mutating func beginSweep() {
        sweep.expiredSoFar = WallTime(milliseconds: .max)
        sweep.regionCount = table.initializedCount
        // After a restart the data may be older than a removal that this store has carried out.
        guard first.catchUp == .done, let replica = first.replica, replica.isReadable,
            let registry = state.storedRegistry()
        else { return }
        sweep.members = replica.appliedMembership.everyone
        state.leaving = registry.leaving
        state.isLeaving = registry.leaving.contains(replica.raft.id.store)
    }

    private mutating func visit(_ slot: RegionSlot, movesLeft: inout Int, at now: Now) {
        guard table.regions[slot].descriptor.isInitialized else { return }
        table.regions[slot].replica?.regionCount = sweep.regionCount
        let (members, latestExpiry) = (sweep.members, sweep.latestExpiry)
        let canSplit = table.regions.count < Limits.regionsPerStore
        var record: TimeRecord?
        var isBusy = false
        state.leaderCounts = table.leaderCounts
        withRegion(slot, at: now) { region, now, state in
            record = region.storedTime(on: &state)
            region.recordTime(ifBefore: latestExpiry, at: now)
            region.load.endWindowWhenDue(at: now.instant, busyRate: state.settings.busyStoreLoad)
            region.shedLoad(canSplit: canSplit, at: now, on: &state)
            guard slot != RegionTable.firstSlot else { return }
            region.replica?.hasPlentyOfDisk = state.disk?.hasPlenty ?? true
            region.updatePreference(at: now, on: &state)
            isBusy = region.follow(members, at: now, on: &state)
            if !isBusy, movesLeft > 0, region.balance(at: now, on: &state) { movesLeft -= 1 }
        }
        if isBusy { sweep.isBusy = true }
        if table.regions[slot].isServing { sweep.loadSoFar += table.regions[slot].load.rate }
        guard let record else {
            sweep.expiredSoFar = nil
            return
        }
        sweep.expiredSoFar = sweep.expiredSoFar.map { min($0, record.expired) }
        sweep.latestExpiry = max(latestExpiry, min(record.expired, record.lastExpiry))
    }

    // MARK: Drains

    private mutating func continueDrains(at now: Now) {
        guard state.drains.contains(where: \.isFirstDone) else { return }
        let remaining = table.regions.dropFirst().count(where: \.leadsOtherVoters)
        if remaining < sweep.drainProgress?.remaining ?? .max {
            sweep.drainProgress = (remaining, now.instant)
        }
        let isStalled =
            sweep.drainProgress.map { $0.at + Limits.drainStall <= now.instant } ?? false
        guard remaining == 0 || isStalled else { return }
        sweep.drainProgress = nil
        for drain in state.drains where drain.isFirstDone {
            state.effects.append(.changed(drain.id, remaining == 0 ? .done : .timedOut))
        }
        state.drains.removeAll(where: \.isFirstDone)
    }

    // MARK: Removals

    private mutating func beginRemoval(of store: StoreID, _ id: GroupChangeID, at now: Now) {
        guard sweep.removal == nil, first.canChange else { return state.report(id, .underWay) }
        let leaving = ((first.proposedRegistry ?? state.storedRegistry())?.leaving ?? []) + [store]
        let voters = first.replica?.raft.membership.voters.ids ?? []
        guard voters.contains(where: { !leaving.contains($0.store) }) else {
            return state.report(id, .impossible("no voter would be left"))
        }
        var isProposed = false
        withFirst(at: now) { region, now, state in
            let proposal = region.changeRegistry(at: now, on: &state) {
                if !$0.leaving.contains(store) { $0.leaving.append(store) }
            }
            isProposed = proposal != nil
        }
        guard isProposed else { return state.report(id, .overloaded) }
        sweep.removal = (id, store, now.instant + Limits.removalWait)
    }

    /// Any leader of region 1 finishes the removals that are recorded.
    private mutating func continueRemovals(at now: Now) {
        if let (id, store, deadline) = sweep.removal {
            let isDone = !first.hasMember(on: store)
            if isDone || !first.isServing || deadline <= now.instant {
                sweep.removal = nil
                state.report(id, isDone ? .done : first.isServing ? .timedOut : .unknown)
            }
        }
        guard first.canChange else { return }
        // History with the long pause: (1) a sweep wakes region 1 for a removal, (2) the region
        // sleeps again before the next sweep, (3) the store never leaves.
        if state.leaving.contains(where: { first.hasMember(on: $0) }) { sweep.isBusy = true }
        guard !state.isLeaving else {
            return withFirst(at: now) { _ = $0.moveLeaderAway(at: $1, on: &$2) }
        }
        for store in state.leaving where first.hasMember(on: store) && hasLeftOtherRegions(store) {
            do throws(StorageError) {
                var stores = try state.storedStores()
                stores?[store] = nil
                withFirst(at: now) {
                    $0.remove(ReplicaID(on: store), keeping: stores, at: $1, on: &$2)
                }
            } catch {
                state.effects.append(.damaged(error))
            }
        }
    }

    /// A local replica that is not a member yet has an old membership, which proves nothing.
    private func hasLeftOtherRegions(_ store: StoreID) -> Bool {
        guard !table.hasGap, let own = first.replica?.raft.id else { return false }
        return table.regions.dropFirst().allSatisfy {
            guard $0.descriptor.isInitialized else { return true }
            return $0.leader != nil && $0.replica?.appliedMembership.contains(own) == true
                && !$0.hasMember(on: store)
        }
    }
}
