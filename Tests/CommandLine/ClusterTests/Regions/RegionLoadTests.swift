// Three nodes with many regions under load: splits, kills, pauses, a full disk, restarts and a new
// store.
import Foundation
import Glibc
import ProcessSupport
import Testing

@Suite(.serialized) struct RegionLoadTests {
    @Test func noRequestFailsDuringAHundredSplits() async throws {
        try await withThreeNodes(cores: .varying) { nodes in
            let writers = SpreadWriters(of: nodes)
            try await writers.beside(6) {
                for count in 0..<100 {
                    // This order splits old and new regions.
                    try await nodes.split(at: SpreadWriters.borders[count * 74 % 200])
                    if count == 8 { try await nodes.placeLeaders { 1 + $0 % 3 } }
                    try await writers.awaitWrites(5, nodes)
                }
            }
            #expect(writers.failures.isEmpty)
            try await nodes.awaitRegions(101)
            try await writers.expectNothingLost(nodes)
        }
    }

    /// Only root may mount the small disk of node 2. Other users run this test without a full disk.
    @Test func twoHundredRegionsSurviveFaults() async throws {
        let seed = testSeed
        let folder = try makeFolder()
        defer { try? FileManager.default.removeItem(at: folder) }
        let disk =
            NodeDisk.isPossible
            ? try NodeDisk(at: folder.appending(path: "n2"), mebibytes: 384) : nil
        let nodes = try await ThreeNodes(in: folder, cores: .varying) { program, node in
            node == 2 ? disk?.placed(program) ?? program : program
        }
        let urls = ThreeNodes.all.map { nodes.url($0) }
        let (recorded, tellers) = (try RecordedClients(of: urls), try Tellers(of: urls))
        let writers = SpreadWriters(of: nodes)
        try await tellers.open()
        // The first two borders separate the keys of the recorded clients.
        for key in ["b", "b/"] + SpreadWriters.borders.prefix(167) {
            try await nodes.split(at: key)
        }
        for key in Tellers.borders { try await nodes.split(at: key, in: "kv") }
        try await nodes.awaitRegions(200)
        try await nodes.placeLeaders { 1 + $0 % 3 }
        var count = 200
        func goOn(_ phase: String) async throws {
            try await recorded.goOn(nodes, phase)
            guard !phase.hasSuffix("is paused") else { return }
            try await tellers.goOn(nodes, phase)
            try await writers.awaitWrites(20, nodes)
            // The next fault follows this split at once. The key "a" moves each time.
            try await nodes.split(at: "a\(999 - count)")
            count += 1
        }
        try await writers.beside(3) {
            try await tellers.beside(4) {
                try await recorded.beside(4, seed: seed) {
                    if let disk { try await nodes.undergoFullDisk(disk, of: 2, goOn) }
                    try await nodes.undergoFaults(goOn)
                    try await nodes.awaitRegions(count)
                    try await replaceStoreThree(nodes)
                    try await goOn("while a new store joins")
                    try await nodes.awaitRegions(count, voters: [1, 2, 4])
                    try await goOn("with a new store")
                }
            }
        }
        recorded.expectLinearizable(readsAtLeast: 100, seed: seed)
        #expect(tellers.mistakes.isEmpty)
        try await writers.expectNothingLost(nodes)
    }

    /// Transfers go to the next few accounts, so many of them cross one of these borders.
    @Test func theBankKeepsItsTotalAcrossRegions() async throws {
        try await withThreeNodes(cores: .varying) { nodes in
            let tellers = try Tellers(of: ThreeNodes.all.map { nodes.url($0) })
            try await tellers.open()
            try nodes.command("region split --kv account/5", at: 2)
            #expect(try nodes.command("region list", at: 1).contains("1\taccount/5 (kv)\t-"))
            var count = 2
            func split() async throws {
                try await nodes.split(at: "account/\(100 + count * 367 % 900)", in: "kv")
                count += 1
            }
            try await tellers.beside(6) {
                while count < 30 { try await split() }
                try await nodes.placeLeaders { 1 + $0 % 3 }
                try await nodes.undergoFaults { phase in
                    try await tellers.goOn(nodes, phase)
                    if !phase.hasSuffix("is paused") { try await split() }
                }
                try await nodes.awaitRegions(count)
                try await replaceStoreThree(nodes)
                try await nodes.awaitRegions(count, voters: [1, 2, 4])
                try await tellers.goOn(nodes, "with a new store")
            }
            #expect(tellers.mistakes.isEmpty)
        }
    }

    private func replaceStoreThree(_ nodes: ThreeNodes) async throws {
        try await nodes.lead(1)
        try nodes.signal(3, SIGKILL)
        try nodes.command("stores --remove 3 --timeout 60s", at: 2)
        try FileManager.default.removeItem(at: nodes.folder.appending(path: "n3"))
        try nodes.start(3, joining: 2)
    }

    /// History: (1) both followers restart, so the leader probes them, (2) an idle region sends no
    /// entry that would end the probing, (3) the leader finds no target for its transfer.
    @Test func aDrainMovesIdleRegionsAfterTheOtherNodesRestarted() async throws {
        try await withThreeNodes(cores: .varying) { nodes in
            for key in SpreadWriters.borders.prefix(20) { try await nodes.split(at: key) }
            try await nodes.awaitRegions(21)
            try await nodes.placeLeaders { _ in 2 }
            for node in [3, 1] {
                try nodes.signal(node, SIGTERM)
                try nodes.start(node)
                try await nodes.awaitRegions(21)
            }
            // The first attempt may precede the first reply of a restarted follower.
            let drain = Program("drain", "2", "--url", nodes.url(2))
            #expect(try poll(.seconds(30)) { try drain.run().status == 0 })
            #expect(try await nodes.regions(at: 2).allSatisfy { $0.leader != 2 })
        }
    }

    @Test func aStoppingNodeHandsOverAllItsRegions() async throws {
        try await withThreeNodes(cores: .varying) { nodes in
            for key in SpreadWriters.borders.prefix(20) { try await nodes.split(at: key) }
            try await nodes.awaitRegions(21)
            // Store 2 leads all regions except region 1, which is the last.
            try await nodes.placeLeaders { $0 < 20 ? 2 : 1 }
            try nodes.signal(2, SIGTERM)
            #expect(try await nodes.regions(at: 1).allSatisfy { $0.leader != 2 })
        }
    }
}
