/// This store's replica of one Raft group, with its leadership, time, proposals and waiting reads.
///
/// A write goes: latch → rule → the next batch → one entry of the group's log (`Replica`) →
/// committed → applied → reply. What arrives in one turn of the loop, or in several while others
/// are in flight, becomes one entry, so that a busy core pays one sync for many writes. A read is
/// answered from memory at once, or by a reader thread, while the group's leader is here.
///
/// A region takes its steps on the state of its shard (`ShardState`), which has what all regions of
/// a core share: `region.step(event, at: now, on: &state)`. On a core without its replica, region 1
/// knows the time and until when it may read, and nothing else.
internal import Base
internal import Commands
internal import DequeModule
internal import Raft
internal import Replication
internal import Storage
internal import Transactions

struct Region {
    let settings: ShardSettings
    /// The region's key range and epoch.
    var descriptor: RegionDescriptor
    var keys: RegionKeys
    var slot = RegionTable.firstSlot

    // MARK: The group

    /// nil on the cores that only read.
    var replica: Replica?
    /// Stored, because a comparison of `replica` with nil copies it.
    let hasReplica: Bool
    var clock: GroupClock
    /// The replica that leads, as this one heard last.
    var leader: ReplicaID?
    /// The leader's place as last reported to the gateways.
    var leaderPlace = LeaderPlace.here
    /// Whether this replica leads and has applied everything that was acknowledged.
    var isServing = false
    /// Until then a read may be answered without asking other replicas.
    var leaseEnd = Instant.origin
    /// Whether this replica leads others, which may have applied entries that it has not.
    var hasFollowers = false
    /// The read permission of the shards on other cores.
    var readers: ReaderShards
    var catchUp = CatchUp.behind
    var changeUnderWay: ChangeUnderWay?
    /// Whether a follower needed a snapshot in this leadership; it may be in flight.
    var sendsSnapshots = false
    var preference = LeadershipPreference()

    // MARK: Splits and placement

    var splitRequest: SplitRequest?
    var load = RegionLoad()
    /// The keys that remain writable while a split is in the log.
    var keysAfterSplit: RegionKeys?
    /// In region 1, the last registry that this leadership has proposed.
    var proposedRegistry: RegionRegistry?
    /// The leader's probe, if it arrived before the split that initializes this replica.
    var earlyAppend: PeerMessage?
    /// The election deadline that waits for its turn (`CampaignQueue`).
    var heldDeadline: Instant?
    /// Until then the region does not sleep early, because a sweep has woken it for a change.
    var awakeUntil = Instant.origin
    /// The epoch in the last `RegionNotice`.
    var noticedEpoch: UInt64?
    /// `ShardState.lossCount` when this region last reacted to broken connections.
    var lossesSeen: UInt64 = 0
    /// When this replica began to lead, or last tried to move the leadership.
    var placedAt = Instant.origin
    /// What the other regions of all cores use, because all regions share the limits.
    var usageOfOthers = WriteUsage()
    /// The stored time record, and the applied index at which it was read.
    var cachedTime: (record: TimeRecord, applied: LogIndex)?

    // MARK: Time and versions

    /// The record of the group's time, while this replica leads and serves (`Region+Time`).
    var time = RecordedTime()
    /// Whether `time` and `timestamps` are those of the present leadership.
    var knowsTime = false
    var timeWrittenAt = Instant.origin
    var timeWaiters: [TimeWaiter] = []
    var timestamps = TimestampOracle(after: WallTime(milliseconds: 0))
    var oracle = OracleClient()
    var garbage = Cleanup()
    var expiries = ExpiryRounds()

    // MARK: Reads that wait

    var indexReads = IndexReads()
    /// Reads that wait until a snapshot has replaced the data.
    var waitingForData: [IndexedRead] = []
    /// Reads that wait until everything before their timestamp is applied.
    var versionReads: [VersionRead] = []
    /// Round-robin position for reads that ask for a follower.
    var lastFollower = 0

