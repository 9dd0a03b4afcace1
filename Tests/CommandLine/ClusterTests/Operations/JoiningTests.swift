// A store joins while responses are lost or the leader crashes. It becomes exactly one voter, and
// no acknowledged write is lost.
import Base
import Foundation
import Glibc
import HTTP
import ProcessSupport
import Testing

@Suite(.serialized) struct JoiningTests {
    private func withOne(_ body: (ThreeNodes) async throws -> Void) async throws {
        let folder = URL(filePath: NSTemporaryDirectory() + "martlet-join-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: folder) }
        let nodes = try await ThreeNodes(in: folder, started: 1)
        #expect(try await nodes.put("k", "v", at: 1) == 200)
        try await body(nodes)
        for node in nodes.programs.keys { #expect(try await nodes.get("k", at: node) == "v") }
    }

    /// All attempts get the same store number.
    @Test func aJoinWithoutAResponseIsRepeated() async throws {
        try await withOne { nodes in
            try nodes.start(2, joining: 1, failpoints: "join.ask=1*return;join.taken=1*return")
            try await nodes.votes(2, asking: 1)
            #expect(try await nodes.stores(1).map(\.store) == ["1", "2"])
        }
    }

    /// The only store with all data crashes before its log contains the new store, and again before
    /// its log contains the promotion.
    @Test func theLeaderCrashesDuringAJoin() async throws {
        try await withOne { nodes in
            func restart(_ failpoints: String) throws {
                if nodes.programs[1] != nil { try nodes.signal(1, SIGTERM) }
                try nodes.start(1, failpoints: failpoints)
            }
            try restart("change.log=panic")
            let join = ClientRequest(
                "POST", "/v1/stores", headers: [ClientHeader("content-type", "application/json")],
                body: Bytes(#"{"address":"http://127.0.0.1:9"}"#.utf8))
            await #expect(throws: ClientError.self) { try await nodes.send(join, at: 1) }
            #expect(try nodes.awaitEnd(1).messages.contains("change.log"))

            try restart("change.log=1*off->panic")
            #expect(try await nodes.stores(1).map(\.store) == ["1"])
            try nodes.start(2, joining: 1)
            #expect(try nodes.awaitEnd(1).messages.contains("change.log"))

            try restart("")
            #expect(try await nodes.stores(1).map(\.store) == ["1", "2"])
            try await nodes.votes(2, asking: 1)
        }
    }
}
