// Bank transfers on three nodes that are killed, paused and restarted. `PartitionTests` runs the
// same workload with partitions.
import Testing

@Suite(.serialized) struct BankTests {
    @Test func everyVersionHasTheExactTotal() async throws {
        try await withThreeNodes { nodes in
            let tellers = try Tellers(of: ThreeNodes.all.map { nodes.url($0) })
            try await tellers.open()
            try await tellers.beside(6) {
                try await nodes.undergoFaults { try await tellers.goOn(nodes, $0) }
            }
            #expect(tellers.mistakes.isEmpty)
        }
    }
}
