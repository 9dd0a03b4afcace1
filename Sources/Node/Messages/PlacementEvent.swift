/// What a host and the shard of core 0 tell each other about placement.

package import Base
package import Placement
package import Raft
package import Replication
package import TokenRules

package enum PlacementEvent: Sendable {
    /// A `destroy` has ended.
    case destroyed(GroupID)
    /// An `erase` has ended.
    case erased(KeyRange)
    /// A `secure` has ended, with the result of `MergePart.read`.
    case secured([MergePart])
    case planted(GroupID)
    /// The estimated sizes of some local regions.
    case measured([GroupID: UInt64])
    /// The processor time of each event loop since its start.
    case timed([Duration])
    /// Another store has no space for a snapshot of this region.
    case snapshotTooLarge(GroupID)
    /// Another store has acknowledged a further chunk of a snapshot.
    case copied(CopyProgress)
    /// Gets exactly one `answer` with this number, after `wait` at the latest.
    case asked(number: UInt64, AdminRequest, wait: Duration)
    /// The address at which other stores reach this one, which may differ from start to start.
    case advertised(String)
    /// The result of a survey, for the planner and the metrics.
    indirect case surveyed(CopyCount)
    /// A `surveySizes` has ended.
    indirect case sizesSurveyed(Survey)
    /// Ends a drain of this store's leaders.
    case undrained
    /// A `raise` has succeeded.
    case raised(ProgramLevel)
    /// A distance to another store has changed clearly.
    indirect case distances(StoreDistances)
}

package enum PlacementEffect: Sendable {
    /// Carry out its steps, forget all about the group, and report `destroyed`. A failure stops the
    /// node.
    case destroy(ReplicaDestruction)
    /// Delete `RegionDescriptor.spansOfKeys` of this range, which no local replica has, without
    /// holding up the applies. Then report `erased`. The next start asks again, so no flush is
    /// needed.
    case erase(KeyRange)
    /// Call `MergePart.read` on a thread that may wait for the disk, then flush the data, and
    /// report `secured`. A failure stops the node.
    case secure([RegionDescriptor])
    /// Write `MergeSeed.data`, flush it, and report `planted`. A failure stops the node.
    indirect case plant(MergeSeed, inheritedBytes: Int)
    /// A newer state of an active cluster. Save it for the next start (`StorePast.cluster`), and
    /// follow its addresses and its rate.
    case keep(ClusterState)
    /// A region is about to arrive whose time may be earlier than `Shard.timeOfExpiry` was. From
    /// now on compactions drop nothing, until that gives a time again.
    case suspendExpiry
    /// Measure these stored keys in the whole cluster, and report `sizesSurveyed`.
    case surveySizes([KeyRange])
    /// These stored keys are above their quota now. Remove any garbage among them soon.
    case reclaim([KeyRange])
    /// Give the directory this level, refuse programs below it from then on, and report `raised`.
    case raise(ProgramLevel)
    case answer(number: UInt64, AdminAnswer)
    /// A line for the operator's log.
    case note(PlacementNote)
}

/// What a store finds on its disk beside its replicas.
package struct StorePast: Sendable {
    /// See `RecoveredStore`.
    package var tombstones: [GroupID: ReplicaID] = [:]
    package var unfinished: [GroupID] = []
    /// The last `keep` that has reached the disk.
    package var cluster: ClusterState?
    /// The last `ShardEffect.saveTokens` that has reached the disk.
    package var tokens: TokenTable?

    package init() {}

    package init(_ recovered: RecoveredStore, cluster: ClusterState?) {
        tombstones = recovered.tombstones
        unfinished = recovered.unfinished
        self.cluster = cluster
    }

    /// Whether the cluster is active. A crash may have come before the state was saved.
    package func isPlaced(with replicas: [Replica]) -> Bool {
        cluster != nil || !tombstones.isEmpty
            || replicas.contains { $0.raft.id.generation > 0 || $0.raft.membership.number > 0 }
    }
}
