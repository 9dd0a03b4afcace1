// Steps a gateway or a shard without the other unit of its core.
import Base
import Node
import Testing

extension Gateway {
    mutating func take(_ event: Event, at now: Now, into effects: inout Effects) {
        if case .gateway(let own) = event {
            step(own, at: now, into: &effects)
        } else if case .received(let envelope) = event, case .gateway(let own) = envelope.open() {
            step(own, from: envelope.from, at: now, into: &effects)
        } else {
            Issue.record("\(event) is not for a gateway")
        }
    }
}

extension Shard {
    mutating func take(_ event: Event, at now: Now, into effects: inout ShardEffects) {
        if case .shard(let own) = event {
            step(own, at: now, into: &effects)
        } else if case .received(let envelope) = event, case .shard(let own) = envelope.open() {
            step(own, from: envelope.from, at: now, into: &effects)
        } else {
            Issue.record("\(event) is not for a shard")
        }
    }
}
