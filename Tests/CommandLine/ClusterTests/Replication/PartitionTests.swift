// Every kind of partition between three nodes in network namespaces, while clients reach all of
// them. No acknowledged write is lost, no read is stale, and the majority stays available.
import Base
import Foundation
import Glibc
import HTTP
import ProcessSupport
import Simulation
import Testing

@Suite(.serialized, .enabled(if: NodeNetwork.isPossible, "network namespaces need root"))
struct PartitionTests {
    private func withNetwork(
        _ body: (ThreeNodes, NodeNetwork) async throws -> Void
    ) async throws {
        let folder = try makeFolder()
        defer { try? FileManager.default.removeItem(at: folder) }
        let network = try NodeNetwork()
        let nodes = try await ThreeNodes(in: folder, on: network)
        try await body(nodes, network)
    }

    // The lease ends before the other stores may elect a leader. The isolated leader therefore
    // answers no read from its old data, and it cannot acknowledge a write.
    @Test func aLeaderThatIsCutOffAnswersNothingOld() async throws {
        try await withNetwork { nodes, network in
            let leader = try await nodes.leader()
            let others = ThreeNodes.all.filter { $0 != leader }
            #expect(try await nodes.put("k", "old", at: leader) == 200)
            for other in others { try network.cut(leader, other) }
            try await nodes.wait("the others to write") {
                try await nodes.put("k", "new", at: others[0]) == 200
            }
            let read = try await nodes.send(ClientRequest("GET", "/v1/raw/kv/k"), at: leader)
            #expect(read.status == 503, "\(read.text)")
            let write = try await nodes.put("k", "never", at: leader)
            #expect(write == 503 || write == 504)
            try network.heal()
            try await nodes.wait("the old leader to read what it missed") {
                let read = try await nodes.send(ClientRequest("GET", "/v1/raw/kv/k"), at: leader)
                #expect(read.status != 200 || read.text == "new", "\(read.text)")
                return read.status == 200
            }
        }
    }

    // Pre-vote: a follower that cannot reach the leader gets no votes and causes no election.
    @Test func aFollowerWithoutItsLeaderCausesNoElection() async throws {
        try await withNetwork { nodes, network in
            let leader = try await nodes.leader()
            let others = ThreeNodes.all.filter { $0 != leader }
            try network.cut(leader, others[0])
            let changes = try await nodes.metric("martlet_raft_leader_changes_total", at: leader)
            try await nodes.wait("store \(others[0]) to have asked in vain") {
                let asks = #"martlet_raft_regions{role="pre_candidate"}"#
                return try await nodes.metric(asks, at: others[0]) == 1
            }
            for number in 0..<20 {
                #expect(try await nodes.put("n\(number)", "x", at: others[1]) == 200)
            }
            #expect(
                try await nodes.metric("martlet_raft_leader_changes_total", at: leader) == changes)
            try network.heal()
            try await nodes.wait("store \(others[0]) to read what it missed") {
                try await nodes.get("n19", at: others[0]) == "x"
            }
        }
    }

    @Test func whatClientsAreToldIsLinearizable() async throws {
        let seed = testSeed
        try await withNetwork { nodes, network in
            let urls = ThreeNodes.all.map { nodes.url($0) }
            let recorded = try RecordedClients(of: urls)
            let tellers = try Tellers(of: urls)
            try await tellers.open()
            try await tellers.beside(4) {
                try await recorded.beside(6, seed: seed) {
                    try await partitions(nodes, network, recorded)
                }
                try await tellers.goOn(nodes, "after all partitions")
            }
            recorded.expectLinearizable(readsAtLeast: 50, seed: seed)
            #expect(tellers.mistakes.isEmpty)
        }
    }

    @Test(.enabled(if: NodeNetwork.losesPackets, "packets are lost by nftables"))
    func whatClientsAreToldIsLinearizableWherePacketsAreLost() async throws {
        let seed = testSeed
        try await withNetwork { nodes, network in
            try network.lose(percent: 10)
            let recorded = try RecordedClients(of: ThreeNodes.all.map { nodes.url($0) })
            try await recorded.beside(6, seed: seed) {
                for part in 1...3 { try await recorded.goOn(nodes, "of part \(part)") }
            }
            recorded.expectLinearizable(readsAtLeast: 50, seed: seed)
        }
    }

    private func partitions(
        _ nodes: ThreeNodes, _ network: NodeNetwork, _ recorded: RecordedClients
    ) async throws {
        try await recorded.goOn(nodes, "before anything is cut")
        func both(_ one: Int, _ other: Int) -> [(Int, Int)] { [(one, other), (other, one)] }
        // The dropped directions (sender, receiver), given the leader and its two followers.
        let cuts: [(String, (Int, Int, Int) -> [(Int, Int)])] = [
            ("the leader", { both($0, $1) + both($0, $2) }),
            ("a follower", { both($0, $1) + both($1, $2) }),
            ("the leader and a follower from each other", { leader, one, _ in both(leader, one) }),
            ("the followers from each other", { _, one, other in both(one, other) }),
            ("what the leader says", { [($0, $1), ($0, $2)] }),
            ("what the leader hears", { [($1, $0), ($2, $0)] }),
        ]
        for (what, cut) in cuts {
            let leader = try await nodes.leader()
            let others = ThreeNodes.all.filter { $0 != leader }
            for (from, to) in cut(leader, others[0], others[1]) {
                try network.cut(from: from, to: to)
            }
            try await recorded.goOn(nodes, "without \(what)")
            try network.heal()
            try await recorded.goOn(nodes, "after \(what) was cut off")
        }
        for (one, other) in [(1, 2), (1, 3), (2, 3)] { try network.cut(one, other) }
        try await nodes.wait("the leader to step down") {
            try await nodes.send(ClientRequest("PUT", "/v1/raw/kv/other"), at: 1).status != 200
        }
        try network.heal()
        try await recorded.goOn(nodes, "after all were cut off from each other")
    }
}
