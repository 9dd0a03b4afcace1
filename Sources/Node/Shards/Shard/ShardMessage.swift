/// The messages between the shards of one store, once it has several regions.
///
/// The shard of core 0 has the directory of all regions and receives everything that the host has
/// for a region. It passes that on to the region's core. Messages between two cores keep their
/// order, and the protocol relies on it: a region is started before anything else arrives for it.
internal import Base
internal import Messages
internal import Placement
internal import Raft
package import Replication
internal import Storage
internal import Transactions

package final class ShardMessage: MessageOfShards {
    enum Content: Sendable {
        // To core 0.
        /// With the applied membership, once that is numbered.
        case summary(RegionDescriptor, RegionSummary, Membership?)
        /// The data includes a split.
        case split(NewRegion)
        case reservationEnded(RegionDescriptor, isAccepted: Bool)
        /// The region does not have the keys of the request.
        case misrouted(RegionRequest, from: UnitAddress)
        case changed(GroupChangeID, GroupChangeResult)
        case swept(PortionReport)
        /// A retired replica is at rest, and has left its slot.
        case stopped(GroupID)
        /// See `LedRegion.unlockedBelow`.
        case unlocked(GroupID, below: Timestamp)
        /// A gateway needs to know where the regions from this stored key on are.
        case lookUp(Key)
        /// See `KeptLog.takeOutrun`.
        case outrun(GroupID)
        /// A message of this store to itself.
        case placement(PlacementMessage)

        // From core 0.
        case start(NewRegion, as: ReplicaID)
        /// The region has removed this store's replica.
        case stop(GroupID)
        case order(MoveOrder)
        /// The first snapshot of a region, whose keys the directory has reserved.
        case firstSnapshot(PeerMessage)
        /// An append for a region that a split is about to create.
        case earlyAppend(PeerMessage)
        case change(GroupID, GroupChangeID, GroupChange)
        case snapshotEnded(GroupID, to: ReplicaID, at: LogIndex?)
        case compact(GroupID, through: LogIndex)
        case measured(GroupID, bytes: UInt64)
        case peerLost(StoreID)
        case peerUnreachable(StoreID)
        case sweep(StoreView, room: Int)

        /// A request for a region id goes to core 0, and its grant to the core of the parent.
        case allocation(RegionAllocation)
        /// An order goes to the core of its region, and the answer to core 0.
        indirect case merge(MergeMessage)
        /// From any core to all others.
        case usage(change: WriteUsage, admittedBytes: Int)
    }

    let content: Content

    init(content: Content) { self.content = content }

    /// The kind of the message and its region, for the simulator's trace.
    package var subject: (kind: StaticString, region: GroupID?) {
        switch content {
        case .summary(let region, _, _): ("summary", region.route.region)
        case .split(let new): ("split", new.descriptor.route.region)
        case .reservationEnded(let region, _): ("reservation ended", region.route.region)
        case .misrouted(let request, _): ("misrouted", request.route.region)
        case .changed: ("changed", nil)
        case .swept: ("swept", nil)
        case .stopped(let group): ("stopped", group)
        case .unlocked(let group, _): ("unlocked", group)
        case .lookUp: ("look up", nil)
        case .placement: ("placement", nil)
        case .start(let new, _): ("start", new.descriptor.route.region)
        case .stop(let group): ("stop", group)
        case .order(let order): ("order", order.route.region)
        case .firstSnapshot(let message): ("first snapshot", message.group)
        case .earlyAppend(let message): ("early append", message.group)
        case .change(let group, _, _): ("change", group)
        case .snapshotEnded(let group, _, _): ("snapshot ended", group)
        case .compact(let group, _): ("compact", group)
        case .measured(let group, _): ("measured", group)
        case .outrun(let group): ("outrun", group)
        case .peerLost: ("peer lost", nil)
        case .peerUnreachable: ("peer unreachable", nil)
        case .sweep: ("sweep", nil)
        case .allocation(let allocation): ("allocation", allocation.parent.region)
        case .usage: ("usage", nil)
        case .merge: ("merge", nil)
        }
    }
}

