/// Splits, as the parent's leader runs them, and the checks that keep a region within its keys.
///
/// A split goes: request → id from region 1 → one log entry → applied → the child campaigns. Writes
/// that were decided earlier precede the entry in the log. Later writes of the child's keys are
/// refused without effect, and the gateway sends them to the child. Other keys are not affected.
internal import Base
internal import Commands
internal import DequeModule
internal import Raft
internal import Replication
internal import Storage

/// A split that waits for the id of its child.
struct SplitRequest: Sendable {
    var id: GroupChangeID?
    /// The border, a stored key.
    var key: Key
    /// When the id is requested next.
    var askAt: Instant
    var deadline: Instant
    /// The core for the child; nil for any.
    var place: RegionAllocation.Place?
}

extension Region {
    // MARK: The region's keys

    /// Whether this region serves a command that names this route. An older epoch is accepted for
    /// keys that the region still has, because ranges only shrink.
    // Hot path: every command.
    func accepts(_ command: Command, by route: RegionRoute) -> Bool {
        guard route.epoch <= descriptor.route.epoch, descriptor.isInitialized else { return false }
        return owns(command)
    }

    private func owns(_ command: Command) -> Bool {
        !isSplit || keys.contain(command) || !rules.checksKeysOfRequests
    }

    /// Refuses the reads of a request if a split has taken one of their keys. This is checked
    /// after the data was read, so it covers every wait: for a read index, a snapshot, the record
    /// of the time, or a reader thread. History: (1) a read of `a` waits at the parent's leader,
    /// which is slow to apply a split, (2) the child has a leader elsewhere and has acknowledged a
    /// write of `a`, (3) the parent returns the old value.
    func outcomesAfterSplit(of request: PendingRequest) -> [Outcome]? {
        guard isSplit, rules.rechecksKeysAfterReading, let commands = request.reads?.commands,
            !commands.allSatisfy({ owns($0) })
        else { return nil }
        return commands.map { _ in .refused(.staleRoute([descriptor])) }
    }

    /// Refuses a write whose entry would follow the split that takes its keys. Checked when the
    /// write is decided, after all its waits.
    func refusalAfterSplit(of command: Command) -> Refusal? {
        guard rules.rechecksKeysBeforeWriting else { return nil }
        guard owns(command) else { return .staleRoute([descriptor]) }
        guard let kept = keysAfterSplit, !kept.contain(command) else { return nil }
        return .noLeader
    }

    mutating func adopt(_ new: RegionDescriptor) {
        descriptor = new
        keys = RegionKeys(of: new)
        load = RegionLoad()
    }

    // MARK: The leader

    mutating func requestSplit(
        _ id: GroupChangeID?, at key: Key, place: RegionAllocation.Place? = nil, at now: Now,
        on shard: inout ShardState
    ) {
        // The split has happened, for example by an earlier attempt of the same request.
        if key == descriptor.range.start { return shard.report(id, .done) }
        guard splitRequest == nil else { return shard.report(id, .underWay) }
        if let obstacle = splitObstacle(at: key, on: shard) { return shard.report(id, obstacle) }
        splitRequest = SplitRequest(
            id: id, key: key, askAt: now.instant, deadline: now.instant + Limits.leaderWait,
            place: place)
        requestIDWhenDue(at: now, on: &shard)
    }

    mutating func requestIDWhenDue(at now: Now, on shard: inout ShardState) {
        guard let request = splitRequest, request.askAt <= now.instant else { return }
        guard now.instant < request.deadline else {
            splitRequest = nil
            return shard.report(request.id, .timedOut)
        }
        guard !waitsForDeletion, !isLocked(across: request.key) else {
            splitRequest?.askAt = now.instant + Limits.closedRangeRetry
            return
        }
        splitRequest?.askAt = now.instant + Limits.regionIDRetry
        let allocation = RegionAllocation(parent: descriptor.route, place: request.place)
        shard.tellDirectory(.allocation(allocation))
    }

    /// Continues a requested split with the id that region 1 has granted for that route.
    mutating func split(
        _ route: RegionRoute, into child: GroupID, at now: Now, on shard: inout ShardState
    ) {
        guard route == descriptor.route, let request = splitRequest.take() else { return }
        guard changeUnderWay == nil else { return shard.report(request.id, .underWay) }
        begin(request.id, .split(at: request.key, child: child), at: now, on: &shard)
    }

