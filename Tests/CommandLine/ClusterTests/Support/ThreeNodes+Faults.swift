// Faults for three nodes under load: kills, graceful stops, pauses, a restart of all, a full disk.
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

    /// Fills the disk of a store that leads some regions, and empties it again.
    func undergoFullDisk(
        _ disk: NodeDisk, of node: Int, _ goOn: (String) async throws -> Void
    ) async throws {
        let (isFull, leaders) = ("martlet_store_disk_full", #"martlet_raft_regions{role="leader"}"#)
        try #require(try await metric(leaders, at: node) ?? 0 > 0)
        try disk.fill()
        try await wait("a full disk") { try await metric(isFull, at: node) == 1 }
        try await goOn("while the disk of store \(node) is full")
        try await wait("store \(node) to hand over its regions") {
            try await metric(leaders, at: node) == 0
        }
        try await goOn("while store \(node) leads no region")
        try disk.empty()
        try await wait("free space") { try await metric(isFull, at: node) == 0 }
        try await goOn("after the disk of store \(node) was full")
    }
}