/// The child of a split, with what it inherits from memory. `RegionSplit` lists the rest.
struct NewRegion: Sendable {
    var descriptor: RegionDescriptor
    var start: SnapshotIdentity
    /// nil for a merged region.
    var parent: GroupID?
    var clock: GroupClock
    /// Whether this store leads the parent.
    var campaigns: Bool
}

extension Shard {
    mutating func receive(_ content: ShardMessage.Content, at now: Now) {
        state.isSplit = state.isSplit || !isCoordinator
        switch content {
        case .summary(let region, let summary, let membership): note(region, summary, membership)
        case .split(let new): admit(new)
        case .reservationEnded(let region, let isAccepted):
            directory.endReservation(of: region, isAccepted: isAccepted)
        case .misrouted(let request, let requester):
            refuse(misrouted: request, from: requester, at: now)
        case .changed(let id, let result): state.report(id, result)
        case .swept(let report): continueSweep(after: report, at: now)
        case .stopped(let group):
            if !keepsSource(group) { destroy(group, hasData: directory.contains(group)) }
        case .unlocked(let group, let version):
            placement.reporter.note(unlockedBelow: version, in: group)
        case .lookUp(let key): lookUp(key, at: now)
        case .placement(let message): if let ownStore { receive(message, from: ownStore, at: now) }
        case .start(let new, let id): start(new, as: id, at: now)
        case .stop(let group): stop(group, at: now)
        case .order(let order):
            guard let slot = table.slot(of: order.route.region) else { return }
            withRegion(slot, at: now) { $0.obey(order, at: $1, on: &$2) }
        case .firstSnapshot(let message): offerFirstSnapshot(message, at: now)
        case .earlyAppend(let message): keepEarlyAppend(message, at: now)
        case .change(let group, let id, let change):
            changeRegion(group, id, change, keeping: nil, at: now)
        case .snapshotEnded(let group, let id, let index):
            // The replica that has asked for the snapshot may have been destroyed since.
            guard table.slot(of: group) != nil else { return }
            stepReplica(of: group, .snapshotEnded(to: id, at: index), at: now)
        case .compact(let group, let index):
            // The flush was of a split, and the message that starts the child is still to come.
            // Or the replica has been destroyed since.
            guard let slot = table.slot(of: group) else { return }
            stepReplica(of: group, .flushed(through: index), at: now)
            if table.regions[slot].replica?.keptLog.takeOutrun() == true {
                state.tellDirectory(.outrun(group))
            }
        case .outrun(let group): halveForSnapshots(group)
        case .measured(let group, let bytes):
            guard let slot = table.slot(of: group) else { return }
            table.regions[slot].note(bytes: bytes)
            guard let index = table.regions[slot].replica?.flushToRepeat else { return }
            stepReplica(of: group, .flushed(through: index), at: now)
        case .peerLost(let store): losePeer(store, at: now)
        case .peerUnreachable(let store): noteUnreachable(store, at: now)
        case .sweep(let view, let room): sweepPortion(view, room: room, at: now)
        case .allocation(let allocation): handle(allocation, from: nil, at: now)
        case .merge(let message): pass(message, at: now)
        case .usage(let change, let admittedBytes):
            state.usage.others = state.usage.others + change
            state.disk?.charge(admittedBytes)
        }
    }
}

extension ShardState {
    /// Sends a message to the shard of that core. This shard takes its own at the end of the step.
    mutating func tell(core: Int, _ content: ShardMessage.Content) {
        let message = ShardMessage(content: content)
        guard core != address.core else { return work.runnable.append(.message(message)) }
        send(.toShard(.shard(message)), to: UnitAddress(core: core, unit: .shard))
    }

    mutating func tell(_ group: GroupID, _ content: ShardMessage.Content) {
        tell(core: group.core(of: settings.cores), content)
    }

    mutating func tellDirectory(_ content: ShardMessage.Content) { tell(core: 0, content) }
}
