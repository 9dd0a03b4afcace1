// `martlet recover` with two survivors of four stores, of which only one has the keys.
import Foundation
import Glibc
import HTTP
import ProcessSupport
import Testing

@Suite struct SpreadRecoveryTests {
    @Test func theSurvivorsAgreeOnOnePlanAndKeepTheirWrites() async throws {
        let folder = try makeFolder()
        defer { try? FileManager.default.removeItem(at: folder) }
        let nodes = try await ThreeNodes(in: folder, started: 4) { program, node in
            node == 1 ? program.with(["--replicas", "3"]) : program
        }
        var voters: [Int] = []
        try await nodes.wait("region 1 to give up its keys") {
            guard let region = try await nodes.regions(at: 1).first else { return false }
            voters = region.voters
            return region.regionId != "1" && region.replicas.count == 3 && voters.count == 3
        }
        // With one voter gone, both others have every acknowledged write.
        try nodes.signal(voters[0], SIGKILL)
        try await nodes.wait("a write") { try await nodes.put("k", "v", at: voters[1]) < 300 }
        let survivors = (1...4).filter { !voters.prefix(2).contains($0) }
        for node in survivors + [voters[1]] { try nodes.signal(node, SIGKILL) }

        func recover(_ node: Int, _ flags: [String]) throws -> Program.Outcome {
            try Program("recover", "--data-dir", "n\(node)").with(flags).in(folder).run()
        }
        let lost = ["--lost", "\(voters[0]),\(voters[1])"]
        #expect(try recover(survivors[0], lost).messages.contains("error[regions_spread]"))
        for node in survivors {
            let text = try recover(node, lost + ["--describe"]).text
            try Data(text.utf8).write(to: folder.appending(path: "n\(node).json"))
        }
        let plan = ["--plan"] + survivors.map { "n\($0).json" }
        let forgotten = try recover(survivors[0], ["--plan", "n\(survivors[0]).json"])
        #expect(forgotten.messages.contains("error[stores_unaccounted]"))
        let shown = try recover(survivors[0], plan)
        let old = try #require(shown.text.firstMatch(of: /--confirm (\w+)/)?.1, "\(shown.messages)")
        let new = try #require(shown.text.firstMatch(of: /new cluster +(\w+)/)?.1)
        for (node, how) in survivors.map({ ($0, "done:") }) + [(survivors[0], "done before:")] {
            let done = try recover(node, plan + ["--confirm", String(old)])
            #expect(done.text.contains("\(how) store \(node) is in cluster \(new)"), "\(done)")
        }

        for node in survivors { try nodes.start(node) }
        for node in survivors {
            try await nodes.wait("the key") { try await nodes.get("k", at: node) == "v" }
        }
        try await nodes.wait("a copy on each survivor") {
            try await nodes.regions(at: survivors[0]).map { $0.voters.sorted() } == [survivors]
        }
    }
}
