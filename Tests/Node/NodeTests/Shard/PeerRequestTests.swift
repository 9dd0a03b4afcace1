// What a shard does with the requests that other stores send it: which it gives up when a
// connection breaks, and how many it takes.
import Base
import Commands
import Node
import Raw
import Replication
import Storage
import Telemetry
import Testing

@Suite struct PeerRequestTests {
    private static let other = StoreID(2)
    private static let gateway = UnitAddress(core: 0, unit: .gateway, store: other)

    /// Stores talk over two connections, one for each that asks.
    @Test func aStoreThatCannotBeCalledIsStillAnswered() {
        var host = ShardHost()
        let write = host.sendAll([.put("k", "v")], from: Self.gateway)
        host.endTurn()
        host.step(.peerUnreachable(Self.other))
        #expect(host.replies[write] == nil, "it came by the other connection")
        host.settle()
        #expect(host.replies[write] == [.raw(.written(previous: nil))])
    }

    @Test func whatAStoreAskedIsGivenUpWithItsConnection() throws {
        var host = ShardHost()
        let write = host.sendAll([.put("k", "v")], from: Self.gateway)
        host.endTurn()
        host.step(.peerLost(Self.other))
        guard case .refused(.outcomeUnknown)? = host.replies[write]?.first else {
            Issue.record("\(host.replies)")
            return
        }
        let owesPeers = host.shard.owesPeers
        #expect(!owesPeers)
    }

    // History: the log of a leader failed, and for a second healthy stores answered every write
    // with "internal", not to be tried again.
    @Test func whatAFailedStoreRefusesMayWaitForTheNextLeader() {
        var host = ShardHost()
        host.step(.storeFailed(.failed("sync: input/output error")))
        let write = host.sendAll([.put("k", "v")], from: Self.gateway)
        #expect(host.replies[write] == [.refused(.noLeader)])
        let own = host.send(.put("k", "v"))
        guard case .refused(.storageFailed)? = host.replies[own]?.first else {
            Issue.record("its own clients hear why")
            return
        }
    }

    @Test func requestsPastTheLimitAreRefusedAndCounted() {
        var host = ShardHost()
        for _ in 0..<Limits.requestsFromPeers {
            _ = host.sendAll([.put("k", "v")], from: Self.gateway)
        }
        #expect(host.replies.isEmpty)
        let tooMany = host.sendAll([.get("k"), .get("l")], from: Self.gateway)
        let full = Outcome.refused(.overloaded(resource: .peerRequests))
        #expect(host.replies == [tooMany: [full, full]])
        let counted = host.shard.counters.overloads[.peerRequests]
        #expect(counted == 2)
    }
}
