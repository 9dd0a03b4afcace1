/// The message type between cores and between nodes.
///
/// Within a node an envelope is passed as a value; between stores it is encoded as `PeerEnvelope`.
/// Raft messages may be lost, duplicated and reordered. A request arrives at most once. If its
/// connection breaks, the host reports `peerLost`, and no reply arrives afterwards.
package import Base
package import Commands
package import Placement
internal import Raft
package import Replication
package import TokenRules
package import Transactions

package struct UnitAddress: Hashable, Sendable {
    package enum Unit: UInt8, Hashable, Sendable {
        case gateway
        case shard
    }

    /// The unit's store; nil for the local store.
    package var store: StoreID?
    /// For a remote requester, the connection on which its request arrived. The reply uses only
    /// that connection, so that a restarted store never receives a reply to a request from before
    /// its restart.
    package var connection: UInt32 = 0
    private var coreNumber: UInt16
    package var unit: Unit
    /// Whether a message of another store goes to this core without having passed core 0.
    package var skipsDirectory = false

    /// `0 ..< cores`
    package var core: Int { Int(coreNumber) }

    package init(core: Int, unit: Unit, store: StoreID? = nil) {
        coreNumber = UInt16(core)
        self.unit = unit
        self.store = store
    }
}

package struct Envelope: Sendable {
    package enum Body: Sendable {
        case request(RegionRequest)
        case reply(RegionReply)
        /// Several requests that write to one region, and several replies (`Runs`).
        case run([RegionRequest])
        case replies([RegionReply])
        /// The request's deadline has passed or its client has left. The shard drops commands that
        /// have not begun, and replies at once with the outcomes that it knows.
        case expire(RegionRequest.Number)
        case raft(PeerMessage)
        /// Tells the local gateways where the leader is.
        case leader(LeaderPlace)
        /// After the first split, tells the local gateways the range and leader of a region. The
        /// shards of other cores receive it for region 1.
        indirect case region(RegionNotice)
        /// Tells the local gateways, once, that this store has applied every entry that was
        /// committed when it started.
        case caughtUp
        /// Tells the local gateways whether this store was drained and has not led since.
        case drained(Bool)
        /// Tells the local gateways whether log syncs are so slow that this store avoids leading.
        case slowDisk(Bool)
        /// To gateways: whether a sync of the log does not end.
        case hungDisk(Bool)
        /// To gateways: whether writes of the data have waited long for the storage engine.
        case writesStopped(Bool)
        /// To gateways: the time of region 1, whenever it differs from what they were told.
        case time(ToldTime)
        /// Tells the shards of other cores whether they may read the shared engine directly (the
        /// group has one replica) or must forward reads. Carries an increasing sequence number and
        /// the group's time.
        case serving(Bool, number: UInt64, time: WallTime)
        /// Acknowledges `serving`: the shard no longer acts on an earlier one.
        case servingSeen(number: UInt64)
        /// Between the shards of core 0 of two stores. Like `raft`, it may be lost.
        indirect case placement(PlacementMessage)
        /// Tells the local gateways where to find regions of which this store may have no replica.
        case located([RegionLocation])
        /// Tells the local gateways the zones of the stores, for reads from a near replica.
        case zones([StoreID: String])
        /// Tells the local gateways that the cluster has reached `OutcomeFormat.raised`.
        case asyncOutcomes
        /// About tokens: between the shards of core 0, where it may be lost, and within a node.
        indirect case access(AccessMessage)
        indirect case accessNotice(AccessNotice)
        case shard(any MessageOfShards)
        /// From a leader to the gateway of its core: the lock has outlived its time to live.
        indirect case overdueLock(LockID, primary: LockID)
        /// Between a leader and the gateway of its core, which asks region 1 for timestamps.
        indirect case oracle(OracleCall)
        /// The same for the intent of a range delete that spans regions.
        indirect case overdueIntent(DeletionIntent)
    }

    package var from: UnitAddress
    package var to: UnitAddress
    package var body: Body

    package init(from: UnitAddress, to: UnitAddress, body: Body) {
        self.from = from
        self.to = to
        self.body = body
    }

    /// Sends a request or a Raft message of another store straight to the core of its region.
    package mutating func addressRegion(cores: Int) {
        guard cores > 1 else { return }
        switch body {
        case .request(let request):
            to = UnitAddress(core: request.route.region.core(of: cores), unit: .shard)
        case .raft(let message):
            to = UnitAddress(core: message.group.core(of: cores), unit: .shard)
            to.skipsDirectory = to.core != 0
        default: break
        }
    }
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

/// Commands for one region, all reads or all writes.
package struct RegionRequest: Sendable {
    /// Identifies a request among those of its requester.
    package typealias Number = UInt64

    package var number: Number
    /// When the requester stops waiting. Between stores it is sent as the remaining time.
    package var deadline: Instant
    package var commands: [Command]
    /// The consistency option of reads; nil means linearizable, at the leader, without a version.
    package var rule: ReadRule?
    /// The region that has the commands' keys, as the requester knows it.
    package var route: RegionRoute
    /// Set for several versioned writes from an earlier program. It cannot continue a run of which
    /// locks have stopped a part, so these writes wait at the leader without a ticket.
    package var lacksTickets = false
    package var payer = Payer.cluster

    package init(
        number: Number, deadline: Instant, commands: [Command], rule: ReadRule? = nil,
        route: RegionRoute = .first
    ) {
        self.number = number
        self.deadline = deadline
        self.commands = commands
        self.rule = rule
        self.route = route
    }
}

/// One outcome for each command of the request, in its order. A further reply without outcomes
/// reports the work of a read that has outlived the request.
package struct RegionReply: Sendable {
    package var number: RegionRequest.Number
    package var outcomes: [Outcome]
    /// Describes the replica that served the outcomes; nil if all were refused.
    package var stamp: ReplicaStamp?
    /// With a refusal for another store: what this store knows of the regions of the keys.
    package var locations: [RegionLocation] = []
    package var cost = CallCost()

    package init(
        number: RegionRequest.Number, outcomes: [Outcome], stamp: ReplicaStamp? = nil
    ) {
        self.number = number
        self.outcomes = outcomes
        self.stamp = stamp
    }

    /// See `Outcome.withoutBytes`.
    package var withoutBytes: RegionReply {
        var small = RegionReply(
            number: number, outcomes: outcomes.map(\.withoutBytes), stamp: stamp)
        small.cost = cost
        return small
    }
}

/// Identifies a request among those of all requesters.
package struct RequestName: Hashable, Sendable {
    package var requester: UnitAddress
    package var number: RegionRequest.Number

    package init(_ requester: UnitAddress, _ number: RegionRequest.Number) {
        self.requester = requester
        self.number = number
    }

    // Hot path: a hash of one word costs a third of that of all fields.
    package func hash(into hasher: inout Hasher) {
        hasher.combine(number ^ UInt64(requester.core) << 48 ^ UInt64(requester.connection) << 40)
    }
}

/// A message whose content only shards know.
package protocol MessageOfShards: AnyObject, Sendable {
    /// For traces.
    var subject: (kind: StaticString, region: GroupID?) { get }
}
