/// This store's replica of one Raft group. It holds the parts of a region, and passes events
/// between them.
///
///     write ─▶ Admission ─▶ rule ─▶ Proposals ─▶ Replica ─▶ committed, applied ─▶ reply
///     read  ─▶ lease (Standing), or WaitingReads ─▶ memory, or a reader thread ─▶ reply
///
/// Each part owns its state, and does not know the region. The folder of a part also has the
/// extension of `Region` that connects it with the others. A new feature becomes a part: of
/// `Leadership` if only a leader has it, and otherwise of this type. See `RegionPart`.
///
/// A region takes its steps on the state of its shard (`ShardState`), which has what all regions of
/// a core share. On a core without its replica, region 1 knows the time and until when it may read,
/// and nothing else.
internal import Base
internal import Commands
internal import Messages
internal import Raft
internal import Replication

struct Region {
    let settings: ShardSettings
    var slot = RegionTable.firstSlot
    /// nil on the cores that only read, and in a vacant slot.
    var replica: Replica?
    /// Stored, because a comparison of `replica` with nil copies it.
    let hasReplica: Bool
    /// The status of the replica after its last step, stored for the same reason.
    var status: Replica.CachedStatus

    var range: RegionRange
    var standing: Standing
    var time: RegionTime
    var admission: Admission
    var restores = RestoreFence()
    var proposals = Proposals()
    var unapplied = UnappliedCommits()
    var reads = WaitingReads()
    var changes = GroupChanges()
    var preference = LeadershipPreference()
    var placement = LeaderPlacement()
    var use = RegionUse()
    /// nil unless this replica leads, and has applied everything that was acknowledged.
    ///
    /// Code that only a leader runs writes `leader.`, which ends the process if that is wrong. Only
    /// a step of the replica ends a leadership, so such code has checked `hasLeadership` or
    /// `mayDecide`, and has proposed nothing since. `leader?.` says that nil is expected.
    // Hot path: every write. An accessor that unwraps it would copy its 4 KB for many reads.
    // swift-format-ignore: NeverUseImplicitlyUnwrappedOptionals
    var leader: Leadership!
    /// Stored for the same reason as `hasReplica`.
    private(set) var hasLeadership = false
    /// Whether the region has a leadership without a `HandoverDraft`.
    private(set) var isDeciding = false
    var succession = Succession()
    var inheritance: LockInheritance?

    /// What stays in the slot of a destroyed replica.
    init(vacating group: GroupID, core: Int, _ settings: ShardSettings) {
        self.init(nil, own: core, settings: settings)
        range.adopt(.empty(group))
    }

    init(_ replica: Replica?, own core: Int, settings: ShardSettings) {
        self.settings = settings
        hasReplica = replica != nil
        self.replica = replica
        status = replica?.status ?? .none
        range = RegionRange(replica?.region ?? .whole)
        standing = Standing(own: replica?.raft.id, core: core, of: settings.cores)
        time = RegionTime(of: range.descriptor.route.region, settings: settings)
        admission = Admission(settings: settings)
    }

    var descriptor: RegionDescriptor { range.descriptor }
    var group: GroupID { range.descriptor.route.region }
    var isSplit: Bool { range.isSplit }
    var isServing: Bool { standing.isServing }
    var term: Term { status.term }

    /// Begins or ends the leadership, and returns the one before.
    @discardableResult
    mutating func replaceLeadership(by new: consuming Leadership?) -> Leadership? {
        hasLeadership = new != nil
        isDeciding = hasLeadership
        return exchange(&leader, with: new)
    }

    @discardableResult
    mutating func replaceDraft(by new: HandoverDraft?) -> HandoverDraft? {
        isDeciding = new == nil
        return exchange(&leader.draft, with: new)
    }

    // MARK: What the shard asks

    // Hot path: after every step. These are `mutating` only so that they read the region and its
    // leadership in place, and do not copy them.

    mutating func hasWorkForNextTurn() -> Bool {
        if reads.hasUnasked { return true }
        if leader?.oracle.isDue == true { return true }
        return isNextDue() ? !proposals.waitsForMore : false
    }

    /// False for an empty replica, and for region 1 on the cores without its replica.
    var hasData: Bool { descriptor.isInitialized && hasReplica }

    /// The size of the writes that are decided and not applied.
    @inline(__always)
    var decidedBytes: Int {
        mutating get {
            proposals.bytesInFlight + proposals.nextByteCount
                + (leader?.oracle.decidedBytes ?? 0)
        }
    }

    @inline(__always)
    mutating func usage() -> WriteUsage {
        let (applying, stamping) = (status.byteCountUnderWay, leader?.oracle.decidedBytes)
        let decided = proposals.bytesInFlight + proposals.nextByteCount + (stamping ?? 0)
        return WriteUsage(backlogBytes: max(decided, applying), applyingBytes: applying)
    }

