// The history of real clients is linearizable for each key while three nodes are killed, paused,
// stopped and restarted. A lost write or a stale read would violate this.
import Base
import Foundation
import Glibc
import HTTP
import ProcessSupport
import Simulation
import Testing

@Suite(.serialized) struct HistoryTests {
    @Test func whatClientsAreToldIsLinearizable() async throws {
        let seed = testSeed
        try await withThreeNodes { nodes in
            let recorded = try RecordedClients(of: ThreeNodes.all.map { nodes.url($0) })
            try await recorded.beside(6, seed: seed) {
                try await nodes.undergoFaults { try await recorded.goOn(nodes, $0) }
            }
            recorded.expectLinearizable(readsAtLeast: 100, seed: seed)
        }
    }
}
