/// The inputs of a node's units. Each kind of unit has its own type, so that a host cannot give it
/// an event of the other kind.
package import API
package import Commands
package import Failpoints
package import Raft
package import Replication
package import Storage
package import Telemetry
package import TokenRules

package typealias ReadToken = UInt64
package typealias ScrapeToken = UInt64

/// An input of a core, as it waits in the queue of a host.
package enum Event: Sendable {
    case gateway(GatewayEvent)
    case shard(ShardEvent)
    case received(Envelope)

    @inline(__always)
    package var unit: UnitAddress.Unit {
        switch self {
        case .gateway: .gateway
        case .shard: .shard
        case .received(let envelope): envelope.to.unit
        }
    }
}

package enum GatewayEvent: Sendable {
    case request(ExchangeID, Request)
    /// A failpoint of the host rejects the request with this problem before any work is done.
    indirect case refused(ExchangeID, Request, Problem)
    /// The client of that exchange has gone.
    case cancelled(ExchangeID)
    /// An operator has cancelled that request.
    case interrupted(RunningRequestID)
    /// The connection of this exchange has closed.
    case disconnected(ExchangeID)
    indirect case computed(GatewayTask.Result)
    /// The streamed response of that exchange has room for its next part.
    case writable(ExchangeID)
    /// The next piece of a streamed request body, after `readBody`.
    indirect case body(ExchangeID, BodyPiece)
    indirect case scraped(ScrapeToken, Scrape)
    case failpoints(ScrapeToken, [FailpointState])
    indirect case stores(ScrapeToken, Result<ClusterReport, Problem>)
    /// A secret for a token with its digest, and one for the stores.
    indirect case secretsDrawn(ScrapeToken, secret: String, SecretDigest, PeerSecret)
    /// The verdict on a JWT by the table of that revision.
    indirect case jwtVerified(SecretDigest, revision: UInt64, Result<VerifiedJWT, JWTFault>)
    /// The cluster has removed this store permanently; the text tells the operator what to do.
    case removed(String)
    /// Another cluster claims this store or its address; nil: it no longer does.
    case outside(OutsideClaim?)
    /// Why clients should use another node; nil if they no longer have to.
    case outOfService(String?)
    /// The node takes no new work from now on.
    case stopping
    /// The connection to that store broke, and messages in flight are lost.
    case peerLost(StoreID)
    /// The feature levels of other stores, after a connection opened or broke. A store is never
    /// sent anything above its level.
    case levels(ClusterLevel)
    case diskSpace(DiskGuard)
    /// A write has failed permanently; the host stops the node.
    case storeFailed(StorageError)
    /// Everything that arrived in this turn of the loop has been handed over.
    case turnEnded
    /// The shard of this core has ended its turn, so its regions have asked for their timestamps.
    case regionsHaveAsked
    /// `nextDeadline` has passed: a timeout is due, or deferred work can continue.
    case deadlineReached
}

package enum ShardEvent: Sendable {
    /// The group's log, up to that write, is on disk.
    case logged(GroupID, DurabilityToken)
    /// The data has every entry of the group up to that index, for reads; not yet on disk.
    case applied(GroupID, through: LogIndex)
    /// The data has every entry of the group up to that index on disk.
    case flushed(GroupID, through: LogIndex)
    case readFinished(ReadToken, Result<Outcome, StorageError>, ReadCost = ReadCost())
    /// Requests a change of a group. The table of stores, if given, is proposed first.
    indirect case change(GroupID, GroupChangeID, GroupChange, StoreTable?)
    /// A snapshot at that index was delivered to that replica; nil if the delivery failed.
    case snapshotEnded(GroupID, to: ReplicaID, at: LogIndex?)
    indirect case placement(PlacementEvent)
    /// For core 0; nil if the write has failed.
    case tokensSaved(revision: UInt64?)
    /// For core 0.
    indirect case keysFetched(KeyFetch, FetchedKeys)
    /// The incoming connection from that store broke, and messages in flight are lost.
    case peerLost(StoreID)
    /// The shard's outgoing connection to that store broke. Requests from that store use another
    /// connection and continue.
    case peerUnreachable(StoreID)

    // These mean the same as for a gateway.
    case levels(ClusterLevel)
    case diskSpace(DiskGuard)
    case storeFailed(StorageError)
    case turnEnded
    case deadlineReached
}
