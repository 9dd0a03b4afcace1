/// The inputs of a node's units. Each kind of unit has its own type, so that a host cannot give it
/// an event of the other kind.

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
