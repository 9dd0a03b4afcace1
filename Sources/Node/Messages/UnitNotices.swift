/// What the units of one node tell each other, apart from requests and replies.
package import Base
internal import Commands
internal import Placement
package import Replication
package import TokenRules
package import Transactions

/// Identifies a question of a gateway to its host or to the shard of core 0.
package typealias HostTicket = UInt64

package enum GatewayNotice: Sendable {
    /// Where the leader of region 1 is.
    case leader(LeaderPlace)
    /// After the first split, the range and the leader of a region.
    indirect case region(RegionNotice)
    /// Where to find regions of which this store may have no replica.
    case located([RegionLocation])
    /// The zones of the stores, for reads from a near replica.
    case zones([StoreID: String])
    /// This store has applied every entry that was committed when it started. It is sent once.
    case caughtUp
    /// Whether this store was drained and has not led since.
    case drained(Bool)
    /// Whether log syncs are so slow that this store avoids leading.
    case slowDisk(Bool)
    /// Whether a sync of the log does not end.
    case hungDisk(Bool)
    /// Whether writes of the data have waited long for the storage engine.
    case writesStopped(Bool)
    /// The time of region 1, whenever it differs from what the gateways were told.
    case time(ToldTime)
    /// The cluster has finished its `Upgrade` to the level of this program.
    case upgraded
    /// From the leader of region 1 on the same core; an empty table when its leadership ends.
    indirect case indexes(IndexTable)
    /// From a leader of the same core: the lock has outlived its time to live.
    indirect case overdueLock(LockID, primary: LockID)
    /// From a shard of the same core, which could not carry out this notice.
    indirect case returned(CommitStep)
    /// Like `overdueLock`, for the intent of a range delete that spans regions.
    indirect case overdueIntent(DeletionIntent)
    /// From a leader of the same core, for which the gateway asks region 1 for timestamps.
    indirect case oracle(OracleCall)
    /// From the shard of core 0, after each reply of region 1.
    indirect case tokens(AccessCopy)
    indirect case tokenAnswer(HostTicket, TokenAnswer)
    /// From another gateway.
    indirect case tokensUsed(TokenUse)
    case gateway(any MessageOfGateways)
    /// From the gateway itself, whose last step has left work for its watches.
    case moreWork
}

package enum ShardNotice: Sendable {
    /// Tells the shards of other cores the range of region 1.
    indirect case region(RegionNotice)
    /// Tells the shards of other cores whether they may read the shared engine directly (the group
    /// has one replica) or must forward reads. Carries an increasing sequence number and the
    /// group's time.
    case serving(Bool, number: UInt64, time: WallTime)
    /// Acknowledges `serving`: the shard no longer acts on an earlier one.
    case servingSeen(number: UInt64)
    /// Whether the host's probe of the disk does not end.
    case hungDisk(Bool)
    /// The gateway's reply to a call for timestamps.
    indirect case oracle(OracleCall)
    /// From a gateway to core 0: it checks requests by this revision now.
    case tokensAdopted(revision: UInt64)
    /// From a gateway to core 0. It gets exactly one `tokenAnswer`.
    indirect case tokenRequest(HostTicket, TokenRequest)
    case shard(any MessageOfShards)
}

/// Where a group's leader is, as far as this node knows.
package enum LeaderPlace: Hashable, Sendable {
    case here
    case store(StoreID)
    case unknown
}

/// A region as its local replica knows it. The range is empty until the replica has data, and
/// again after it has stopped for good.
package struct RegionNotice: Hashable, Sendable {
    package var descriptor: RegionDescriptor
    package var leader: LeaderPlace

    package init(descriptor: RegionDescriptor, leader: LeaderPlace) {
        self.descriptor = descriptor
        self.leader = leader
    }
}

/// A message whose content only shards know.
package protocol MessageOfShards: AnyObject, Sendable {
    /// For traces.
    var subject: (kind: StaticString, region: GroupID?) { get }
}

/// A message whose content only gateways know.
package protocol MessageOfGateways: AnyObject, Sendable {
    /// For traces.
    var subject: (kind: StaticString, count: Int) { get }
}
