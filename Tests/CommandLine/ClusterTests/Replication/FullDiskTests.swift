// The disk of one of three nodes is full. The other two accept all writes, no acknowledged write is
// lost, and the third catches up when it has space again.
import Base
import Foundation
import Glibc
import HTTP
import ProcessSupport
import Testing

@Suite(.serialized, .enabled(if: NodeDisk.isPossible, "a test may mount as root only"))
struct FullDiskTests {
    private func withFullDisk(
        _ body: (ThreeNodes, NodeDisk) async throws -> Void
    ) async throws {
        let folder = URL(filePath: NSTemporaryDirectory() + "martlet-disk-\(UUID().uuidString)")
        let disk = try NodeDisk(at: folder.appending(path: "n3"), mebibytes: 192)
        defer { try? FileManager.default.removeItem(at: folder) }
        let nodes = try await ThreeNodes(in: folder) { program, node in
            node == 3 ? disk.placed(program) : program
        }
        #expect(try await nodes.put("before", "x", at: 3) == 200)
        try await body(nodes, disk)
    }

    private func applied(_ node: Int, _ nodes: ThreeNodes) async throws -> Int {
        struct Region: Decodable { var appliedIndex: Int }
        let response = try await nodes.send(ClientRequest("GET", "/v1/regions/1"), at: node)
        guard response.status == 200 else { return 0 }
        let decoder = JSONDecoder()
        decoder.keyDecodingStrategy = .convertFromSnakeCase
        return try decoder.decode(Region.self, from: Data(response.body)).appliedIndex
    }

    private static let count = 400
    private let value = String(repeating: "v", count: 100_000)

    /// Writes more than fits on the full disk, including the node's reserve.
    private func writeMuch(_ nodes: ThreeNodes, at node: Int) async throws {
        for number in 0..<Self.count {
            try await nodes.wait("n\(number) to be written at \(node)") {
                let status = try await nodes.put("n\(number)", value, at: node)
                #expect([200, 503, 504, 507].contains(status), "\(status)")
                return status == 200
            }
        }
    }

    /// Frees the disk, and expects that its node still runs and receives all data.
    private func expectAllAfterRoom(_ nodes: ThreeNodes, _ disk: NodeDisk) async throws {
        let third = try #require(nodes.programs[3])
        if !third.isRunning {
            let end = try nodes.awaitEnd(3)
            Issue.record("\(end.status) \(end.signal ?? 0) \(end.messages.suffix(4000))")
            return
        }
        try disk.empty()
        try await nodes.wait("the third to catch up") {
            try await self.applied(3, nodes) >= (try await self.applied(1, nodes))
        }
        try await nodes.lead(3)
        #expect(try await nodes.get("before", at: 3) == "x")
        for number in stride(from: 0, to: Self.count, by: 17) {
            let isThere = try await nodes.get("n\(number)", at: 3) == value
            #expect(isThere, "n\(number)")
        }
        #expect(try await nodes.put("after", "x", at: 3) == 200)
    }

    @Test func aFollowerHasNoRoom() async throws {
        try await withFullDisk { nodes, disk in
            try await nodes.lead(1)
            try disk.fill()
            try await writeMuch(nodes, at: 2)
            // Both the leader and the full store report it in the first line.
            try await nodes.wait("the leader to report the full disk") {
                try Program("stores", "--url", nodes.url(1)).run().messages.hasPrefix(
                    "warning[disk_full]: the disk of store 3 (\(nodes.url(3))) is full; writes go "
                        + "on, and no further voter may fail")
            }
            let status = try Program("status", "--url", nodes.url(3)).run()
            #expect(status.messages.hasPrefix("error[not_ready]"), "\(status.messages)")
            #expect(status.messages.contains("try: make room there"), "\(status.messages)")
            try await expectAllAfterRoom(nodes, disk)
        }
    }

    /// The leader has space, but most stores do not. History: writes waited for their timeout, and
    /// the response gave no reason.
    @Test func mostFollowersHaveNoRoom() async throws {
        let folder = try makeFolder()
        defer { try? FileManager.default.removeItem(at: folder) }
        let disks = try [2, 3].map {
            try NodeDisk(at: folder.appending(path: "n\($0)"), mebibytes: 192)
        }
        let nodes = try await ThreeNodes(in: folder) { program, node in
            node == 1 ? program : disks[node - 2].placed(program)
        }
        try await nodes.lead(1)
        for disk in disks { try disk.fill() }
        try await nodes.wait("writes to be refused for want of room") {
            let put = ClientRequest(
                "PUT", "/v1/raw/kv/k", headers: [ClientHeader("request-timeout", "1")],
                body: Bytes(value.utf8))
            let answer = try await nodes.send(put, at: 1)
            return answer.status == 507 && answer.text.contains("1 voters have enough disk space")
        }
        let stores = try Program("stores", "--url", nodes.url(1)).run()
        #expect(stores.messages.hasPrefix("error[disk_full]: writes fail: the disks of "))
        for disk in disks { try disk.empty() }
        try await nodes.wait("a write") { try await nodes.put("k", value, at: 2) == 200 }
        #expect(try await nodes.get("k", at: 3) == value)
    }

    @Test func theLeaderHasNoRoom() async throws {
        try await withFullDisk { nodes, disk in
            try await nodes.lead(3)
            try disk.fill()
            try await writeMuch(nodes, at: 2)
            let stores = try await nodes.stores(1)
            #expect(stores.contains { $0.role == "leader" && $0.store != "3" })
            try await expectAllAfterRoom(nodes, disk)
        }
    }
}
