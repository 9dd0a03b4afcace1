// Three nodes split regions by themselves: by size and by load.
import Base
import Foundation
import HTTP
import ProcessSupport
import Testing

@Suite struct AutomaticSplitTests {
    /// `RegionTests` does the same with raw keys on one node.
    @Test func versionedKeysSplitBySize() async throws {
        let folder = try makeFolder()
        defer { try? FileManager.default.removeItem(at: folder) }
        let nodes = try await ThreeNodes(in: folder, cores: .varying) { program, _ in
            program.with("MARTLET_REGION_SIZE", "12MiB")
        }
        // The values have 1 MiB and cannot be compressed.
        var generator = SeededGenerator(seed: 1)
        let noise = (0..<1 << 17).map { _ in generator.next() }.withUnsafeBytes { Bytes($0) }
        let keys = SpreadWriters.borders.prefix(48)
        for (count, key) in keys.enumerated() {
            let put = ClientRequest("PUT", "/v1/kv/\(key)", body: Bytes(key.utf8) + noise)
            try await nodes.wait("\(key) to be written") {
                try await nodes.send(put, at: 1 + count % 3).status == 200
            }
        }
        for node in ThreeNodes.all {
            try await nodes.wait("three regions") { try await nodes.regions(at: node).count >= 3 }
        }
        for (count, key) in keys.enumerated() {
            try await nodes.wait("\(key) to be read") {
                let read = try await nodes.send(
                    ClientRequest("GET", "/v1/kv/\(key)"), at: 1 + count % 3)
                let isIntact = read.body == Bytes(key.utf8) + noise
                #expect(isIntact || read.status >= 500, "\(key): \(read.status)")
                return read.status < 500
            }
        }
        #expect(try await nodes.regions(at: 1).count <= 16)
    }

    /// A leader needs three windows of ten seconds to trust a key. Batches reach three times the
    /// necessary rate with little CPU time, and another process sends them, so that busy test
    /// threads do not interrupt the load.
    @Test func aBusyRegionSplitsInTheMiddleOfItsLoad() async throws {
        try await withThreeNodes(cores: .varying) { nodes in
            // A cluster splits by load only after its first split.
            try await nodes.split(at: "z")
            let load = try Program(
                "bench", nodes.url(2), "--workload", "batch", "--batch-size", "1000", "--rate",
                "15",
                "--connections", "4", "--keys", "1000", "--value-size", "1", "--duration", "600s"
            ).start()
            defer { load.kill() }
            try await nodes.wait("a split", minutes: 3) {
                try #require(load.isRunning, "\(load.messages)")
                return try await nodes.regions(at: 1).count > 2
            }
            load.kill()
            let border = try #require(try await nodes.regions(at: 1).first?.end)
            let keys = try await nodes.rawKeys("", at: 3)
            #expect(keys.count == 1_000)
            // The border is the median of only 32 samples.
            #expect((100...900).contains(keys.count { $0 < border }), "\(border)")
        }
    }
}
