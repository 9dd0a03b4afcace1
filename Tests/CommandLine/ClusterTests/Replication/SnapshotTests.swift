// After the log is truncated, a store receives all data as a snapshot, despite faults.
import Base
import Foundation
import HTTP
import ProcessSupport
import Testing

@Suite(.serialized) struct SnapshotTests {
    /// The number of values that exceeds the log which a leader keeps without a lagging follower.
    private static let values = 80
    private static let value = Bytes(repeating: 0x78, count: 1 << 20)

    private func withOne(_ body: (ThreeNodes) async throws -> Void) async throws {
        let folder = try makeFolder()
        defer { try? FileManager.default.removeItem(at: folder) }
        let nodes = try await ThreeNodes(in: folder, started: 1)
        for number in 0..<Self.values {
            let put = ClientRequest("PUT", "/v1/raw/kv/\(number)", body: Self.value)
            try #require(try await nodes.send(put, at: 1).status == 200)
        }
        try await nodes.wait("the log to be cut") {
            try await nodes.metric("martlet_raft_log_entries", at: 1) ?? .max < Self.values / 2
        }
        try await body(nodes)
    }

    private func check(_ nodes: ThreeNodes, at node: Int) async throws {
        let count = try await nodes.send(ClientRequest("GET", "/v1/raw/count"), at: node)
        #expect(count.text.contains("\"count\":\(Self.values)"), "\(count.text)")
        let last = "/v1/raw/kv/\(Self.values - 1)"
        #expect(try await nodes.send(ClientRequest("GET", last), at: node).body == Self.value)
    }

    // The joining store crashes at each failpoint in turn. Then the leader is killed, which had the
    // only complete copy before.
    @Test func aJoiningStoreMayCrashAnywhere() async throws {
        try await withOne { nodes in
            for point in ["arrived", "whole", "marked", "cleared", "taken"] {
                try nodes.start(2, joining: 1, dying: "snapshot.\(point)")
                let outcome = try nodes.awaitEnd(2)
                #expect(outcome.messages.contains("snapshot.\(point)"), "\(outcome.messages)")
            }
            try nodes.start(2, joining: 1)
            try await nodes.votes(2, asking: 1)
            #expect(try snapshots(nodes, 2).isEmpty)
            try nodes.start(3, joining: 2)
            try await nodes.votes(3, asking: 1)
            let installed = #"martlet_snapshots_total{event="installed"}"#
            #expect(try await nodes.metric(installed, at: 3) == 1)
            try nodes.signal(1, SIGKILL)
            for node in 2...3 { try await check(nodes, at: node) }
        }
    }

    // The transfer is repeated after an error of either disk or of the stream.
    @Test func whatFailsIsTriedAgain() async throws {
        try await withOne { nodes in
            try nodes.signal(1, SIGTERM)
            try nodes.start(
                1, failpoints: "snapshot.wanted=1*return(lost);snapshot.read=2*return->off")
            try nodes.start(
                2, joining: 1,
                failpoints: "snapshot.arrived=1*off->1*return->off;snapshot.whole=1*return")
            try await nodes.votes(2, asking: 1)
            try await check(nodes, at: 2)
            // Failed transfers leave no files either.
            try await nodes.wait("the snapshots to be gone") {
                try snapshots(nodes, 2).isEmpty
            }
        }
    }

    // History: (1) the leader changed during a transfer, (2) the new one sent its own snapshot, (3)
    // each chunk of either restarted the other. 712 MB were sent for 80 MiB, without an end.
    @Test func theLeadMayGoOnMeanwhile() async throws {
        try await withOne { nodes in
            try nodes.signal(1, SIGTERM)
            let slow = "snapshot.read=sleep(40)"
            try nodes.start(1, failpoints: slow)
            try nodes.start(2, joining: 1, failpoints: slow)
            try await nodes.votes(2, asking: 1)
            try nodes.start(3, joining: 1)
            let received = #"martlet_snapshot_transferred_bytes_total{direction="received"}"#
            try await nodes.wait("a part of the snapshot") {
                try await nodes.metric(received, at: 3) ?? 0 > 8 << 20
            }
            let transfer = ClientRequest(
                "POST", "/v1/regions/1/transfer-leader",
                headers: [ClientHeader("content-type", "application/json")],
                body: Bytes(#"{"store_id":"2"}"#.utf8))
            #expect(try await nodes.send(transfer, at: 1).status == 200)
            let installed = #"martlet_snapshots_total{event="installed"}"#
            #expect(try await nodes.metric(installed, at: 3) == 0, "it was still on its way")
            try await nodes.votes(3, asking: 2)
            try await check(nodes, at: 3)
            #expect(try await nodes.leader() == 2)
            let bytes = try await nodes.metric(received, at: 3) ?? .max
            #expect(bytes < 3 * Self.values << 20, "\(bytes)")
            try await nodes.wait("the snapshots to be gone") {
                try snapshots(nodes, 3).isEmpty
            }
        }
    }

    // The node joins as a new store each time and replaces the old one. History: the old stores
    // stayed unreachable members until they were half of the cluster.
    @Test func aDiskThatWasLostIsFilledAgain() async throws {
        try await withOne { nodes in
            for node in 2...3 {
                try nodes.start(node, joining: 1)
                try await nodes.votes(node, asking: 1)
            }
            for name in 4...5 {
                try nodes.signal(3, SIGKILL)
                try FileManager.default.removeItem(at: nodes.folder.appending(path: "n3"))
                try nodes.start(3, joining: 1)
                try await nodes.votes(name, asking: 1)
            }
            let installed = #"martlet_snapshots_total{event="installed"}"#
            #expect(try await nodes.metric(installed, at: 3) == 1)
            try await check(nodes, at: 3)
            #expect(try await nodes.stores(3).map(\.store).sorted() == ["1", "2", "5"])
        }
    }

    /// Lists the snapshot files in a node's directory.
    private func snapshots(_ nodes: ThreeNodes, _ node: Int) throws -> [String] {
        let folder = nodes.folder.appending(path: "n\(node)/snapshots").path
        guard FileManager.default.fileExists(atPath: folder) else { return [] }
        return try FileManager.default.contentsOfDirectory(atPath: folder)
    }
}
