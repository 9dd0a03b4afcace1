/// An effect of either unit, as the trace and the observers see it.
internal import Node

enum Effect: Sendable {
    case gateway(GatewayEffect)
    case shard(ShardEffect)

    /// The envelope that it sends.
    var envelope: Envelope? {
        switch self {
        case .gateway(.send(let envelope)), .shard(.send(let envelope)): envelope
        default: nil
        }
    }
}
