// A read that is answered in the step that brought it, and everything that must not be.
import API
import Base
import Node
import Replication
import Testing

@Suite struct UnitsTests {
    private static func filled() -> NodeHost {
        var host = NodeHost()
        for key in ["a", "b/1", "b/2"] {
            _ = host.run(.put, "/v1/raw/kv/\(key)", "value of \(key)")
        }
        _ = host.run(.put, "/v1/raw/kv/large", String(repeating: "x", count: 100 << 10))
        _ = host.run(.put, "/v1/raw/kv/brief?ttl_seconds=60", "b")
        return host
    }

    static let requests: [(method: Method, target: String, fields: [HeaderName: String])] = [
        (.get, "/v1/raw/kv/a", [:]), (.head, "/v1/raw/kv/a", [:]), (.get, "/v1/raw/kv/none", [:]),
        (.get, "/v1/raw/kv/large", [:]), (.get, "/v1/raw/kv/brief", [:]),
        (.get, "/v1/raw/kv/a", [.ifNoneMatch: "*"]), (.get, "/v1/raw/kv/a", [.ifMatch: "\"x\""]),
        (.get, "/v1/raw/entry?key=a", [:]), (.get, "/v1/raw/entry?key=large", [:]),
        (.get, "/v1/raw/scan?prefix=b/&limit=1", [:]), (.get, "/v1/raw/scan?delimiter=/", [:]),
        (.get, "/v1/raw/count?prefix=b/", [:]), (.get, "/v1/raw/kv/", [:]),
        (.get, "/v1/raw/kv/a?consistency=stale", [:]), (.get, "/v1/limits", [:]),
    ]

    @Test(arguments: requests.indices)
    func bothWaysGiveTheSameAnswer(_ number: Int) throws {
        let (method, target, fields) = Self.requests[number]
        var answers: [Response] = []
        for asksByEnvelope in [false, true] {
            var host = Self.filled()
            host.asksByEnvelope = asksByEnvelope
            let answer = host.run(method, target, nil, fields)
            answers.append(try #require(answer))
            let isIdle = host.core.units.gateway.isIdle && host.core.units.shard.isIdle
            #expect(isIdle)
        }
        #expect(answers[0] == answers[1])
    }

    private static func serve(
        _ target: String, by host: inout NodeHost
    ) -> [GatewayEffect] {
        var effects: [GatewayEffect] = []
        let now = host.now
        host.core.units.serve(
            Request(method: .get, target: Bytes(target.utf8)),
            ExchangeID(slot: 1, generation: 1, stream: 1), at: now, clock: { now.instant }
        ) { effects.append($0) }
        return effects
    }

    @Test func aReadOfMemoryLeavesNoState() {
        var host = Self.filled()
        let effects = Self.serve("/v1/raw/kv/a", by: &host)
        guard effects.count == 1, case .respond(_, let response, _) = effects[0] else {
            Issue.record("\(effects)")
            return
        }
        #expect(response.status == 200 && response.text == "value of a")
        let isIdle = host.core.units.gateway.isIdle
        #expect(isIdle)
    }

    @Test func whileAnotherStoreLeadsItIsAsked() {
        var host = Self.filled()
        let other = StoreID(2)
        let place = Envelope(
            from: NodeHost.shardAddress, to: NodeHost.gatewayAddress,
            body: .toGateway(.leader(.store(other))))
        host.handle(.received(place))
        let effects = Self.serve("/v1/raw/kv/a", by: &host)
        guard effects.count == 1, case .send(let envelope) = effects[0] else {
            Issue.record("\(effects)")
            return
        }
        #expect(envelope.to.store == other)
    }
}
