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
        /// Several requests that write to one region, and several replies (`SharedEnvelopes`).
        case requests([RegionRequest])
        case replies([RegionReply])
        /// The request's deadline has passed or its client has left. The shard drops commands that
        /// have not begun, and replies at once with the outcomes that it knows.
        case expire(RegionRequest.Number)
        case raft(PeerMessage)
        /// Between the shards of core 0 of two stores. Like `raft`, these two may be lost.
        indirect case placement(PlacementMessage)
        indirect case access(AccessMessage)
        /// Notices never leave a node.
        case toGateway(GatewayNotice)
        case toShard(ShardNotice)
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

/// Commands for one region, all reads or all writes.
package struct RegionRequest: Sendable {
    /// Identifies a request among those of its requester.
    package typealias Number = UInt64

    /// The number of a `CommitStep.finishLater` whose sender waits for no reply. A store that
    /// cannot carry it out has its own gateway send an ordinary finish.
    package static let numberOfNotices = Number.max

    package var number: Number
    /// When the requester stops waiting. Between stores it is sent as the remaining time.
    package var deadline: Instant
    package var commands: [Command]
    /// The consistency option of reads; nil means linearizable, at the leader, without a version.
    package var rule: ReadRule?
    /// The region that has the commands' keys, as the requester knows it.
    package var route: RegionRoute
    /// The work after which the region refuses what is not decided yet; 0 for no bound.
    package var workMax: UInt32 = 0
    /// Set for the writes of a caller that pays for what they store.
    package var grant: WriteGrant?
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

    package var notice: CommitStep? {
        guard number == Self.numberOfNotices, case .commitStep(let step) = commands[0] else {
            return nil
        }
        return step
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
