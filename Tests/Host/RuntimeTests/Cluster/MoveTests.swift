// Regions that move between real stores: what the host does for them, and what goes on meanwhile.
import Failpoints
import Foundation
import HTTP
import Testing

@Suite(.serialized) struct MoveTests {
    private struct Listing: Decodable {
        struct Region: Decodable {
            var id: String
            var replicas: [LocalCluster.Joined.Store]

            enum CodingKeys: String, CodingKey {
                case id = "region_id"
                case replicas
            }
        }

        var regions: [Region]
    }

    private func region(of key: String, _ cluster: LocalCluster) async throws -> Listing.Region? {
        let answer = try await cluster.send("GET", "/v1/regions?key=\(key)&space=raw", at: 1)
        guard answer.status == 200 else { return nil }
        return try JSONDecoder().decode(Listing.self, from: Data(answer.body)).regions.first
    }

    /// Asks for the move from the other store until the condition holds.
    private func move(
        _ key: String, to store: Int, _ cluster: LocalCluster, until holds: () async throws -> Bool
    ) async throws {
        try await cluster.wait("the region of \(key) to move") {
            if try await holds() { return true }
            guard let id = try await region(of: key, cluster)?.id, id != "1" else { return false }
            let body = #"{"from_store_id":"\#(3 - store)","to_store_id":"\#(store)"}"#
            _ = try await cluster.send("POST", "/v1/regions/\(id)/move", body, "0.1", at: 1)
            return false
        }
    }

    private func move(_ key: String, to store: Int, _ cluster: LocalCluster) async throws {
        try await move(key, to: store, cluster) {
            let found = try await region(of: key, cluster)
            return found?.id != "1" && found?.replicas.map(\.store) == ["\(store)"]
        }
    }

    /// History: the thread that applied all entries also installed snapshots, so every move held up
    /// all regions of its target.
    @Test func aStoreAppliesOtherRegionsWhileItInstallsASnapshot() async throws {
        try await LocalCluster.with(1, replicas: 1) { cluster in
            for key in ["a", "z"] {
                #expect(try await cluster.put(key, "old", at: 1).status == 200)
            }
            let split = #"{"key":"m","space":"raw"}"#
            #expect(
                try await cluster.send("POST", "/v1/regions/1/split", split, at: 1).status == 200)
            let manual = try await cluster.send(
                "PATCH", "/v1/settings", #"{"balance":false}"#, at: 1)
            #expect(manual.status == 200, "\(manual.text)")
            try await cluster.start(2)
            try await move("a", to: 2, cluster)
            try await move("z", to: 1, cluster)
            try cluster.set("destroy.done=yield;erase.step=yield", at: 1)

            try cluster.set("snapshot.cleared=pause", at: 2)
            defer { try? cluster.set("", at: 2) }
            try await move("z", to: 2, cluster) { cluster.hits(.snapshotCleared, at: 2) > 0 }
            // A small value is applied on the event loop, a large one on the data thread.
            for value in ["new", String(repeating: "v", count: 100_000)] {
                #expect(try await cluster.put("a", value, at: 1).status == 200)
                #expect(try await cluster.get("a", at: 2) == value)
            }
            try cluster.set("", at: 2)
            try await move("z", to: 2, cluster)
            try await cluster.wait("store 1 to destroy its replica and erase its keys") {
                cluster.hits(.destroyDone, at: 1) > 0 && cluster.hits(.eraseStep, at: 1) > 0
            }
            for node in [1, 2] {
                #expect(try await cluster.get("z", at: node) == "old")
                let identity = String(
                    decoding: try cluster.file("IDENTITY", of: node), as: UTF8.self)
                #expect(identity.contains(/(format|regions): 4\n/))
                #expect(try !cluster.file("CLUSTER", of: node).isEmpty)
            }
        }
    }
}
