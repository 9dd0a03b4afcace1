/// Knows the committed members of every region, and the replicas and stores that are gone for good.
///
/// It checks that the two never meet: no member is destroyed or removed with its store, no later
/// membership names such a replica, and a destroyed generation neither sends nor writes.
package import Base
package import Raft
package import Replication

package struct MemberObserver {
    /// The regions in the order of their appearance.
    package private(set) var regions: [(group: GroupID, membership: Membership)] = []
    /// When the members of any region changed last.
    private(set) var changedAt = Instant.origin
    /// For each region and store, the highest generation that has a tombstone.
    private var tombstones: [GroupID: [StoreID: UInt32]] = [:]
    private var removed: Set<StoreID> = []

    package init() {}

    func membership(of group: GroupID) -> Membership? {
        regions.first { $0.group == group }?.membership
    }

    func hasRemoved(_ store: StoreID) -> Bool { removed.contains(store) }

    package mutating func found(_ membership: Membership) { regions = [(.first, membership)] }

    /// The plan of a recovery has made these regions. The tombstones still hold.
    mutating func replace(by planned: [(group: GroupID, membership: Membership)]) {
        regions = planned
    }

    package mutating func noteSplit(of parent: GroupID, child: GroupID) {
        if let membership = membership(of: parent) { regions.append((child, membership)) }
    }

    mutating func noteMerge(
        of sources: [GroupID], into group: GroupID, _ membership: Membership, at now: Instant
    ) {
        regions.removeAll { sources.contains($0.group) }
        regions.append((group, membership))
        changedAt = now
    }

    package mutating func commit(
        _ membership: Membership, of group: GroupID, at now: Instant
    ) -> Violation? {
        guard let place = regions.firstIndex(where: { $0.group == group }) else { return nil }
        regions[place].membership = membership
        changedAt = now
        // A late order may add a learner on a removed store. The planner takes it out again.
        let gone = membership.everyone.first {
            isDestroyed($0, of: group) || membership.isVoter($0) && removed.contains($0.store)
        }
        return gone.map {
            Violation(
                checker: .placement,
                message: "region \(group) commits \(membership), and replica \($0) is gone")
        }
    }

    package mutating func noteTombstone(of replica: ReplicaID, in group: GroupID) -> Violation? {
        let known = tombstones[group]?[replica.store] ?? 0
        tombstones[group, default: [:]][replica.store] = max(known, replica.generation)
        guard let membership = membership(of: group), membership.contains(replica) else {
            return nil
        }
        return Violation(
            .destruction, "replica \(replica) is destroyed, and region \(group) has \(membership)")
    }

    /// The cluster has told the operator that the store is removed.
    package mutating func noteRemoved(_ store: StoreID) -> Violation? {
        removed.insert(store)
        let region = regions.first { region in
            region.membership.member(on: store).map(region.membership.isVoter) == true
        }
        return region.map {
            Violation(
                checker: .placement,
                message: "store \(store) is removed, and region \($0.group) has \($0.membership)")
        }
    }

    /// Returns a violation if a replica that acts has a tombstone.
    package func check(_ replica: ReplicaID, of group: GroupID, does action: String) -> Violation? {
        guard isDestroyed(replica, of: group) else { return nil }
        return Violation(.destruction, "the destroyed replica \(replica) \(action)" + group.suffix)
    }

    private func isDestroyed(_ replica: ReplicaID, of group: GroupID) -> Bool {
        tombstones[group]?[replica.store].map { replica.generation <= $0 } ?? false
    }
}
