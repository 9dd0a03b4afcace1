// Three nodes split regions by themselves when these grow.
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
}
