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
    /// The one region there is.
    var region: Region

    package init(
        address: UnitAddress, engine: any KeyValueEngine, replica: Replica?,
        region descriptor: RegionDescriptor = .whole, settings: ShardSettings = ShardSettings()
    ) {
        state = ShardState(address: address, engine: engine, settings: settings)
        region = Region(
            descriptor, replica: replica, own: address.core, settings: settings)
    }

    package var counters: ShardCounters { state.counters }

    /// The earliest deadline of a region or a remote request. Gateways expire local requests.
    package var nextDeadline: Instant? {
        let requests = min(state.peerDeadline, region.waitersDeadline)
        let replicas = state.failure == nil ? region.replica?.status.nextDeadline : nil
        guard requests < .distantFuture else { return replicas }
        return replicas.map { min($0, requests) } ?? requests
    }

    /// Whether no request is in progress.
    package var isIdle: Bool {
        state.requests.isEmpty && region.proposals.isEmpty && !region.hasNext
    }

    /// Whether reads and, where the replica is, writes are taken.
    package var takesRequests: Bool { region.takesRequests }

    /// Whether it has requests of other stores that are not answered.
    package var owesPeers: Bool { state.peerRequestCount > 0 }

    /// The group's time for metrics and logs; nil while the replica does not know it.
    package func shownTime(at now: Now) -> WallTime? { region.shownTime(at: now) }

    /// Up to here a compaction may drop values that have expired; nil while that is not known.
    package func timeOfExpiry(at now: Now) -> WallTime? {
        region.timeOfExpiry(at: now, in: state.engine)
    }

    /// Serves a single read from memory under the lease; nil if that is not possible.
    // Hot path: every small GET.
    mutating func readAtOnce(
        _ command: RawCommand, in route: RegionRoute, at now: Now
    ) -> ShardRead? {
        guard route == region.descriptor.route else { return nil }
        return region.readAtOnce(command, at: now, on: &state)
    }

    package mutating func step(
        _ event: consuming Event, at now: Now, into effects: inout Effects
    ) {
        // The step appends to what the host has already.
        swap(&state.effects, &effects)
        defer { swap(&state.effects, &effects) }
        let now = region.groupTime(now)
        switch consume event {
        case .received(let envelope): region.receive(envelope, at: now, on: &state)
        case .turnEnded:
            state.conditionBytes = 0
            state.readBytes = 0
            region.endTurn(at: now, on: &state)
        case .logged(_, let token):
            state.syncPace.ended(token, at: now.instant)
            region.stepReplica(.persisted(token), at: now, on: &state)
        case .applied(_, let index):
            region.stepReplica(.applied(through: index), at: now, on: &state)
        case .flushed(_, let index):
            region.stepReplica(.flushed(through: index), at: now, on: &state)
        case .readFinished(let token, let result):
            region.finishRead(token, result, at: now, on: &state)
        case .diskSpace(let disk):
            region.observe(disk, on: &state)
            region.updatePreference(at: now, on: &state)
        case .deadlineReached:
            expirePeers(at: now.instant)
            region.stepReplica(.deadlineReached, at: now, on: &state)
            region.expireReads(at: now, on: &state)
            region.recordTimeWhenDue(at: now)
            region.collectWhenDue(at: now, on: &state)
            region.expireWhenDue(at: now, on: &state)
            region.resolveOverdueLocks(at: now, on: &state)
        case .peerLost(let store):
            forgetRequests(of: store)
            region.unreachable(store, at: now, on: &state)
        case .peerUnreachable(let store): region.unreachable(store, at: now, on: &state)
        case .levels(let levels): state.levels = levels
        case .change(_, let id, let wanted, let table):
            region.change(id, wanted, keeping: table, at: now, on: &state)
        case .snapshotEnded(_, let id, let index):
            region.stepReplica(.snapshotEnded(to: id, at: index), at: now, on: &state)
        case .storeFailed(let error): region.fail(error, at: now, on: &state)
        case .stopping, .removed, .outside, .request, .refused, .cancelled, .scraped, .failpoints,
            .stores:
            invariant(false, "a shard receives no gateway events")
        }
        while let next = state.runnable.popFirst() {
            region.goOn(with: next, at: now, on: &state)
        }
    }

    /// Expires the requests of a store whose connection broke, because replies would be lost.
    private mutating func forgetRequests(of store: StoreID) {
        for handle in state.requests.handles {
            guard let request = state.requests[handle], request.requester.store == store else {
                continue
            }
            region.expire(request.number, from: request.requester, on: &state)
        }
    }

    /// Expires overdue remote requests, because a partitioned store cannot send `expire`.
    private mutating func expirePeers(at now: Instant) {
        guard state.peerDeadline <= now else { return }
        state.peerDeadline = .distantFuture
        for handle in state.requests.handles {
            guard let request = state.requests[handle], request.requester.store != nil else {
                continue
            }
            if request.deadline <= now {
                region.expire(request.number, from: request.requester, on: &state)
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
    /// The simulator shortens it, so that a run resolves many locks.
    package var lockTimeToLive = Limits.lockTimeToLive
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
