// The commands that manage a cluster work through any node.
import Foundation
import ProcessSupport
import Testing

@Suite(.serialized) struct CommandTests {
    private func run(
        _ nodes: ThreeNodes, at node: Int, _ arguments: String...
    ) throws -> Program.Outcome {
        try Program(arguments: arguments + ["--url", nodes.url(node)]).run()
    }

    @Test func aClusterIsSeenAndChangedFromAnywhere() async throws {
        let folder = try makeFolder()
        defer { try? FileManager.default.removeItem(at: folder) }
        let nodes = try await ThreeNodes(in: folder)
        let leader = try await nodes.leader()
        let others = ThreeNodes.all.filter { $0 != leader }

        func row(_ store: Int, _ role: String) -> String {
            "\(store)\t\(nodes.url(store))\t\(role)"
        }
        func list(at node: Int) throws -> [String] {
            let stores = try run(nodes, at: node, "stores", "--output", "tsv")
            #expect(stores.status == 0, "\(stores.messages)")
            return stores.text.split(separator: "\n").map(String.init)
        }
        let rows = [row(leader, "leader\tyes")] + others.map { row($0, "voter\tyes") }
        try await nodes.wait("all to be reached") { try Set(list(at: others[0])) == Set(rows) }
        #expect(try run(nodes, at: 1, "stores", "--json").text.contains("\"cluster_name\""))

        let moved = try run(nodes, at: others[0], "transfer-leader", "\(others[1])")
        #expect(moved.status == 0, "\(moved.messages)")
        try await nodes.wait("\(others[1]) to lead") { try await nodes.leader() == others[1] }
        let region = try run(nodes, at: leader, "region", "--output", "tsv")
        #expect(region.text.contains("store \(others[1])\tleader"), "\(region.text)")

        let drained = try run(nodes, at: others[0], "drain", "\(others[1])")
        #expect(drained.status == 0, "\(drained.messages)")
        try await nodes.wait("another to lead") { try await nodes.leader() != others[1] }
        let health = try Program("healthcheck", nodes.url(others[1])).run()
        #expect(
            health.messages == "error[not_ready]: Not ready: this store was drained; it is ready "
                + "again when it leads or restarts\n")

        let now = try await nodes.leader()
        let gone = try #require(ThreeNodes.all.first { $0 != now })
        let asked = try #require(ThreeNodes.all.first { $0 != now && $0 != gone })
        try nodes.signal(gone, SIGKILL)
        try await nodes.wait("\(gone) to be missed") {
            try list(at: asked).contains(row(gone, "voter\tno"))
        }
        let removed = try run(nodes, at: asked, "stores", "--remove", "\(gone)")
        #expect(removed.status == 0, "\(removed.messages)")
        #expect(try await nodes.stores(now).count == 2)
        let again = try run(nodes, at: asked, "stores", "--remove", "\(gone)")
        #expect(again.status != 0)
        #expect(again.messages.hasPrefix("error[store_not_found]"), "\(again.messages)")
        let unknown = try run(nodes, at: asked, "drain", "9")
        #expect(unknown.status == 64)
        #expect(unknown.messages.contains("try: martlet stores"), "\(unknown.messages)")
    }

    @Test func whatIsNoNumberIsRefused() throws {
        let outcome = try Program("transfer-leader", "two").run()
        #expect(outcome.status == 64)
        #expect(outcome.messages.hasPrefix("error[usage]"), "\(outcome.messages)")
    }
}
