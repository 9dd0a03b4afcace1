/// The copies that a survivor has in region 1, because a merge of version 0.6.0 was in progress.
///
/// History without them: (1) a merge commits, and the stores destroy the sources, (2) a majority is
/// lost before any survivor has planted the seed, (3) the keys begin empty, although region 1 has
/// them. Each part counts as a copy of its source, and not the seed as one of the new region: a
/// part was committed in its source, whatever became of the decision. Later seeds have no keys, and
/// must not count.
internal import Base
internal import Placement
internal import Raft
internal import Replication
internal import Storage

extension Survivor {
    func copiesInSeeds(
        of system: RecoveredReplica, _ data: any KeyValueEngine
    ) throws(StorageError) -> [Copy] {
        let view = try system.finalView(of: [KeySpan(.raw, StoredMerges.allSeeds)], in: data)
        return try StoredMerges.seeds(in: view).filter(\.hasKeys).flatMap(\.parts).map { part in
            let position = part.applied.position
            var copy = Copy(
                part.region, replica: ReplicaID(on: store), membership: part.applied.membership,
                last: position)
            (copy.committed, copy.committedEpoch) = (position, part.region.route.epoch)
            copy.termStarts = [position]
            return copy
        }
    }
}
