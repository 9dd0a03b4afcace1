/// Ends the replicas that their regions have removed, and erases the keys that no replica has.
///
///     proof of the removal ─▶ the replica's core: retire, wait until at rest, free the slot
///       ─▶ host: `ReplicaDestruction` ─▶ the directory releases the keys ─▶ host: erase
///
/// Only a higher generation or a committed membership proves a removal; silence proves nothing. The
/// keys stay claimed until the tombstone is on disk, because until then a crash would start the
/// replica again.

internal import Base
internal import Messages
internal import Placement
internal import Raft
internal import Replication

extension Shard {
    // MARK: Core 0

    /// Returns whether the message is for a replica that this store has or may create.
    mutating func admit(_ message: PeerMessage, at now: Now) -> Bool {
        let id = message.message.to
        guard id.store == ownStore else { return false }
        if id.generation > 0 { becomePlaced(at: now) }
        switch placement.register.admit(messageFor: id, of: message.group) {
        case .deliver: return true
        case .drop: return false
        case .supersedes:
            beginStopping(message.group)
            return false
        }
    }

    mutating func removeReplica(of group: GroupID, ifProvenBy membership: Membership, at now: Now) {
        guard let id = placement.register.live(in: group), membership.provesRemoval(of: id)
        else { return }
        becomePlaced(at: now)
        beginStopping(group)
    }

    mutating func beginStopping(_ group: GroupID) {
        // The proof comes again.
        guard placement.merges.planting[group] == nil else { return }
        placement.register.beginStopping(group)
        state.tell(group, .stop(group))
    }

    /// The data includes a split.
    mutating func admit(_ child: NewRegion) {
        guard let store = ownStore, let parent = child.parent else { return }
        let group = child.descriptor.route.region
        directory.split(parent, into: child.descriptor)
        let inherited = child.start.membership.member(on: store) ?? ReplicaID(on: store)
        switch placement.register.admit(child: group, as: inherited) {
        case .start(let id): state.tell(group, .start(child, as: id))
        case .destroy: destroy(group, hasData: true)
        case .wait: break
        }
    }

    /// The replica has stopped, or was found half destroyed at the start.
    mutating func destroy(_ group: GroupID, hasData: Bool, flushes: Bool = true) {
        guard let id = placement.register.beginDestroying(group) else {
            return invariant(false, "only a known replica of region \(group) is destroyed")
        }
        placement.reporter.forget(group)
        let destruction = ReplicaDestruction(id, of: group, hasData: hasData, flushes: flushes)
        state.tellHost(.destroy(destruction))
    }

    mutating func destroyed(_ group: GroupID) {
        guard placement.register.endDestroying(group) else { return destroy(group, hasData: true) }
        state.counters.replicasDestroyed += 1
        directory.release(group)
        rounds.hasChangedRegions = true
    }

    // MARK: The core of the replica

    mutating func stop(_ group: GroupID, at now: Now) {
        // A message may have found no room for its empty replica.
        guard let slot = table.slot(of: group), table.regions[slot].hasReplica else {
            return state.tellDirectory(.stopped(group))
        }
        withRegion(slot, at: now) { $0.retire(at: $1, on: &$2) }
        table.retiring.append(slot)
    }

    /// Called at the end of each turn.
    mutating func vacateRetired() {
        for slot in table.retiring where isAtRest(slot) {
            let group = table.regions[slot].group
            table.vacate(slot, for: Region(vacating: group, core: state.address.core, settings))
            state.tellDirectory(.stopped(group))
        }
    }

    /// Whether nothing refers to the slot any more, so that another region can have it.
    private func isAtRest(_ slot: RegionSlot) -> Bool {
        table.regions[slot].replica?.isAtRest == true
            && !state.requests.handles.contains { state.region(of: $0) == slot }
            && !state.work.writes.handles.contains { state.region(of: $0) == slot }
            && !state.reads.handles.contains { state.region(ofRead: $0.number) == slot }
    }
}