    /// Returns nil without data. If the keys are missing on this store, the directory has a gap.
    @inline(__always)
    mutating func summary(after old: RegionSummary?) -> RegionSummary? {
        guard hasData else { return nil }
        var epoch = descriptor.route.epoch
        if epoch != old?.epoch, replica?.isRangeChanging == true { epoch = old?.epoch ?? 0 }
        let leader = changes.transferTarget ?? standing.leader
        var summary = RegionSummary(
            epoch: epoch, leader: leader?.store, isCatchingUp: !standing.hasCaughtUp)
        guard status.membershipNumber > 0 else { return summary }
        summary.membershipNumber = status.membershipNumber
        if isServing || status.isServing && range.isFrozen { summary.termAsLeader = status.term }
        if summary.isCatchingUp, let id = replica?.raft.id {
            summary.isCatchingUp = replica?.raft.membership.isVoter(id) == true
        }
        return summary
    }

    mutating func nextDeadline(hasFailed: Bool) -> Instant {
        var raft = status.nextDeadline
        if hasFailed { raft = nil }
        if standing.isCampaignHeld(at: raft) { raft = nil }
        var next = raft ?? .distantFuture
        forEachPart { if let due = $0.deadline(in: &$1) { next = min(next, due) } }
        return next
    }

    /// Whether this replica leads a region that may have versioned keys.
    @inline(__always)
    mutating func leadsVersions() -> Bool {
        guard let record = leader?.time.record else { return false }
        return range.mayHaveVersions(by: record)
    }

    @inline(__always)
    var isCampaignHeld: Bool { standing.isCampaignHeld(at: status.nextDeadline) }

    /// Whether reads and, where the replica is, writes are taken.
    var takesRequests: Bool {
        hasReplica ? isServing || replica?.isAlone == false : standing.hasHeardOfLease
    }

    // MARK: Events

    /// Proposes the writes of this turn, and requests a read index for its reads.
    mutating func endTurn(at now: Now, on shard: inout ShardState) {
        forEachPart { $0.endTurn(in: &$1, at: now, on: &shard) }
        if isNextDue(), !proposals.waitsForMore { proposeNext(at: now, on: &shard) }
        if leader?.drain.isOn(at: now.instant) == true { goOnWithDrain(at: now, on: &shard) }
        askWhetherCaughtUp(at: now, on: &shard)
        askForIndex(at: now, on: &shard)
        promoteLearners(at: now, on: &shard)
        stepReplica(.turnEnded, at: now, on: &shard)
        shard.syncPace.look(at: now.instant)
        if shard.slowSince != nil || preference.isSlow { updatePreference(at: now, on: &shard) }
    }

    /// Requests from other stores are never forwarded again, so a request makes at most one hop
    /// even if stores disagree about the leader.
    mutating func receive(
        _ request: RegionRequest, from requester: UnitAddress, at now: Now,
        on shard: inout ShardState
    ) {
        // The locks bound the number of notices.
        let requester = request.number == RegionRequest.numberOfNotices ? shard.address : requester
        if requester.store != nil, shard.peerRequestCount >= Limits.requestsFromPeers {
            return refuse(
                request, from: requester, .overloaded(resource: .peerRequests), on: &shard)
        }
        // A region that a client needs does not wait for the elections of idle regions.
        if isCampaignHeld { stepReplica(.deadlineReached, at: now, on: &shard) }
        if isServing {
            let count = request.commands.count
            for command in request.commands { placement.record(command, oneOf: count) }
        }
        if servesItself(request, at: now) {
            for command in request.commands {
                shard.traffic.record(command, in: group, slot: slot, at: now.instant)
            }
        }
        if request.commands[0].isWrite {
            begin(writes: request, from: requester, at: now, on: &shard)
        } else {
            begin(reads: request, from: requester, at: now, on: &shard)
        }
    }

    /// False if the request is passed on to core 0 or refused, so that it is counted elsewhere.
    @inline(__always)
    private func servesItself(_ request: RegionRequest, at now: Now) -> Bool {
        guard !hasReplica else { return isServing || request.rule != nil }
        return request.rule == nil && !request.commands[0].isWrite && !request.needsTimestamp
            && hasLease(at: now.instant)
    }

    mutating func handleDeadline(at now: Now, on shard: inout ShardState) {
        if isCampaignHeld {
            // The gateways then send their requests here, and not to the silent leader.
            noteLeader(at: now, on: &shard)
        } else {
            stepReplica(.deadlineReached, at: now, on: &shard)
        }
        forEachPart { $0.wake(in: &$1, at: now, on: &shard) }
    }
}
