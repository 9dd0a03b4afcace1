/// What a host deletes of a replica that its region has removed. The replica has stopped, and all
/// of its writes have ended.
///
///     flush the data ─▶ write `tombstone` ─▶ delete `spans` ─▶ write `metadata` ─▶ flush the data
///
/// The first flush is for the children of the replica's splits, which after a crash would need its
/// log. The second one lets a later replica of the region overwrite the tombstone. A start repeats
/// a destruction whose metadata it finds (`RecoveredStore.unfinished`).
///
/// The keys of users are not among the spans. They now lie between the regions of the store, and
/// are erased like all such keys.

internal import Base
package import Raft
package import Storage

package struct ReplicaDestruction: Hashable, Sendable {
    package let group: GroupID
    package let replica: ReplicaID

    /// An empty replica deletes nothing. History if it did: (1) the parent's split writes the
    /// records of this region, (2) they are deleted, (3) the split starts the next replica without
    /// them.
    private let hasData: Bool
    /// The source of a merge needs neither flush: the merge has made the first, and the region gets
    /// no further replica.
    package let flushes: Bool

    package init(
        _ replica: ReplicaID, of group: GroupID, hasData: Bool = true, flushes: Bool = true
    ) {
        (self.hasData, self.flushes) = (hasData, flushes)
        self.group = group
        self.replica = replica
    }

    /// Replaces the log. It keeps a delayed message from creating the replica again, which could
    /// then vote twice in one term.
    package var tombstone: LogBatch {
        var batch = LogBatch()
        batch.destroy(replica, of: group)
        return batch
    }

    /// The records of the region in the raw family. Those of region 1 can be large.
    package var spans: [KeySpan] { hasData ? withoutKeys.dataRanges.map { KeySpan(.raw, $0) } : [] }

    package var metadata: WriteBatch {
        var batch = WriteBatch()
        let positions = [AppliedRecord.key(of: group), AppliedRecord.stagedKey(of: group)]
        for key in withoutKeys.metadataKeys + positions where hasData { batch.delete(.meta, key) }
        return batch
    }

    private var withoutKeys: RegionDescriptor {
        RegionDescriptor(
            route: RegionRoute(region: group, epoch: 0),
            range: KeyRange(start: KeySpace.systemBorder))
    }
}
