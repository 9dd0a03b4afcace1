/// The status of a shard's replica, for reports and checks.
package import Raft
package import Regions

package struct GroupStatus: Hashable, Sendable {
    package var group: GroupID
    package var replica: ReplicaID
    package var role: Role
    package var term: Term
    package var leader: ReplicaID?
    package var membership: Membership
    /// Whether it takes commands.
    package var isServing: Bool
    /// It was drained, and has not led since.
    package var hasYielded: Bool
    /// Syncs of its log are slow, so it leads only if no other can.
    package var hasSlowDisk: Bool
    /// The index before the first entry of the log.
    package var base: LogIndex
    package var last: LogIndex
    package var commit: LogIndex
    package var applied: LogIndex
}

extension Shard {
    /// The last entry that is known to be on the disk of each replica: a leader knows all of them,
    /// and any other replica only its own.
    package var matchIndexes: [ReplicaID: LogIndex] {
        guard let replica = region.replica else { return [:] }
        var indexes = [replica.raft.id: replica.raft.trail.lastIndex]
        for follower in replica.raft.followers { indexes[follower.id] = follower.match }
        return indexes
    }

    /// The replicas without space for further entries: a leader knows all of them, and any other
    /// replica only itself.
    package var fullReplicas: Set<ReplicaID> {
        guard let replica = region.replica else { return [] }
        var full = Set(replica.raft.followers.filter(\.hasNoRoom).map(\.id))
        if region.preference.hasNoRoom { full.insert(replica.raft.id) }
        return full
    }

    /// nil on the cores that have no replica.
    package var groupStatus: GroupStatus? {
        guard let replica = region.replica else { return nil }
        let raft = replica.raft
        return GroupStatus(
            group: replica.group, replica: raft.id, role: raft.role, term: raft.term,
            leader: raft.leader, membership: raft.membership, isServing: region.isServing,
            hasYielded: region.preference.isDrained, hasSlowDisk: region.preference.isSlow,
            base: raft.trail.base.index, last: raft.trail.lastIndex, commit: raft.commit,
            applied: replica.applied)
    }
}
