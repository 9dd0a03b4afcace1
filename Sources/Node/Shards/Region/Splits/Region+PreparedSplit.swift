/// A split that cuts a section of an index. Both halves can use the index at once.
///
///     gate ─▶ record the border ─▶ build the upper halves ─▶ id from region 1 ─▶ gate ─▶ split
///
/// The leader passes the gate with an order to itself. History without the second time: (1) a put
/// above the border is decided with entries for both sections, (2) the split gives the old section
/// to the child, (3) the parent's log writes into the child's data, and its replicas differ.
///
/// The sections that are surplus after a merge end by such an order too.
internal import Base
internal import Commands
internal import Messages
internal import Replication
internal import Storage
internal import Transactions

extension Region {
    /// The request number of the leader's order to itself. It differs from `group.number`, which
    /// the leader's requests for expiries use.
    var requestOfOwnOrder: RegionRequest.Number { ~group.number }

    /// The versioned key at which a split is being prepared.
    var preparedBorder: Key? {
        leader?.sections.border ?? leader?.preparation.unrecorded?.border
    }

    func ownOrder(on shard: borrowing ShardState) -> WriteTask.Handle? {
        guard let request = shard.names[RequestName(shard.address, requestOfOwnOrder)],
            case .writing(let write)? = shard.requests[request]?.commands[0]
        else { return nil }
        return write
    }

    /// - Returns: false if the split can begin at once.
    mutating func prepareSplit(
        _ id: GroupChangeID?, at stored: Key, place: RegionAllocation.Place?, at now: Now,
        on shard: inout ShardState
    ) -> Bool {
        // The activation of a cluster does not wait for a build. The child continues it.
        if stored == KeySpace.systemBorder, leader.preparation.unrecorded == nil { return false }
        let (space, key) = KeySpace.position(of: stored)
        let isAutomatic = id ?? .automatic == .automatic
        if let preparedBorder {
            shard.report(id, space == .versioned && preparedBorder == key ? .preparing : .underWay)
            return true
        }
        guard space == .versioned, sections.keys(cutOffAt: key) != nil else { return false }
        guard !sections.isJoining else {
            shard.report(id, .underWay)
            return true
        }
        leader.preparation.begin(at: key, isAutomatic: isAutomatic, place: place, at: now.instant)
        if let id, !isAutomatic {
            leader.preparation.wait(id, at: now.instant)
        } else {
            shard.report(id, .preparing)
        }
        return true
    }

    fileprivate mutating func goOnWithPreparation(at now: Now, on shard: inout ShardState) {
        shard.report(leader.preparation.takeWaiter(dueBy: now.instant), .preparing)
        let (isPrepared, surplus) = (sections.isSplitPrepared, sections.surplusKeys)
        guard leader.preparation.beginAttempt(isDue: isPrepared || surplus != nil, at: now.instant)
        else { return }
        if let write = ownOrder(on: shard), let task = shard.work.writes[write] {
            guard task.state == .waiting, task.deadline <= now.instant else { return }
            return abandon(write, .deadlineExceeded, at: now, on: &shard)
        }
        if let surplus { return enterGate(with: surplus, at: now, on: &shard) }
        guard let border = preparedBorder.map(KeySpace.versioned.border(at:)) else { return }
        guard isPrepared else { return enterGateForSplit(at: now, on: &shard) }
        guard canChange, splitObstacle(at: border, on: shard) == nil else { return }
        let place = leader.preparation.place
        leader.split = SplitRequest(nil, border: border, place: place, at: now.instant)
        requestIDWhenDue(at: now, on: &shard)
    }

    mutating func enterGateForSplit(at now: Now, on shard: inout ShardState) {
        guard let border = preparedBorder, ownOrder(on: shard) == nil else { return }
        enterGate(with: KeyRange(only: border), at: now, on: &shard)
    }

    private mutating func enterGate(with keys: KeyRange, at now: Now, on shard: inout ShardState) {
        let order = SectionOrder(keys: keys, revision: .zero, indexes: [])
        let request = RegionRequest(
            number: requestOfOwnOrder, deadline: now.instant + Limits.splitGateWait,
            commands: [.index(.sections(order))])
        begin(writes: request, from: shard.address, at: now, on: &shard)
    }

    /// The leader's own order has passed the gate.
    mutating func decideOwnOrder(
        _ write: WriteTask.Handle, for keys: KeyRange, at now: Now, on shard: inout ShardState
    ) {
        if sections.isJoining {
            var next = sections
            next.removeSurplus(in: keys)
            joinNext(write, .ofOwnOrder, at: now, on: &shard)
            propose(next, at: now, on: &shard)
            return
        }
        let border = keys.start
        if let wanted = leader.preparation.unrecorded, wanted.border == border {
            var next = sections
            next.prepareSplit(at: border, isAutomatic: wanted.isAutomatic)
            joinNext(write, .ofOwnOrder, at: now, on: &shard)
            if propose(next, at: now, on: &shard) { leader.preparation.noteRecorded() }
            return
        }
        guard sections.border == border, sections.isSplitPrepared, changes.isIdle,
            let request = leader.split, let child = request.child,
            !holdsBackSplit(at: request.border)
        else { return answer(write, .ofOwnOrder, at: now, on: &shard) }
        leader.split = nil
        shard.work.writes[write]?.state = .reading
        let id = leader.preparation.takeWaiter()
        begin(id, .split(at: request.border, child: child), at: now, on: &shard)
    }

    /// The entry of a split is applied or refused.
    mutating func leaveGateAfterSplit(at now: Now, on shard: inout ShardState) {
        guard let write = ownOrder(on: shard), shard.work.writes[write]?.state == .reading
        else { return }
        answer(write, .ofOwnOrder, at: now, on: &shard)
    }
}

extension Outcome {
    /// The outcome of the leader's order to itself. The leader ignores it, and repeats its attempts
    /// until they have had their effect.
    fileprivate static var ofOwnOrder: Outcome {
        .index(.sections(SectionReport(revision: .zero)))
    }
}

extension SplitPreparation: RegionPart {
    static func deadline(in region: inout Region) -> Instant? { region.leader.preparation.deadline }

    static func wake(in region: inout Region, at now: Now, on shard: inout ShardState) {
        guard region.leader.preparation.deadline <= now.instant else { return }
        region.goOnWithPreparation(at: now, on: &shard)
    }
}
