/// Delivers envelopes to the regions of a shard, and creates the replicas of new regions.
internal import Base
internal import DequeModule
internal import Raft
internal import Regions
internal import Storage

extension Shard {
    mutating func receive(_ envelope: Envelope, at now: Now) {
        var slot: RegionSlot? = RegionTable.firstSlot
        switch envelope.body {
        case .request(let request): slot = route(request, from: envelope.from)
        case .expire(let number): return expire(number, from: envelope.from, at: now)
        case .oracle(let call): slot = table.slot(of: call.region)
        case .raft(let message): slot = route(message, at: now)
        default: break
        }
        guard let slot else { return }
        withRegion(slot, at: now) { $0.receive(envelope, at: $1, on: &$2) }
    }

    // MARK: Requests

    /// Returns the region that serves the request, or refuses or forwards the request.
    private mutating func route(_ request: RegionRequest, from requester: UnitAddress)
        -> RegionSlot?
    {
        if let slot = table.slot(of: request.route.region),
            request.commands.allSatisfy({ table.regions[slot].accepts($0, by: request.route) })
        {
            return slot
        }
        guard first.replica != nil else {
            state.passOn(.request(request), from: requester)
            return nil
        }
        // Nothing has happened yet, so the gateway may send it again by another map.
        let refusal = Refusal.staleRoute(descriptors(for: request.commands))
        let outcomes = request.commands.map { state.refuse($0, refusal) }
        state.send(.reply(RegionReply(number: request.number, outcomes: outcomes)), to: requester)
        return nil
    }

    /// The local regions that have keys of these commands.
    private func descriptors(for commands: [RawCommand]) -> [RegionDescriptor] {
        var slots: [RegionSlot] = []
        for command in commands where slots.count < Limits.regionsPerRefusal {
            let room = Limits.regionsPerRefusal - slots.count
            let found = command.storedExtent.map {
                table.slots(overlapping: $0, limit: room)
            }
            for slot in found ?? [RegionTable.firstSlot] where !slots.contains(slot) {
                slots.append(slot)
            }
        }
        return slots.map { table.regions[$0].descriptor }
    }

    mutating func expire(_ number: RegionRequest.Number, from requester: UnitAddress, at now: Now) {
        let slot = state.names[RequestName(requester, number)].map { state.region(of: $0) }
        withRegion(slot ?? RegionTable.firstSlot, at: now) { region, _, state in
            region.expire(number, from: requester, on: &state)
        }
    }

    // MARK: Raft messages

    /// Returns the region that processes the message now; nil if none does.
    private mutating func route(_ message: PeerMessage, at now: Now) -> RegionSlot? {
        if let allocation = message.allocation {
            handle(allocation, from: message.message.from, at: now)
            return nil
        }
        var slot = table.slot(of: message.group)
        if slot == nil, table.regions.count < Limits.replicasPerStore,
            message.message.to == first.replica?.raft.id
        {
            slot = addEmptyRegion(message.group, at: now)
        }
        switch message.message.body {
        case .snapshot(let snapshot, _) where !canInstall(message.region, in: slot):
            state.effects.append(.discardSnapshot(message.group, snapshot.position))
            return nil
        case .append(let append) where state.isSplit && !table.hasGap:
            guard let slot, !table.regions[slot].descriptor.isInitialized else { break }
            // A local region still has these keys and will split. A refusal would make the leader
            // send a snapshot of data that is already here.
            if append.entries.allSatisfy({ $0.byteCount == 0 }) {
                table.regions[slot].earlyAppend = message
            }
            return nil
        default: break
        }
        return slot
    }

    /// A snapshot must not contain keys of another local region. History: (1) the parent lags
    /// behind its split, (2) a snapshot of the child is installed, (3) the parent applies an old
    /// write over a newer value of the child.
    private func canInstall(_ region: RegionDescriptor, in slot: RegionSlot?) -> Bool {
        guard let slot, table.regions[slot].group == region.route.region else { return false }
        return table.slots(overlapping: region.range, limit: 2).allSatisfy { $0 == slot }
            || !first.rules.refusesOverlappingSnapshots
    }

    // MARK: New regions

    /// An empty replica votes. History if it did not: (1) a snapshot makes store C skip a split,
    /// (2) store A dies, (3) the child has no leader although B and C are a majority, and only a
    /// leader could send it to C.
    private mutating func addEmptyRegion(_ group: GroupID, at now: Now) -> RegionSlot? {
        guard let replica = first.replica?.makeEmpty(of: group, at: now.instant) else { return nil }
        var region = Region(replica, own: state.address.core, settings: state.settings)
        if state.hasCaughtUp { region.catchUp = .done }
        region.lossesSeen = state.lossCount
        state.isSplit = true
        return table.add(region)
    }

    /// Starts the child of a split that the data includes. `RegionSplit` lists what it inherits.
    mutating func startChild(
        _ child: RegionDescriptor, after start: SnapshotIdentity, of parent: RegionSlot, at now: Now
    ) {
        let group = child.route.region
        guard let slot = table.slot(of: group) ?? addEmptyRegion(group, at: now) else {
            return invariant(false, "only a shard with replicas applies a split")
        }
        state.counters.splits += 1
        table.regions[parent].newChildren.append((slot, start.position.index))
        if !table.regions[slot].clock.isKnown {
            table.regions[slot].clock = table.regions[parent].clock
        }
        let campaigns = table.regions[parent].replica?.status.isLeader == true
        withRegion(slot, at: now) { region, now, state in
            region.stepReplica(.adoptSplit(child, start), at: now, on: &state)
            if let append = region.earlyAppend.take() {
                region.stepReplica(.received(append), at: now, on: &state)
            }
            if campaigns { region.stepReplica(.campaign, at: now, on: &state) }
        }
    }

    /// A parent keeps its log from a split on until a majority has the child. History: (1) A and B
    /// commit a split, but B does not learn that, (2) B and C receive snapshots of the parent, (3)
    /// only A has the child's keys.
    ///
    /// A store does not know its new children after a restart, or after a snapshot has skipped
    /// their splits. It then keeps all logs while its disk has room, because C may become the
    /// leader that sends the snapshot to B.
    mutating func compactLog(of group: GroupID, through flushed: LogIndex, at now: Now) {
        // A flush can include a split whose `applied` event has not arrived yet.
        guard let slot = table.slot(of: group) else { return }
        let children = table.regions[slot].newChildren.filter {
            table.regions[$0.slot].replica?.status.applied ?? 0 <= $0.start
        }
        table.regions[slot].newChildren = children
        var index = flushed
        if state.isSplit, first.rules.keepsLogForChildren {
            let isUnsure = table.hasGap || table.catchingUpCount > 0
            if isUnsure, state.disk?.hasPlenty != false { return }
            index = min(flushed, children.first?.start ?? flushed)
        }
        withRegion(slot, at: now) { $0.stepReplica(.flushed(through: index), at: $1, on: &$2) }
    }

    /// Passes a request for a region id to region 1, or a grant to the region that asked.
    /// - Parameter sender: nil for this store.
    mutating func handle(_ allocation: RegionAllocation, from sender: ReplicaID?, at now: Now) {
        guard let child = allocation.granted else {
            let highest = table.highestGroup
            return withFirst(at: now) {
                $0.allocate(for: allocation.parent, of: sender, above: highest, at: $1, on: &$2)
            }
        }
        guard let slot = table.slot(of: allocation.parent.region) else { return }
        withRegion(slot, at: now) { $0.split(allocation.parent, into: child, at: $1, on: &$2) }
    }
}
