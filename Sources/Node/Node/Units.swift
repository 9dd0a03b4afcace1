/// The gateway and the shard of one core, as one value that a host steps.
///
/// They normally exchange envelopes. As a shortcut, a cached read of one key is answered in the
/// step that received it, under the same lease.
///
/// The host receives the effects after the step. It must not step again meanwhile, and queues any
/// events that the effects cause.
///
/// The type is noncopyable, so that a core has one state. The units themselves are copyable only
/// because the compiler's ownership check of such large structs is very slow.
package import API
package import Base
internal import DequeModule
package import Replication
package import Telemetry

package struct Units: ~Copyable {
    package private(set) var gateway: Gateway
    package private(set) var shard: Shard
    /// Both lists of effects are empty between two steps.
    private var effects: Effects = []
    private var shardEffects: ShardEffects = []

    package init(gateway: consuming Gateway, shard: consuming Shard) {
        self.gateway = gateway
        self.shard = shard
    }

    /// When either wants `deadlineReached`.
    package var nextDeadline: Instant? {
        guard let first = gateway.nextDeadline else { return shard.nextDeadline }
        return min(first, shard.nextDeadline ?? first)
    }

    package mutating func sampleReplicas(at now: Now) -> [ReplicaSample] {
        shard.sampleReplicas(at: now)
    }

    package mutating func touchedGroups() -> [GroupID] { shard.touchedGroups() }

    package mutating func inconsistencyOfLastStep() -> String? { shard.inconsistencyOfLastStep() }

    package mutating func setSlowThreshold(nanoseconds: UInt64) {
        gateway.setSlowThreshold(nanoseconds: nanoseconds)
    }

    package func measure(into scrape: inout Scrape) {
        gateway.measure(into: &scrape)
        shard.measure(into: &scrape)
    }

    package mutating func step(
        _ event: consuming Event, at now: Now, _ execute: (consuming GatewayEffect) -> Void,
        ofShard executeForShard: (consuming ShardEffect) -> Void
    ) {
        switch consume event {
        case .gateway(let event): gateway.step(event, at: now, into: &effects)
        case .shard(let event): shard.step(event, at: now, into: &shardEffects)
        case .received(let envelope):
            let sender = envelope.from
            switch envelope.open() {
            case .gateway(let message): gateway.step(message, from: sender, at: now, into: &effects)
            case .shard(let message):
                shard.step(message, from: sender, at: now, into: &shardEffects)
            }
        }
        while let effect = effects.popFirst() { execute(effect) }
        while let effect = shardEffects.popFirst() { executeForShard(effect) }
    }

    /// Accepts a request that the host parses on another thread and then passes to `serve`.
    package mutating func accept(large request: Request, at now: Now) -> LargeTransaction {
        gateway.accept(large: request, at: now)
    }

    package mutating func serve(
        _ parsed: LargeTransaction.Parsed, _ exchange: ExchangeID, at now: Now,
        _ execute: (consuming GatewayEffect) -> Void
    ) {
        gateway.begin(parsed, exchange, at: now, into: &effects)
        while let effect = effects.popFirst() { execute(effect) }
    }

    /// Handles a request, and answers it in this step if possible.
    /// - Parameter clock: read after an inline read, to measure the request's duration.
    // Hot path: every request.
    package mutating func serve(
        _ request: consuming Request, _ exchange: ExchangeID, at now: Now,
        clock: () -> Instant, _ execute: (consuming GatewayEffect) -> Void
    ) {
        if let question = gateway.begin(request, exchange, at: now, into: &effects) {
            if let route = gateway.localRoute(of: question),
                let found = shard.readAtOnce(
                    question.request.commands[0], in: route, at: now)
            {
                let now = Now(instant: clock(), wall: now.wall)
                gateway.answer(question, found, at: now, into: &effects)
            } else {
                gateway.ask(question, at: now, into: &effects)
            }
        }
        while let effect = effects.popFirst() { execute(effect) }
    }
}
