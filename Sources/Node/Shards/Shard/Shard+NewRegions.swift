/// Creates the replicas of new regions: empty for a message, with data by a split or a snapshot.
internal import Base
internal import DequeModule
internal import Messages
internal import Raft
internal import Replication
internal import Storage

extension Shard {
    /// The region of a message; nil if it is unknown and the limit of replicas is reached.
    ///
    /// An empty replica votes. History if it did not: (1) a snapshot makes store C skip a split,
    /// (2) store A dies, (3) the child has no leader although B and C are a majority, and only a
    /// leader could send it to C.
    mutating func slot(for message: PeerMessage, at now: Now) -> RegionSlot? {
        if let slot = table.slot(of: message.group), table.regions[slot].hasReplica { return slot }
        guard table.count < Limits.replicasPerCore else { return nil }
        return addEmptyRegion(message.group, as: message.message.to, at: now)
    }

    private mutating func addEmptyRegion(_ group: GroupID, as id: ReplicaID, at now: Now)
        -> RegionSlot?
    {
        guard let replica = emptyReplica?.makeEmpty(of: group, as: id, at: now.instant) else {
            return nil
        }
        var region = Region(replica, own: state.address.core, settings: state.settings)
        if state.store.hasCaughtUp { region.standing.noteCaughtUp() }
        region.placement.takeLosses(state.losses, count: state.lossCount)
        state.isSplit = true
        let slot = table.add(region)
        guard group == .first else { return slot }
        withFirst(at: now) { region, now, state in
            region.stepReplica(.setPriority(region.preference.priority), at: now, on: &state)
            region.stepReplica(.setNoRoom(region.preference.hasNoRoom), at: now, on: &state)
        }
        return slot
    }

    /// Starts the child of a split that the data includes.
    mutating func start(_ new: NewRegion, as id: ReplicaID, at now: Now) {
        let group = new.descriptor.route.region
        guard let slot = table.slot(of: group) ?? addEmptyRegion(group, as: id, at: now) else {
            return invariant(false, "only a store with replicas applies a split")
        }
        if new.parent != nil { state.counters.splits += 1 }
        table.regions[slot].time.inherit(new.clock)
        table.regions[slot].reads.noteSplit(at: now.instant)
        withRegion(slot, at: now) { region, now, state in
            region.stepReplica(.adoptSplit(new.descriptor, new.start), at: now, on: &state)
            if let append = region.range.takeEarlyAppend() {
                region.stepReplica(.received(append), at: now, on: &state)
            }
            if new.campaigns { region.stepReplica(.campaign, at: now, on: &state) }
        }
    }

    /// Keeps a leader's probe until the split arrives, so that the leader need not repeat it.
    mutating func keepEarlyAppend(_ message: PeerMessage, at now: Now) {
        guard let slot = slot(for: message, at: now),
            case .append(let append) = message.message.body,
            append.entries.allSatisfy({ $0.byteCount == 0 })
        else { return }
        table.regions[slot].range.keep(earlyAppend: message)
    }

    mutating func offerFirstSnapshot(_ message: PeerMessage, at now: Now) {
        var isAccepted = false
        if let slot = slot(for: message, at: now) {
            withRegion(slot, at: now) { $0.receive(message, at: $1, on: &$2) }
            isAccepted = table.regions[slot].descriptor.isInitialized
        } else if case .snapshot(let snapshot, _) = message.message.body {
            state.effects.append(.discardSnapshot(message.group, snapshot.position))
        }
        state.tellDirectory(.reservationEnded(message.region, isAccepted: isAccepted))
    }
}
