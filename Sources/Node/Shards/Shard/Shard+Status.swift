/// The status of a shard's replica, for reports and checks.
package import Base
package import Raft
package import Replication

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
    package var region = RegionDescriptor.whole
}

extension Shard {
    /// The last entry that is known to be on the disk of each replica: a leader knows all of them,
    /// and any other replica only its own.
    package func matchIndexes(of group: GroupID) -> [ReplicaID: LogIndex] {
        guard let slot = table.slot(of: group), let replica = table.regions[slot].replica else {
            return [:]
        }
        var indexes = [replica.raft.id: replica.raft.trail.lastIndex]
        for follower in replica.raft.followers { indexes[follower.id] = follower.match }
        return indexes
    }

    package var matchIndexes: [ReplicaID: LogIndex] { matchIndexes(of: .first) }

    /// The replicas without space for further entries: a leader knows all of them, and any other
    /// replica only itself.
    package var fullReplicas: Set<ReplicaID> {
        guard let replica = first.replica else { return [] }
        var full = Set(replica.raft.followers.filter(\.hasNoRoom).map(\.id))
        if first.preference.hasNoRoom { full.insert(replica.raft.id) }
        return full
    }

    package var isSplit: Bool { state.isSplit }

    /// The groups of the replicas on this core, including empty ones.
    package var groups: [GroupID] { table.regions.filter(\.hasReplica).map(\.group) }

    /// The groups that may have changed in this turn.
    package mutating func touchedGroups() -> [GroupID] {
        [.first] + table.touched.map { table.regions[$0].group }
    }

    /// The status of region 1; nil on the cores that have no replica.
    package var groupStatus: GroupStatus? { Self.status(of: first) }

    package func status(of group: GroupID) -> GroupStatus? {
        table.slot(of: group).flatMap { Self.status(of: table.regions[$0]) }
    }

    /// The regions of all cores in key order, beginning with the one that has this stored key. Only
    /// the shard of core 0 knows them.
    package func regions(from storedKey: Key = .least, limit: Int = .max) -> [RegionDescriptor] {
        Array(directory.regions(overlapping: KeyRange(start: storedKey), limit: limit))
    }

    /// Whether this store leads that region or is about to, as far as core 0 knows.
    package func leads(_ group: GroupID) -> Bool {
        state.isSplit ? directory.leader(of: group) == ownStore : first.isServing
    }

    @inline(__always)
    static func status(of region: Region) -> GroupStatus? {
        guard let replica = region.replica else { return nil }
        let raft = replica.raft
        return GroupStatus(
            group: replica.group, replica: raft.id, role: raft.role, term: raft.term,
            leader: raft.leader, membership: raft.membership, isServing: region.isServing,
            hasYielded: region.preference.isDrained, hasSlowDisk: region.preference.isSlow,
            base: raft.trail.base.index, last: raft.trail.lastIndex, commit: raft.commit,
            applied: replica.applied, region: region.descriptor)
    }
}
