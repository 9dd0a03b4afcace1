/// Lets the other parts of a node read the state of the units of a core.
internal import API
internal import Base
internal import HTTP
internal import NIOCore
internal import Node
internal import Replication
internal import Telemetry
internal import TokenRules

extension Core {
    /// The status of region 1, whose membership is the cluster's; nil on all cores but core 0,
    /// and on a store without a replica of it.
    var groupStatus: GroupStatus? { inspect { $0.groupStatus } }

    /// Reads the state of the shard. It must not be called from an effect of a unit.
    func inspect<Value>(_ read: (borrowing Shard) -> Value) -> Value {
        loop.assertInEventLoop()
        return read(units.shard)
    }

    /// Reads the state of the shard after everything that was posted to it before. Can be called
    /// from any thread.
    func inspectLater(_ read: @escaping @Sendable (borrowing Shard) -> Void) {
        loop.execute { self.enqueue { core, _ in core.inspect(read) } }
    }

    /// Whether the gateway has verified a JWT, and still accepts it. Returns false during a step,
    /// when the units must not be accessed.
    func knows(jwt digest: SecretDigest, at wall: WallTime) -> Bool {
        !isRunning && units.gateway.knows(jwt: digest, at: wall)
    }

    /// The metrics of this core's units and connections.
    func measure() -> Scrape {
        loop.assertInEventLoop()
        var scrape = Scrape()
        units.measure(into: &scrape)
        front.measure(into: &scrape)
        if index == 0 { services.peers.measure(into: &scrape) }
        return scrape
    }
}
