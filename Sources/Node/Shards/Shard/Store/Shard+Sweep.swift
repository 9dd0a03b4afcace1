/// Visits the regions of a shard, in portions so that the loop stays responsive: for wake-ups after
/// a broken connection, membership, drains, leader balance, and the expiry time.
///
/// An idle region is visited again only when it has taken a step or the store has changed.
internal import Base
internal import Messages
internal import Placement
internal import Raft
internal import Replication
internal import Storage

extension Shard {
    /// - Parameter room: the most regions to visit.
    mutating func sweepPortion(_ view: StoreView, room: Int, at now: Now) {
        if !isCoordinator { state.store = view }
        if view.clusterTime.isKnown { state.clusterTime = view.clusterTime }
        forgetOutdatedVisits()
        var (visitedCount, movesLeft) = (0, Limits.leadersMovedPerPortion)
        while sweep.nextSlot < table.regions.count, visitedCount < room {
            let slot = sweep.nextSlot
            sweep.nextSlot += 1
            if let known = table.visits[slot], !(sweep.isBalancing && known.mayBalance) {
                sweep.findings.add(known)
                // The number of portions sets the pace at which leaders move.
                if sweep.isBalancing { visitedCount += 1 }
            } else if table.regions[slot].hasData {
                visit(slot, movesLeft: &movesLeft, at: now)
                visitedCount += 1
            }
        }
        var report = PortionReport(
            core: state.address.core, visitedCount: visitedCount,
            loadSettledAt: state.store.loads.settledAt)
        if sweep.nextSlot == table.regions.count {
            sweep.findings.slowSince = state.syncPace.slowSince
            sweep.findings.isDiskHung = state.syncPace.isHung
            report.findings = sweep.findings
            (sweep.nextSlot, sweep.findings) = (RegionTable.firstSlot, SweepFindings())
        }
        state.tellDirectory(.swept(report))
    }

    private mutating func forgetOutdatedVisits() {
        let (demands, hasNoRoom) = (state.store.demands, state.disk?.isFull == true)
        var mayBalance =
            sweep.nextSlot == RegionTable.firstSlot && state.settings.leaderTenure != nil
            && demands.members.contains {
                state.store.leadsClearlyMore(than: $0.store, as: ownStore)
            }
        // Unequal counts may last for ever then, and idle regions should cost nothing.
        if mayBalance, demands.distances.hasFarStore || !demands.leaderZone.isEmpty {
            mayBalance = sweep.roundsUntilBalance == 0
            sweep.roundsUntilBalance =
                mayBalance ? Limits.sweepsPerGatheredBalance : sweep.roundsUntilBalance - 1
        }
        if sweep.nextSlot == RegionTable.firstSlot { sweep.isBalancing = mayBalance }
        guard
            demands != sweep.demands || state.lossCount != sweep.lossCount
                || hasNoRoom != sweep.hasNoRoom
        else { return }
        (sweep.demands, sweep.lossCount, sweep.hasNoRoom) = (demands, state.lossCount, hasNoRoom)
        table.visits = table.visits.map { _ in nil }
    }

    private mutating func visit(_ slot: RegionSlot, movesLeft: inout Int, at now: Now) {
        let (demands, counts) = (state.store.demands, table.leaderCounts)
        state.counters.regionVisits += 1
        var record: TimeRecord?
        var (isBusy, isBalanced) = (false, false)
        var leads = false
        var step = Region.DistanceStep.rests
        withRegion(slot, at: now) { region, now, state in
            record = region.storedTime(on: &state)
            region.recordTime(ifBefore: demands.latestExpiry, at: now)
            region.shedLoad(at: now, on: &state)
            if demands.isPlaced { isBusy = region.prepareForMoves(at: now, on: &state) }
            if let version = region.takeProofOfNoLocks(on: &state) {
                state.tellDirectory(.unlocked(region.group, below: version))
            }
            guard slot != RegionTable.firstSlot else { return }
            region.updatePreference(at: now, on: &state)
            isBusy = region.follow(demands.members, at: now, on: &state) || isBusy
            step = region.followDistances(mayMove: !isBusy && movesLeft > 0, at: now, on: &state)
            isBusy = isBusy || step == .moves
            isBalanced =
                !isBusy && movesLeft > 0 && region.balance(among: counts, at: now, on: &state)
            leads = region.leadsOtherVoters
        }
        if isBalanced || step == .moves { movesLeft -= 1 }
        if isBalanced { sweep.roundsUntilBalance = 0 }
        if isBusy { sweep.findings.isBusy = true }
        let isOther = slot != RegionTable.firstSlot
        let seen = table.regions[slot].sweepFacts(leads: leads, at: now.instant)
        let visit = RegionVisit(
            expired: record?.expired, term: seen.term, leadsOtherVoters: leads,
            mayBalance: leads && !seen.isSending, links: seen.links)
        sweep.findings.add(visit)
        guard let record else { return }
        let remaining = demands.leaving.filter { store in
            isOther && RegionTable.read(&table.regions[slot]) { $0.mayHaveMember(on: store) }
        }
        sweep.findings.remaining.formUnion(remaining)
        sweep.findings.latestExpiry = max(
            sweep.findings.latestExpiry, min(record.expired, record.lastExpiry))
        if seen.isServing { sweep.findings.load += seen.rate }
        if demands.isPlaced, let heat = RegionTable.read(&table.regions[slot], { $0.heat }) {
            sweep.findings.heat.append(heat)
        }
        // These wait for a time to pass, which is no step of the region.
        let waits =
            !seen.isIdle || step == .waits
            || seen.isServing && record.expired < demands.latestExpiry
            || leads && seen.priority < 0
        if isOther, !isBusy, !waits, remaining.isEmpty { table.visits[slot] = visit }
    }
}

/// What a sweep reads from a region after its step.
private struct SweepFacts {
    var term: Term
    var isSending: Bool
    var links: LinkTally
    var isServing: Bool
    var rate: UInt64
    var isIdle: Bool
    var priority: Int
}

extension Region {
    // Hot path: it is `mutating` only so that the region is read in place.
    @inline(never)
    fileprivate mutating func sweepFacts(leads: Bool, at now: Instant) -> SweepFacts {
        SweepFacts(
            term: status.term,
            isSending: leads ? replica?.raft.isSendingSnapshot(at: now) == true : false,
            links: LinkTally(placement.distances), isServing: isServing, rate: placement.load.rate,
            isIdle: placement.load.isIdle, priority: preference.priority)
    }
}
