/// Finds nodes by their store and by their role. No node has this knowledge.
internal import Base
internal import Node
internal import Raft
internal import Replication

extension World {
    /// The index of the node with this store; nil if the store was wiped.
    func node(of store: StoreID) -> Int? {
        nodes.firstIndex { $0.store == store }
    }

    /// The leader of region 1.
    var presentLeader: SimNode? { leader(of: .first) }

    /// The leader of the latest term, if there is one.
    func leader(of group: GroupID) -> SimNode? {
        nodes.filter { $0[group].status?.role == .leader }
            .max { ($0[group].status?.term ?? 0) < ($1[group].status?.term ?? 0) }
    }

    /// A node that believes to lead the region of this key, and has a successor. The leader of a
    /// parent that has not applied the split is deposed too.
    func deposedLeader(ofStored key: Key) -> SimNode? {
        let owner = regions.owner(ofStored: key)
        let lastTerm = groups.lastTerm(of: owner)
        return nodes.first { node in
            node.replicas.compactMap(\.status).contains {
                $0.role == .leader && $0.region.range.contains(key)
                    && ($0.group != owner || $0.term < lastTerm)
            }
        }
    }
}
