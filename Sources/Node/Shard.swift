/// The owner of a part of the key space on one core: the state that all its regions share
/// (`ShardState`), and the regions, each of which is one Raft group (`Region`).
///
/// A shard hands each event to the region that it is for, and afterwards lets work continue that
/// waited for the step. How a region orders writes and serves reads is in `Region`.
///
/// It leaves out: routing and deadlines (the gateway's), files and threads (the host's).
package import Base
internal import DequeModule
package import Regions
package import Storage

package struct Shard {
    var state: ShardState
    var table = RegionTable()
    var sweep = RegionSweep()

    /// - Parameters:
    ///   - replica: the replica of region 1; nil on the cores that only read.
    ///   - others: the replicas of all other regions.
    package init(
        address: UnitAddress, engine: any KeyValueEngine, replica: Replica?,
        others: [Replica] = [], settings: ShardSettings = ShardSettings()
    ) {
        state = ShardState(address: address, engine: engine, settings: settings)
        table.add(Region(replica, own: address.core, settings: settings))
        // In key order, each insertion moves only the claim of region 1.
        for other in others.sorted(by: { $0.region.range.start < $1.region.range.start }) {
            table.add(Region(other, own: address.core, settings: settings))
        }
        state.isSplit = first.isSplit || !others.isEmpty
    }

    /// Region 1.
    var first: Region { _read { yield table.regions[RegionTable.firstSlot] } }

    package var counters: ShardCounters { state.counters }

    /// The earliest deadline of a region or a remote request. Gateways expire local requests.
    package var nextDeadline: Instant? {
        var next = min(state.peerDeadline, first.nextDeadline(hasFailed: state.failure != nil))
        if state.isSplit { next = min(next, table.deadlines.earliest, sweepDeadline) }
        return next < .distantFuture ? next : nil
    }

    /// Whether no request is in progress.
    package var isIdle: Bool {
        state.requests.isEmpty && table.regions.allSatisfy { $0.proposals.isEmpty && !$0.hasNext }
    }

    /// Whether reads and, where the replica is, writes are taken.
    package var takesRequests: Bool { first.takesRequests }

    /// Whether it has requests of other stores that are not answered.
    package var owesPeers: Bool { state.peerRequestCount > 0 }

    /// The group's time for metrics and logs; nil while the replica does not know it.
    package func shownTime(of group: GroupID = .first, at now: Now) -> WallTime? {
        table.slot(of: group).flatMap { table.regions[$0].shownTime(at: now) }
    }

    /// Up to here a compaction may drop values that have expired; nil while that is not known.
    package func timeOfExpiry(at now: Now) -> WallTime? {
        state.isSplit ? sweep.expiredEverywhere : first.timeOfExpiry(at: now, in: state.engine)
    }

    /// Serves a single read from memory under the lease; nil if that is not possible.
    // Hot path: every small GET.
    mutating func readAtOnce(
        _ command: RawCommand, in route: RegionRoute, at now: Now
    ) -> ShardRead? {
        guard let slot = table.slot(of: route.region),
            table.regions[slot].accepts(command, by: route)
        else { return nil }
        return table.regions[slot].readAtOnce(command, at: now, on: &state)
    }

    package mutating func step(
        _ event: consuming Event, at now: Now, into effects: inout Effects
    ) {
        // The step appends to what the host has already.
        swap(&state.effects, &effects)
        defer { swap(&state.effects, &effects) }
        switch consume event {
        case .received(let envelope): receive(envelope, at: now)
        case .turnEnded: endTurn(at: now)
        case .logged(let group, let token):
            if group == state.timedGroup { state.syncPace.ended(token, at: now.instant) }
            stepReplica(of: group, .persisted(token), at: now)
        case .applied(let group, let index):
            stepReplica(of: group, .applied(through: index), at: now)
        case .flushed(let group, let index): compactLog(of: group, through: index, at: now)
        case .readFinished(let token, let result):
            withRegion(state.region(ofRead: token), at: now) {
                $0.finishRead(token, result, at: $1, on: &$2)
            }
        case .diskSpace(let disk):
            withFirst(at: now) { region, now, state in
                region.observe(disk, on: &state)
                region.updatePreference(at: now, on: &state)
            }
            // The locks of the other regions have reserved space too.
            if !disk.hasPlenty {
                state.disk?.charge(
                    table.regions.dropFirst().reduce(0) { $0 + $1.locks.reservedBytes })
            }
        case .deadlineReached: handleDeadlines(at: now)
        case .peerLost(let store):
            forgetRequests(of: store, at: now)
            noteUnreachable(store, at: now)
        case .peerUnreachable(let store): noteUnreachable(store, at: now)
        case .levels(let levels): state.levels = levels
        case .change(let group, let id, let wanted, let stores):
            change(group, id, wanted, keeping: stores, at: now)
        case .snapshotEnded(let group, let id, let index):
            stepReplica(of: group, .snapshotEnded(to: id, at: index), at: now)
        case .storeFailed(let error): fail(error, at: now)
        case .stopping, .removed, .outside, .request, .refused, .cancelled, .scraped, .failpoints,
            .stores:
            invariant(false, "a shard receives no gateway events")
        }
        while let next = state.runnable.popFirst() { run(next, at: now) }
        if state.isSplit { noteStoreState(at: now) }
    }

    // MARK: Steps of regions

    /// Runs one step of a region, at the time of its group. Every change of a region passes here.
    // Hot path: every event.
    @inline(__always)
    mutating func withRegion(
        _ slot: RegionSlot, at now: Now, _ body: (inout Region, Now, inout ShardState) -> Void
    ) {
        let now = table.regions[slot].groupTime(now)
        state.currentRegion = slot
        if state.isSplit { prepareStep(of: slot, at: now) }
        body(&table.regions[slot], now, &state)
        if state.isSplit { finishStep(of: slot) }
    }

    @inline(__always)
    mutating func withFirst(at now: Now, _ body: (inout Region, Now, inout ShardState) -> Void) {
        withRegion(RegionTable.firstSlot, at: now, body)
    }

    private mutating func prepareStep(of slot: RegionSlot, at now: Now) {
        table.regions[slot].backlogOfOthers = table.backlogBytes(besides: slot)
        table.regions[slot].applyingOfOthers = table.applyingBytes(besides: slot)
        guard slot != RegionTable.firstSlot else { return }
        table.regions[slot].followStore(at: now, on: &state)
    }

    private mutating func finishStep(of slot: RegionSlot) {
        table.touch(slot)
        table.update(slot, hasFailed: state.failure != nil)
    }

    private mutating func stepReplica(of group: GroupID, _ event: ReplicaEvent, at now: Now) {
        guard let slot = table.slot(of: group) else {
            return invariant(false, "the host reports only work that region \(group) requested")
        }
        withRegion(slot, at: now) { $0.stepReplica(event, at: $1, on: &$2) }
    }

    /// Continues work that a step has unblocked.
    private mutating func run(_ next: Runnable, at now: Now) {
        switch next {
        case .latched(let write):
            withRegion(state.region(of: write), at: now) { $0.latched(write, at: $1, on: &$2) }
        case .admit(let write):
            withRegion(state.region(of: write), at: now) { $0.admit(write, at: $1, on: &$2) }
        case .recordTime(let request):
            withRegion(state.region(of: request), at: now) {
                $0.recordTime(for: request, at: $1, on: &$2)
            }
        case .transactionsMayBegin(let slot):
            withRegion(slot, at: now) { $0.startReadyTransactions(at: $1, on: &$2) }
        case .startChild(let child, let start, let parent):
            startChild(child, after: start, of: parent, at: now)
        case .allocation(let allocation): handle(allocation, from: nil, at: now)
        }
    }

    private mutating func endTurn(at now: Now) {
        state.conditionBytes = 0
        state.readBytes = 0
        if state.isSplit {
            for slot in table.touched { withRegion(slot, at: now) { $0.endTurn(at: $1, on: &$2) } }
            table.endTurn()
        }
        withFirst(at: now) { $0.endTurn(at: $1, on: &$2) }
    }

    private mutating func handleDeadlines(at now: Now) {
        expirePeers(at: now)
        withFirst(at: now) { $0.handleDeadline(at: $1, on: &$2) }
        guard state.isSplit else { return }
        for slot in table.deadlines.takeDue(at: now.instant, limit: Limits.regionDeadlinesPerTurn) {
            withRegion(slot, at: now) { $0.handleDeadline(at: $1, on: &$2) }
        }
        if sweepDeadline <= now.instant { sweepPortion(at: now) }
    }

    private mutating func fail(_ error: StorageError, at now: Now) {
        guard state.failure == nil else { return }
        for slot in table.regions.indices {
            withRegion(slot, at: now) { $0.fail(error, at: $1, on: &$2) }
        }
    }

    // MARK: Requests of other stores

    /// Expires the requests of a store whose connection broke, because replies would be lost.
    private mutating func forgetRequests(of store: StoreID, at now: Now) {
        for handle in state.requests.handles {
            guard let request = state.requests[handle], request.requester.store == store else {
                continue
            }
            expire(request.number, from: request.requester, at: now)
        }
    }

    /// Expires overdue remote requests, because a partitioned store cannot send `expire`.
    private mutating func expirePeers(at now: Now) {
        guard state.peerDeadline <= now.instant else { return }
        state.peerDeadline = .distantFuture
        for handle in state.requests.handles {
            guard let request = state.requests[handle], request.requester.store != nil else {
                continue
            }
            if request.deadline <= now.instant {
                expire(request.number, from: request.requester, at: now)
            } else {
                state.peerDeadline = min(state.peerDeadline, request.deadline)
            }
        }
    }
}

