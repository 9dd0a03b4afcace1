// Four stores with three copies of each region, as an operator works with them.
import Base
import Foundation
import Glibc
import HTTP
import ProcessSupport
import Testing

@Suite(.serialized) struct PlacedRegionsTests {
    private struct Stores: Decodable {
        struct Store: Decodable {
            var storeId: String
            var role: String
            var state: String?
            var regions: Int?
            var labels: [String]?
        }

        var partial: Bool?
        var moves: Int?
        var toleratedFailures: Int?
        var stores: [Store]

        subscript(node: Int) -> Store? { stores.first { $0.storeId == "\(node)" } }
    }

    @Test func aStoreJoinsIsEmptiedAndLeaves() async throws {
        let folder = try makeFolder()
        defer { try? FileManager.default.removeItem(at: folder) }
        let nodes = try await ThreeNodes(in: folder, started: 4) { program, node in
            program.with("MARTLET_REPLICAS", "3").with("MARTLET_LABEL", "host=h\(node)")
        }
        try nodes.command("settings --balance false", at: 4)
        let settings = try nodes.command("settings", at: 2)
        #expect(settings.contains("replicas\t3\n") && settings.contains("balance\tfalse\n"))
        #expect(try await nodes.put("a", "1", at: 4) == 200)
        try await nodes.split(at: "m")
        try nodes.command("moves --wait", at: 4)

        try await moveByHand(nodes)
        try await empty(4, nodes)
        try nodes.command("stores --remove 2", at: 2)
        #expect(try await nodes.stores(3).map(\.store) == ["1", "3", "4"])
        #expect(try await nodes.regions(at: 3).allSatisfy { $0.voters == [1, 3, 4] })
        #expect(try await nodes.get("a", at: 4) == "3")
        try await loseMajority(nodes)
    }

    private func moveByHand(_ nodes: ThreeNodes) async throws {
        let regions = try await nodes.regions(at: 4)
        #expect(regions.map(\.start) == [nil, "m"] && regions.map(\.end) == ["m", nil])
        let (id, source) = (regions[0].regionId, regions[0].voters[0])
        let target = try #require((1...4).first { !regions[0].voters.contains($0) })
        try nodes.command("region move \(id) --from \(source) --to \(target)", at: 3)
        let moved: ListedRegion = try await nodes.read("/v1/regions/\(id)", at: source)
        #expect(moved.voters == (1...4).filter { $0 != source })

        #expect(try await nodes.get("a", at: source) == "1")
        #expect(try await nodes.put("a", "2", at: source) == 200)
        #expect(try await nodes.get("a", at: target) == "2")
        try await nodes.wait("store \(source) to name the leader") {
            try await nodes.post("/v1/regions/\(id)/split", #"{"key":"f"}"#, at: source)
                .text.contains(#""leader":"http"#)
        }
        try nodes.command("region split --raw f", at: source)
        #expect(try await nodes.regions("limit=1", at: source).map(\.start) == [nil, "f", "m"])
    }

    private func empty(_ node: Int, _ nodes: ThreeNodes) async throws {
        try nodes.command("drain \(node) --empty --wait", at: 1)
        try nodes.signal(node, SIGTERM)
        try nodes.start(node)
        try await nodes.wait("store \(node) to be listed as empty") {
            let store = try await (nodes.read("/v1/stores", at: node) as Stores)[node]
            return store?.state == "empty" && store?.regions == 0
        }
        #expect(try await nodes.put("a", "3", at: node) == 200)
        try nodes.command("kv put a 1", at: node)
        #expect(try nodes.command("kv get a", at: node) == "1")
        #expect(try nodes.command("stores", at: node).contains("\tempty\t0\t0\t0\t"))

        try nodes.command("drain \(node)", at: 1)
        try await nodes.wait("store \(node) to be drained") { try await !isReady(node, nodes) }
        try nodes.command("undrain \(node)", at: 1)
        try await nodes.wait("store \(node) to be ready") { try await isReady(node, nodes) }
        try await nodes.wait("store \(node) to be listed as up") {
            let list: Stores = try await nodes.read("/v1/stores", at: 1)
            return list[node]?.state == "up" && list[node]?.labels == ["host=h\(node)"]
                && list.toleratedFailures == 1
        }
    }

    private func isReady(_ node: Int, _ nodes: ThreeNodes) async throws -> Bool {
        try await nodes.send(ClientRequest("GET", "/readyz"), at: node).status == 200
    }

    /// The lists are needed most when region 1 has no leader.
    private func loseMajority(_ nodes: ThreeNodes) async throws {
        for node in [1, 3] { try nodes.signal(node, SIGKILL) }
        try await nodes.wait("a list without the planner") {
            let list: Stores = try await nodes.read("/v1/stores", at: 4)
            return list.partial == true && list.stores.map(\.state) == ["down", "down", "up"]
                && !list.stores.contains { $0.role == "leader" }
        }
        #expect(try await nodes.regions(at: 4).count == 3)
        let outcome = try Program("stores", "--url", nodes.url(4)).run()
        #expect(outcome.messages.contains("reaches 1 of 3 voters"), "\(outcome.messages)")
    }
}
