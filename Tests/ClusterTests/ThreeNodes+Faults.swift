// Faults for three nodes under load: kills, graceful stops, pauses, and a restart of all.
import Glibc
import Testing

extension ThreeNodes {
    /// - Parameter goOn: waits until clients have made progress. It receives the situation's name.
    func undergoFaults(_ goOn: (String) async throws -> Void) async throws {
        try await goOn("before anything happens")
        for signal in [SIGKILL, SIGTERM] {
            for hitsLeader in [true, false] {
                let leader = try await leader()
                let victim = try #require(
                    ThreeNodes.all.first { ($0 == leader) == hitsLeader })
                try self.signal(victim, signal)
                try await goOn("without store \(victim)")
                try start(victim)
                try await goOn("with store \(victim) again")
            }
        }
        for _ in 0..<2 {
            let leader = try await leader()
            try signal(leader, SIGSTOP)
            try await goOn("while store \(leader) is paused")
            try signal(leader, SIGCONT)
            try await goOn("after store \(leader) was paused")
        }
        for node in ThreeNodes.all { try signal(node, SIGKILL) }
        for node in ThreeNodes.all { try start(node) }
        try await goOn("after all were killed")
    }
}