/// Sizes that a simulation sets smaller than production does.
package struct ShardSettings: Sendable {
    package var cores: Int
    package var unsyncedBytesLimit: Int
    package var readsWaitingLimit: Int
    package var entriesScannedInline: Int
    package var ownClockFor: Duration
    package var timeRecordedEvery: Duration
    /// How long old versions remain readable, unless the cluster has a setting.
    package var historyKept = Limits.historyKept
    /// How often old versions are collected.
    package var garbageRoundPause = Limits.garbageRoundPause
    /// How long a replica leads before it may be moved for balance; nil disables balancing.
    package var leaderTenure: Duration? = Limits.leaderTenure
    /// The simulator shortens it, so that a run resolves many locks.
    package var lockTimeToLive = Limits.lockTimeToLive
    /// Commands per second from which a store gives load to other stores.
    package var busyStoreLoad = Limits.busyStoreLoad
    package var mutations = Mutations()

    /// - Parameter cores: the node's cores, which share the limit on reads.
    package init(
        cores: Int = 1,
        unsyncedBytesLimit: Int = Limits.unsyncedBytes,
        readsWaitingLimit: Int = Limits.readsWaiting,
        entriesScannedInline: Int = Limits.entriesScannedInline,
        ownClockFor: Duration = Limits.ownClockFor,
        timeRecordedEvery: Duration = Limits.timeRecordedEvery
    ) {
        self.cores = cores
        self.unsyncedBytesLimit = unsyncedBytesLimit
        let least = min(readsWaitingLimit, Limits.readsWaitingPerCoreMin)
        self.readsWaitingLimit = max(least, readsWaitingLimit / cores)
        self.entriesScannedInline = entriesScannedInline
        self.ownClockFor = ownClockFor
        self.timeRecordedEvery = timeRecordedEvery
    }
}