    // MARK: Writes

    /// Closed ranges of raw keys.
    var ranges = RangeGate()
    var deletions = RegionDeletions()
    var gate: TransactionGate
    /// No request stops waiting for a lock before this time.
    var lockTimeoutAt = Instant.distantFuture
    var lockLoad = LockLoad.idle
    /// Empty unless this replica leads and serves.
    var locks = LockTable()
    /// The changes for the next entry; `nextWrites` are answered with it.
    var nextBatch = WriteBatch()
    var nextWrites: [WriteTask.Handle] = []
    /// When the first write of the next batch was decided.
    var nextBegan = Instant.origin
    /// Entries that are proposed and not settled.
    var proposals = Slab<EntryProposal>()
    /// The number of writes in `proposals`.
    var writesProposed = 0
    /// The number of bytes in `proposals`.
    var unappliedBytes = 0
    /// How many entries this replica has proposed since it started, whatever became of them.
    var entriesProposed: UInt64 = 0
    /// When the entries were committed that are being applied; kept only while a proposal waits.
    var commits: Deque<(through: LogIndex, at: Instant)> = []

    init(_ replica: Replica?, own core: Int, settings: ShardSettings) {
        descriptor = replica?.region ?? .whole
        keys = RegionKeys(of: descriptor)
        if descriptor.route.region != .first { timestamps = .borrowed }
        hasReplica = replica != nil
        self.replica = replica
        self.settings = settings
        gate = TransactionGate(rules: RegionRules(mutations: settings.mutations))
        clock = GroupClock(ownFor: settings.ownClockFor)
        readers = ReaderShards(cores: settings.cores, own: core)
    }

    var group: GroupID { descriptor.route.region }

    /// Whether other regions have a part of the keys.
    var isSplit: Bool { descriptor.route.epoch != RegionRoute.first.epoch }

    var hasWorkForNextTurn: Bool {
        hasNext && !waitsForMore || !indexReads.turn.isEmpty || oracle.isDue
    }

    /// False for an empty replica, and for region 1 on the cores without its replica.
    var hasData: Bool { descriptor.isInitialized && hasReplica }

    /// The size of the writes that are decided and not applied.
    var decidedBytes: Int { unappliedBytes + nextBatch.byteCount + oracle.decidedBytes }

    var usage: WriteUsage {
        let applying = replica?.byteCountUnderWay ?? 0
        return WriteUsage(
            backlogBytes: max(decidedBytes, applying),
            applyingBytes: applying)
    }

    /// Returns nil without data. If the keys are missing on this store, the directory has a gap.
    func summary(after old: RegionSummary?) -> RegionSummary? {
        guard hasData else { return nil }
        var epoch = descriptor.route.epoch
        if epoch != old?.epoch, replica?.isRangeChanging == true { epoch = old?.epoch ?? 0 }
        var leader = leader
        if case .transfer(let target)? = changeUnderWay?.action { leader = target }
        return RegionSummary(epoch: epoch, leader: leader?.store, isCatchingUp: catchUp != .done)
    }

    func nextDeadline(hasFailed: Bool) -> Instant {
        let raft = hasFailed || isCampaignHeld ? nil : replica?.status.nextDeadline
        return min(waitersDeadline, raft ?? .distantFuture, splitRequest?.askAt ?? .distantFuture)
    }

    /// A hold ends by itself when the replica has another deadline, such as after a heartbeat.
    var isCampaignHeld: Bool { heldDeadline != nil && heldDeadline == replica?.status.nextDeadline }

    /// The earliest deadline apart from that of the replica.
    var waitersDeadline: Instant {
        min(
            readsDeadline, timeDeadline, garbageDeadline, expiryDeadline, locksDeadline,
            lockTimeoutDeadline, deletions.reportAt)
    }

