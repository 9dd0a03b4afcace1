// A store has lost acknowledged entries although its files look intact. It neither votes nor
// serves, reports the loss, and can join as a new store.
import Foundation
import Glibc
import HTTP
import ProcessSupport
import Testing

@Suite(.serialized) struct LostLogTests {
    /// Returns the leader and a follower.
    private func roles(_ nodes: ThreeNodes) async throws -> (leader: Int, other: Int) {
        let leader = try await nodes.leader()
        return (leader, try #require(ThreeNodes.all.first { $0 != leader }))
    }

    private func write(_ nodes: ThreeNodes, at leader: Int, having other: Int) async throws {
        for key in 0..<10 { #expect(try await nodes.put("k\(key)", "v", at: leader) == 200) }
        let committed = try await nodes.index("commit_index", at: leader)
        try await nodes.wait("the other to have it") {
            try await nodes.index("applied_index", at: other) >= committed
        }
    }

    private func serve(_ nodes: ThreeNodes, _ node: Int) throws -> Program.Outcome {
        try Program(
            "serve", "--data-dir", "n\(node)", "--listen", "127.0.0.1:\(nodes.port(node))"
        ).in(nodes.folder).run()
    }

    private func expectRefusal(
        _ outcome: Program.Outcome, _ words: String,
        sourceLocation: SourceLocation = #_sourceLocation
    ) {
        #expect(outcome.status == 65, sourceLocation: sourceLocation)
        let isTold = ["data_corrupt", words, "--join http://127.0.0.1:", "martlet recover"]
            .allSatisfy(outcome.messages.contains)
        #expect(isTold, "\(outcome.messages)", sourceLocation: sourceLocation)
    }

    /// History: (1) one store was down while writes were acknowledged by the two others; (2) the
    /// log of one of these lost its end, and the leader died; (3) the two elected a leader without
    /// any of the writes.
    @Test func itDoesNotVote() async throws {
        try await withThreeNodes { nodes in
            let (leader, damaged) = try await roles(nodes)
            let third = try #require(ThreeNodes.all.first { $0 != leader && $0 != damaged })
            try nodes.signal(third, SIGKILL)
            try await write(nodes, at: leader, having: damaged)
            try nodes.signal(damaged, SIGKILL)
            try nodes.signal(leader, SIGKILL)
            let folder = nodes.folder.appending(path: "n\(damaged)")
            try zeroLastRecords(8, in: folder)
            expectRefusal(try serve(nodes, damaged), "has lost its end")

            // Follows the advice of the error.
            try FileManager.default.removeItem(at: folder)
            try nodes.start(leader)
            try nodes.start(third)
            try nodes.start(damaged, joining: leader)
            try await nodes.votes(4, asking: leader)
            for key in 0..<10 { #expect(try await nodes.get("k\(key)", at: damaged) == "v") }
        }
    }

    /// All databases are a consistent older copy, so only other stores can notice the loss: by a
    /// mark of its lineage, or else as its leader. History: the store crashed at every start.
    @Test func theLeaderKnowsMore() async throws {
        try await withThreeNodes { nodes in
            var ended: Program.Outcome?
            // Only the leader that got the acknowledgement is sure to notice.
            for _ in 0..<5 where ended == nil {
                let (leader, restored) = try await roles(nodes)
                let term = try await nodes.metric("martlet_raft_term", at: leader)
                try await setBack(restored, leader, nodes)
                ended = nodes.programs[restored]?.wait(.seconds(10))
                let isSame = try await nodes.metric("martlet_raft_term", at: leader) == term
                try #require(ended != nil || !isSame, "it serves as if it had everything")
            }
            let messages = try #require(ended).messages
            #expect(ended?.status == 65 && messages.contains("--join http://127.0.0.1:"))
            #expect(messages.contains(/the leader knows that entry|put back to an earlier state/))
        }
    }

    private func setBack(_ node: Int, _ leader: Int, _ nodes: ThreeNodes) async throws {
        let folder = nodes.folder.appending(path: "n\(node)")
        let backup = nodes.folder.appending(path: "backup-\(UUID().uuidString)")
        try nodes.signal(node, SIGKILL)
        try FileManager.default.copyItem(at: folder, to: backup)
        try nodes.start(node)
        try await write(nodes, at: leader, having: node)
        try nodes.signal(node, SIGKILL)
        let lineage = backup.appending(path: "LINEAGE")
        try FileManager.default.removeItem(at: lineage)
        try FileManager.default.moveItem(at: folder.appending(path: "LINEAGE"), to: lineage)
        try FileManager.default.removeItem(at: folder)
        try FileManager.default.moveItem(at: backup, to: folder)
        try nodes.start(node)
    }
}
