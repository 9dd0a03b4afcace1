// A store that was down receives its missing entries from the leader's log.
import Foundation
import Glibc
import ProcessSupport
import Testing

@Suite(.serialized) struct CatchUpTests {
    // A failed read of the log is logged once, counted and repeated.
    @Test func anUnreadableLogIsToldOf() async throws {
        try await withThreeNodes { nodes in
            try nodes.signal(3, SIGTERM)
            for number in 0..<10 {
                #expect(try await nodes.put("k\(number)", "v", at: 1) == 200)
            }
            for node in 1...2 { try nodes.signal(node, SIGTERM) }
            // After a restart, earlier entries are no longer in memory.
            for node in 1...2 { try nodes.start(node, failpoints: "log.read=3*return->off") }
            let leader = try await nodes.leader()
            try nodes.start(3)
            let lost = #"martlet_peer_lost_total{kind="raft",reason="unreadable"}"#
            try await nodes.wait("three failures") {
                try await nodes.metric(lost, at: leader) == 3
            }
            let messages = try #require(nodes.programs[leader]).messages
            #expect(messages.matches(of: /log_unreadable/).count == 1, "\(messages)")
            // A majority now requires store 3, so it must have caught up.
            try nodes.signal(3 - leader, SIGKILL)
            try await nodes.wait("the third to have everything") {
                try await nodes.put("k", "w", at: leader) == 200
            }
        }
    }
}