    /// The child would not inherit the intent of a range delete, and would serve its keys.
    private var waitsForDeletion: Bool { !deletions.isIdle && rules.splitsWaitForIntent }

    /// Why the region cannot split there now; nil if it can.
    func splitObstacle(at key: Key, on shard: borrowing ShardState) -> GroupChangeResult? {
        guard isServing, let raft = replica?.raft else { return .notLeader(leader?.store) }
        guard descriptor.canSplit(border: key) else {
            return .impossible("the key is not inside region \(group); see GET /v1/regions")
        }
        guard !raft.membership.isJoint else { return .underWay }
        guard !preference.hasNoRoom, shortageOfOthers == nil else {
            return .impossible("a disk is full; free some space first")
        }
        // After the first split, stores with older programs are refused.
        guard !isSplit else { return nil }
        switch shard.levels.obstacle(to: .regions, among: raft.membership, from: raft.id) {
        case nil: return nil
        case .outdated(let store):
            return .impossible("store \(store) runs a version without splits; upgrade it first")
        case .unreachable(let store):
            return .impossible("the first split needs every store; start or remove store \(store)")
        }
    }

    mutating func proposeSplit(
        at key: Key, child: GroupID, at now: Now, on shard: inout ShardState
    ) {
        if let obstacle = splitObstacle(at: key, on: shard) {
            return finishChange(obstacle, at: now, on: &shard)
        }
        guard !waitsForDeletion, !isLocked(across: key) else {
            return finishChange(.underWay, at: now, on: &shard)
        }
        let split = RegionSplit(of: descriptor, border: key, child: child)
        keysAfterSplit = RegionKeys(of: split.parent)
        // The writes that are already decided go first, with the time that the child inherits.
        time.recordExpired()
        proposeNext(at: now, on: &shard)
        var command = split.command(inheriting: rules.childInheritsTime ? time.next : TimeRecord())
        addMarks(of: child, to: &command)
        addVersionRecords(of: split.child, to: &command)
        stepReplica(.propose(Self.proposal, command), at: now, on: &shard)
    }

    // MARK: Region 1

    /// Grants an id once the log contains it. A request that cannot be served now is dropped, and
    /// its sender repeats it.
    /// - Parameter highest: the highest local region. After a quorum recovery the registry may
    ///   lack the last ids.
    mutating func allocate(
        _ request: RegionAllocation, of sender: ReplicaID?, above highest: GroupID, at now: Now,
        on shard: inout ShardState
    ) {
        guard isServing else {
            guard sender == nil, let leader, leader != replica?.raft.id else { return }
            stepReplica(.wake, at: now, on: &shard)
            return send(request, to: leader, at: now, on: &shard)
        }
        guard proposals.count < Limits.regionIDsWaiting else { return }
        let proposal = changeRegistry(at: now, on: &shard) {
            $0.lastRegion = max($0.lastRegion, highest).next(on: request.place)
        }
        guard let proposal, let id = proposedRegistry?.lastRegion else { return }
        proposals[proposal]?.grant = (RegionAllocation(parent: request.parent, granted: id), sender)
    }

    /// - Parameter receiver: nil for this store.
    func send(
        _ allocation: RegionAllocation, to receiver: ReplicaID?, at now: Now,
        on shard: inout ShardState
    ) {
        guard let receiver, let own = replica?.raft.id else {
            return shard.tellDirectory(.allocation(allocation))
        }
        var message = PeerMessage(
            group: group, message: RaftMessage(from: own, to: receiver, term: 0, body: .wakeUp))
        message.allocation = allocation
        send(message, at: now, on: &shard)
    }

    /// Proposes a change of the registry; nil if the log has refused it.
    mutating func changeRegistry(
        at now: Now, on shard: inout ShardState, _ change: (inout RegionRegistry) -> Void
    ) -> Slab<EntryProposal>.Handle? {
        guard var registry = proposedRegistry ?? shard.storedRegistry() else { return nil }
        change(&registry)
        nextBatch.put(.raw, RegionRegistry.key, registry.encoded)
        guard let proposal = proposeNext(at: now, on: &shard), proposals.contains(proposal)
        else { return nil }
        proposedRegistry = registry
        return proposal
    }
}