    /// Whether reads and, where the replica is, writes are taken.
    var takesRequests: Bool {
        guard let replica else { return readers.isTold }
        return isServing || !replica.isAlone
    }

    /// Proposes the writes of this turn, and requests a read index for its reads.
    mutating func endTurn(at now: Now, on shard: inout ShardState) {
        askOracle(on: &shard)
        if !waitsForMore { proposeNext(at: now, on: &shard) }
        askWhetherCaughtUp(at: now, on: &shard)
        askForIndex(at: now, on: &shard)
        promoteLearners(at: now, on: &shard)
        stepReplica(.turnEnded, at: now, on: &shard)
        shard.syncPace.look(at: now.instant)
        if shard.slowSince != nil || preference.isSlow {
            updatePreference(at: now, on: &shard)
        }
    }

    mutating func receive(
        _ envelope: Envelope, at now: Now, on shard: inout ShardState
    ) {
        switch envelope.body {
        case .request(let request):
            if envelope.from.store != nil, !admits(request, from: envelope.from, on: &shard) {
                return
            }
            // A region that a client needs does not wait for the elections of idle regions.
            if isCampaignHeld { stepReplica(.deadlineReached, at: now, on: &shard) }
            if isSplit, isServing {
                for command in request.commands { load.record(command) }
            }
            if request.commands[0].isWrite {
                begin(writes: request, from: envelope.from, at: now, on: &shard)
            } else {
                begin(reads: request, from: envelope.from, at: now, on: &shard)
            }
        case .expire(let number):
            expire(number, from: envelope.from, on: &shard)
        case .raft(let message): receive(message, at: now, on: &shard)
        case .serving(let isServing, let number, let time):
            clock.raise(to: time)
            if isServing { leaseEnd = .distantFuture }
            if !isServing, rules.revokesDirectReads { leaseEnd = .origin }
            readers.isTold = true
            shard.send(.servingSeen(number: number), to: envelope.from)
        case .oracle(let call): receive(call, at: now, on: &shard)
        case .region(let notice): adopt(notice.descriptor)
        case .servingSeen(let number):
            readers.saw(number, core: envelope.from.core)
            goOnWithChange(at: now, on: &shard)
        case .reply, .leader, .caughtUp, .drained, .slowDisk, .overdueLock, .overdueIntent, .shard:
            invariant(false, "a region receives no messages for gateways or shards")
        }
    }

    mutating func receive(_ message: PeerMessage, at now: Now, on shard: inout ShardState) {
        guard hasRoom(for: message, on: &shard), !holdsForTime(message, at: now) else { return }
        hearTime(of: message, at: now.instant)
        stepReplica(.received(message), at: groupTime(now), on: &shard)
    }

    mutating func handleDeadline(at now: Now, on shard: inout ShardState) {
        if isCampaignHeld {
            // The gateways then send their requests here, and not to the silent leader.
            noteLeader(at: now, on: &shard)
        } else {
            stepReplica(.deadlineReached, at: now, on: &shard)
        }
        expireReads(at: now, on: &shard)
        recordTimeWhenDue(at: now)
        collectWhenDue(at: now, on: &shard)
        expireWhenDue(at: now, on: &shard)
        resolveOverdueLocks(at: now, on: &shard)
        endOverdueLockWaits(at: now, on: &shard)
        reportOverdueIntent(at: now, on: &shard)
        requestIDWhenDue(at: now, on: &shard)
    }
}

/// An entry of the log that this replica has proposed, with the writes that are answered with it.
struct EntryProposal: Sendable {
    var writes: [WriteTask.Handle]
    var byteCount: Int
    var proposedAt: Instant
    /// The value of `entriesProposed` for this entry.
    var number: UInt64 = 0
    /// The time record in the entry, if it has one.
    var time: TimeRecord?
    /// The region id that is granted when the entry is applied; a nil receiver is this store.
    var grant: (allocation: RegionAllocation, receiver: ReplicaID?)?
}
