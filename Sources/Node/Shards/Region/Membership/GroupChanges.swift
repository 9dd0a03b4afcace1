/// The change of the members, the leader or the range that a replica has in progress. A leader runs
/// one at a time.
///
///     plan ─▶ begin ─▶ other cores stop reading directly ─▶ takeDue ─▶ Raft ─▶ finish
///
/// A new replica begins as a learner. Any leader promotes it once it has caught up, so an election
/// leaves nothing half done. The id of a removed replica is never reused.
///
/// A proposed change outlives the leadership, and ends with its entry.
package import Base
package import Messages
package import Raft
package import Replication

package struct GroupChanges: Sendable {
    package enum Action: Hashable, Sendable {
        case membership([MembershipChange])
        /// With `yields` the replica lowers its election priority afterwards.
        case transfer(ReplicaID, yields: Bool = false)
        case split(at: Key, child: GroupID)
        /// A freeze or a thaw, with the descriptor after it.
        case describe(RegionDescriptor)
    }

    package enum Plan: Hashable, Sendable {
        case begin(Action)
        /// A split first needs the id of its child.
        case requestSplit(border: Key)
        case done
        case impossible(String)
    }

    private struct Change: Sendable {
        /// nil for a change that the leader started by itself.
        var id: GroupChangeID?
        var action: Action
        /// The table to propose before the change, so that no store id is assigned twice.
        var table: StoreTable?
        /// The shards of other cores have to know first that the group will be more than one
        /// replica, and a `HandoverDraft` has to be complete.
        var isUnproposed = true
    }

    /// The proposal id of membership changes and splits; no slab handle reaches this value.
    static let proposal = ProposalID(.max)

    private var current: Change?
    /// Whether a follower has needed a snapshot since the last step down; it may be in flight.
    private var sendsSnapshots = false

    package init() {}

    package var isIdle: Bool { if case .none = current { true } else { false } }

    /// Whether no operator has requested the change in progress.
    var isAutomatic: Bool { current?.id ?? .automatic == .automatic }

    var isSplitting: Bool { if case .split? = current?.action { true } else { false } }

    package var transferTarget: ReplicaID? {
        if case .transfer(let target, _)? = current?.action { target } else { nil }
    }

    /// - Parameter successor: the voter that should lead next.
    package static func plan(
        _ change: GroupChange, of own: ReplicaID, in membership: Membership, successor: ReplicaID?
    ) -> Plan {
        func member(on store: StoreID) -> ReplicaID? {
            membership.everyone.first { $0.store == store }
        }
        switch change {
        case .add(let store):
            // Adding a voter as a learner would demote it.
            return member(on: store) == nil
                ? .begin(.membership([.addLearner(ReplicaID(on: store))]))
                : .impossible("store \(store) has a replica already")
        case .remove(let store):
            return member(on: store).map { .begin(.membership([.remove($0)])) }
                ?? .impossible("store \(store) has no replica")
        case .transfer(let store):
            return member(on: store).map { $0 == own ? .done : .begin(.transfer($0)) }
                ?? .impossible("store \(store) has no replica")
        case .split(let border): return .requestSplit(border: border)
        case .yield, .stop:
            guard membership.everyone.contains(where: { $0 != own && membership.isVoter($0) })
            else { return .done }
            return successor.map { .begin(.transfer($0, yields: true)) }
                ?? .impossible("no other store can lead just now")
        }
    }

    package mutating func begin(_ id: GroupChangeID?, _ action: Action, keeping table: StoreTable?)
    {
        current = Change(id: id, action: action, table: table)
    }

    /// Returns the change once, when no other core reads directly any more.
    package mutating func takeDue() -> (action: Action, table: StoreTable?)? {
        guard let change = current, change.isUnproposed else { return nil }
        current?.isUnproposed = false
        return (change.action, change.table)
    }

    /// Makes the change due again, because it has not been proposed.
    mutating func postpone() { current?.isUnproposed = true }

    /// The end of a leadership ends a transfer, and a change that was not proposed yet.
    package var resultOfStepDown: GroupChangeResult? {
        if transferTarget != nil { return .done }
        return current?.isUnproposed == true ? .notLeader(nil) : nil
    }

    /// Returns who waits for the result, and whether the store is drained now; nil without a
    /// change.
    package mutating func finish(
        _ result: GroupChangeResult
    ) -> (id: GroupChangeID?, isDrained: Bool)? {
        guard let change = current.take() else { return nil }
        if case .transfer(_, true) = change.action { return (change.id, result == .done) }
        return (change.id, false)
    }

    mutating func noteSnapshot() { sendsSnapshots = true }

    /// Returns whether the host has to cancel snapshots.
    mutating func stopSnapshots() -> Bool {
        defer { sendsSnapshots = false }
        return sendsSnapshots
    }
}
