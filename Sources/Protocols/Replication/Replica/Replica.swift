/// One replica of a group on this node: the Raft core, the records of its entries, and the order in
/// which they are applied to the data.
///
/// The core (`RaftGroup`) knows only the position and size of an entry. This type stores the record
/// of each entry until it is applied. A batch of writes passes these steps: propose → record →
/// `append` → `persisted` → committed → `apply` → `applied` → `settled`. The outcome of a proposal
/// is known when its position in the log is applied, either with its own entry, or with the entry
/// of a later leader, which shows that the proposal was lost. Until then nothing is reported to the
/// client.
///
/// The shard interprets the batches and knows their clients. The host does all disk and network
/// operations.
package import Base
internal import DequeModule
package import Raft
internal import Storage

package struct Replica: Sendable {
    /// The properties that the shard reads at every turn and every read. They are stored after each
    /// step, because computing them through an optional copied the whole replica.
    package struct CachedStatus: Hashable, Sendable {
        package var isLeader = false
        package var isServing = false
        /// Whether proposals are refused until the leadership is transferred or the transfer fails.
        package var isHandingOver = false
        package var isCurrent = true
        package var isReadable = true
        package var isSettled = true
        package var applied: LogIndex = 0
        package var term: Term = 0
        package var epoch: UInt64 = 0
        /// The number of `appliedMembership`.
        package var membershipNumber: UInt32 = 0
        package var hasFollowers = false
        package var hasLearners = false
        package var byteCountUnderWay = 0
        /// See `Replica.leaseEnd`.
        package var leaseEnd: Instant?
        package var nextDeadline: Instant?

        /// The value without a replica.
        package static let none = CachedStatus()
    }

    package private(set) var status = CachedStatus.none

    package let group: GroupID
    package internal(set) var raft: RaftGroup
    /// The region as of the last entry or snapshot that was passed to the host.
    package internal(set) var region: RegionDescriptor
    /// Splits that the host has not applied yet, oldest first.
    var splitsUnderWay: [(split: RegionSplit, start: SnapshotIdentity)] = []
    /// The data has the epoch of `region` once it has this entry.
    var lastFreezeOrThaw: LogIndex = 0
    /// The position of the split that initialized this replica since the store started.
    var splitStart: LogPosition?
    /// False for a new empty replica until its first write, which creates the log.
    var hasLog = true
    /// Seeds the replicas that `makeEmpty` creates.
    let seed: UInt64

    package var keptLog: KeptLog
    package var isCrowded: Bool {
        get { raft.isCrowded }
        set { raft.isCrowded = newValue }
    }

    struct Item: Sendable {
        var term: Term
        var record: Bytes
        /// The batch of an entry that was proposed here. Splits and other entries are decoded when
        /// they are applied.
        var batch: WriteBatch?
    }

    struct Proposal: Sendable {
        var id: ProposalID
        var position: LogPosition
    }

    /// The entries from `firstItem` on, up to the end of the log, except for the last ones that the
    /// core has created. `firstItem` is not after the next entry to apply.
    var items: Deque<Item>
    var firstItem: LogIndex
    var itemBytes = 0
    /// The last entry that was passed to the host.
    var handedOver: LogIndex
    /// The core has reported the entries up to here, and a follower applies them later.
    var postponed: LogIndex = 0
    /// The last entry that the host has applied.
    package internal(set) var applied: LogIndex
    /// The batches between the two, oldest first, which the host has in memory.
    var underWay: Deque<(through: LogIndex, byteCount: Int)> = []
    package internal(set) var byteCountUnderWay = 0
    /// Proposals of the current term, by position.
    var proposals: Deque<Proposal> = []
    /// Proposals of earlier terms of this leader, whose entries may be overwritten.
    var doubtful: [Proposal] = []
    /// Reads that wait until this index is applied, oldest first.
    var reads: [(id: ReadID, index: LogIndex)] = []
    /// Snapshots that are being installed, oldest first, with the writes that install them. The
    /// host needs each until then, even if it arrives again.
    var snapshotsUnderWay: Deque<(position: LogPosition, token: DurabilityToken?)> = []
    /// Whether the next apply deletes the record that a snapshot was installed.
    var hasStagedFact: Bool
    /// Messages that wait for a log write.
    var held: Deque<(after: DurabilityToken, message: PeerMessage)> = []
    package internal(set) var freshness = Freshness()
    /// The entry that is being proposed to the core.
    var proposed: Item?
    var raftEffects: RaftEffects = []
    package internal(set) var isRetired = false

    /// - Parameters:
    ///   - records: the records of the entries that are not applied yet, in order.
    ///   - hasStagedFact: whether the data contains the record that a snapshot was installed.
    package init(
        group: GroupID, id: ReplicaID, settings: RaftSettings, recovered: RecoveredState,
        records: [Bytes], logBytesKept: LogBytesKept = LogBytesKept(),
        hasStagedFact: Bool = false, region: RegionDescriptor = .whole, generator: SeededGenerator,
        at now: Instant
    ) {
        self.region = region
        seed = generator.peek
        self.group = group
        keptLog = KeptLog(logBytesKept)
        self.hasStagedFact = hasStagedFact
        var settings = settings
        settings.sharesHeartbeats = group != .first
        let raft = RaftGroup(
            id: id, settings: settings, recovered: recovered, generator: generator, at: now)
        let applied = max(recovered.snapshot.position.index, recovered.applied)
        invariant(
            applied + LogIndex(records.count) == raft.trail.lastIndex,
            "every entry that is not applied has its record")
        items = Deque(
            records.enumerated().map { offset, record in
                let term = raft.trail.term(at: applied + 1 + LogIndex(offset)) ?? 0
                return Item(term: term, record: record)
            })
        self.raft = raft
        self.applied = applied
        handedOver = applied
        firstItem = applied + 1
        itemBytes = items.reduce(0) { $0 + $1.record.count }
        keptLog.start(withAppliedBytes: raft.trail.byteCount(after: 0, through: applied))
        cacheStatus()
    }

    package var nextDeadline: Instant? { raft.nextDeadline }

    /// Whether this replica is the leader and its data includes everything that was ever
    /// acknowledged. This is true as soon as an entry of its own term is applied (Raft §8).
    package var isServing: Bool {
        raft.role == .leader && raft.trail.term(at: applied) == raft.term
    }

    /// Whether the group has no other replica.
    package var isAlone: Bool { raft.membership.everyone == [raft.id] }

    /// Until when the data here includes everything that was ever acknowledged, without a message
    /// to another replica.
    package var leaseEnd: Instant? { isServing ? raft.leaseEnd : nil }

    /// Whether everything that is known to be committed is applied.
    package var isCurrent: Bool { applied >= raft.commit }

    /// Whether the data can be read. It cannot while a snapshot is being installed
    /// (docs/dev/bugs-of-other-systems.md row 45).
    package var isReadable: Bool { snapshotsUnderWay.isEmpty }

    /// Whether the host has applied everything that it was told to.
    package var isSettled: Bool { applied == handedOver }

    /// Notes that the data was current at that moment, because a read index from then is applied.
    package mutating func wasCurrent(at moment: Instant) {
        freshness.learn(applied, asOf: moment, applied: applied)
    }

    /// Drops a read whose result is no longer needed.
    package mutating func forget(_ read: ReadID) {
        raft.forget(read)
        cacheStatus()
        guard let place = reads.firstIndex(where: { $0.id == read }) else { return }
        reads.remove(at: place)
    }

    /// - Returns: the new `status`.
    @discardableResult
    package mutating func step(
        _ event: consuming ReplicaEvent, at now: Instant, into effects: inout [ReplicaEffect]
    ) -> CachedStatus {
        if isRetired, !event.concernsRetired { return status }
        if case .turnEnded = event, !isRetired, !raft.awaitsEndOfTurn() { return status }
        let (urgency, concernsLease, commit) = (event.urgency, event.concernsLease, raft.commit)
        if urgency == .before { applyPostponed(into: &effects) }
        switch consume event {
        case .propose(let id, let batch):
            let split = batch.isSplit ? splitRecord : nil
            let (record, byteCount) = EntryRecord.encode(batch, split: split, in: raft.term)
            proposed = Item(term: raft.term, record: record, batch: split == nil ? batch : nil)
            raft.step(.propose(id, byteCount: byteCount), at: now, into: &raftEffects)
        case .persisted(let token):
            raft.step(.persisted(token), at: now, into: &raftEffects)
            release(through: token, into: &effects)
            finishVersionRead(through: token, into: &effects)
        case .applied(let index): settle(through: index, into: &effects)
        case .flushed(let index): compact(through: index, at: now, into: &effects)
        case .received(let message):
            if case .heartbeat = message.message.body, message.message.term >= raft.term {
                keptLog.wantedByLeader = message.firstNeeded
            }
            receive(message, at: now, into: &effects)
        case .read(let id): raft.step(.read(id), at: now, into: &raftEffects)
        case .changeMembership(let id, let changes):
            raft.step(.changeMembership(id, changes), at: now, into: &raftEffects)
        case .transferLeadership(let target):
            raft.step(.transferLeadership(to: target), at: now, into: &raftEffects)
        case .setPriority(let priority):
            raft.step(.setPriority(priority), at: now, into: &raftEffects)
        case .setNoRoom(let hasNoRoom):
            raft.step(.setNoRoom(hasNoRoom), at: now, into: &raftEffects)
        case .unreachable(let id):
            raft.step(.unreachable(id), at: now, into: &raftEffects)
            // It may have been the leader of a group that sleeps.
            raft.step(.wake, at: now, into: &raftEffects)
        case .snapshotEnded(let id, let index):
            if index == nil { keptLog.snapshotFloors[id] = nil }
            raft.step(.snapshotEnded(to: id, at: index), at: now, into: &raftEffects)
        case .adoptSplit(let region, let start): adoptSplit(region, start, at: now)
        case .campaign: raft.step(.campaign, at: now, into: &raftEffects)
        case .announceCommit: raft.step(.announceCommit, at: now, into: &raftEffects)
        case .wake: raft.step(.wake, at: now, into: &raftEffects)
        case .retire:
            isRetired = true
            raft.step(.retire, at: now, into: &raftEffects)
        case .turnEnded: raft.step(.turnEnded, at: now, into: &raftEffects)
        case .deadlineReached: raft.step(.deadlineReached, at: now, into: &raftEffects)
        }
        executeRaftEffects(into: &effects)
        if postponed > handedOver, !mayPostpone() || urgency != .none {
            applyPostponed(into: &effects)
        }
        if isRetired { giveUpProposalsWhenAtRest(into: &effects) }
        // A commit may complete a change of the voters.
        cacheStatus(keepingLease: !concernsLease && raft.commit == commit)
        return status
    }

    mutating func executeRaftEffects(into effects: inout [ReplicaEffect]) {
        guard !raftEffects.isEmpty else { return }
        var made: RaftEffects = []
        swap(&made, &raftEffects)
        made.drain { execute($0, into: &effects) }
        swap(&made, &raftEffects)
    }

    /// The status without any cached value, for the checks of the simulator.
    package mutating func freshStatus() -> CachedStatus {
        let cached = status
        cacheStatus()
        return exchange(&status, with: cached)
    }

    private mutating func cacheStatus(keepingLease: Bool = false) {
        let core = raft.summary(applied: applied)
        if !core.hasAppliedOwnEntry {
            status.leaseEnd = nil
        } else if !keepingLease || !status.isServing {
            status.leaseEnd = raft.leaseEnd
        }
        status.isLeader = raft.role == .leader
        status.isServing = core.hasAppliedOwnEntry
        status.isHandingOver = core.isHandingOver
        status.isCurrent = applied >= raft.commit
        status.isReadable = snapshotsUnderWay.isEmpty ? true : isReadable
        status.isSettled = applied == handedOver
        (status.applied, status.term) = (applied, raft.hardState.term)
        status.epoch = region.route.epoch
        status.membershipNumber = core.membershipNumber == 0 ? 0 : appliedMembership.number
        (status.hasFollowers, status.hasLearners) = (core.hasFollowers, core.hasLearners)
        status.byteCountUnderWay = byteCountUnderWay
        status.nextDeadline = core.nextDeadline
    }

    private mutating func execute(_ effect: RaftEffect, into effects: inout [ReplicaEffect]) {
        switch effect {
        case .accepted(let id, let position): accepted(id, position)
        case .refused(let id, let refusal):
            proposed = nil
            effects.append(.settled(id, .refused(refusal)))
        case .persist(let write): append(write, into: &effects)
        case .send(let message, let token): send(message, after: token, into: &effects)
        case .apply(let index):
            postponed = index
            if !mayPostpone() { applyPostponed(into: &effects) }
        case .roleChanged(let report):
            if report.role != .leader {
                doubtful += proposals
                proposals = []
                if status.isLeader { keptLog.stepDown() }
            } else {
                keptLog.wantedByLeader = nil
            }
            effects.append(.roleChanged(report))
        case .sendSnapshot(let follower, let term, let beat, let index):
            // The host creates the snapshot from the data when it receives this effect.
            keptLog.snapshotFloors[follower] = applied
            effects.append(.sendSnapshot(to: follower, term: term, beat: beat, atLeast: index))
        case .discardSnapshot(let position):
            let isNeeded = snapshotsUnderWay.contains { $0.position == position }
            if !isNeeded || position == splitStart {
                effects.append(.discardSnapshot(position))
            }
        case .readReady(let id, let index):
            if index <= applied {
                effects.append(.readReady(id))
            } else {
                reads.append((id, index))
            }
        case .readRefused(let id, let refusal): effects.append(.readRefused(id, refusal))
        case .viewed(let index, let asOf):
            freshness.learn(index, asOf: asOf, applied: applied)
        case .transferFailed(let target, let refusal):
            effects.append(.transferFailed(to: target, refusal))
        case .outdone(let follower, let index):
            effects.append(.outdone(by: follower, through: index))
        case .lostEntries(let index):
            let lost = "the Raft log of group \(group) ends at entry \(raft.trail.lastIndex), and "
            let known = "the leader knows that entry \(index) was on disk here"
            effects.append(.failed(.truncated(lost + known)))
        case .contradicted(let index):
            let other =
                "entry \(index) of group \(group) was committed here, but the leader has another "
                + "one: either the other stores were restored from an earlier state, or this one "
                + "was separated from them. Data that only this store has stays in its directory"
            effects.append(.failed(.truncated(other)))
        }
    }
}

extension ReplicaEvent {
    /// False for the frequent events that change neither the voters nor their promises.
    fileprivate var concernsLease: Bool {
        switch self {
        case .propose, .persisted, .applied, .turnEnded: false
        default: true
        }
    }
}
