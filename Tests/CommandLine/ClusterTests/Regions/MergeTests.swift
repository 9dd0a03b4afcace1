// Three stores that are not active yet merge two regions on request.
import Base
import Foundation
import Glibc
import HTTP
import ProcessSupport
import Testing

@Suite(.serialized) struct MergeTests {
    @Test func neighboursMergeAndKeepTheirKeysThroughAKill() async throws {
        let folder = try makeFolder()
        defer { try? FileManager.default.removeItem(at: folder) }
        let nodes = try await ThreeNodes(in: folder)
        for key in ["f", "m"] { try await nodes.split(at: key) }
        for key in ["a", "g", "z"] { #expect(try await nodes.put(key, key, at: 2) == 200) }

        try nodes.command("region merge --raw f", at: 3)
        #expect(try await nodes.regions(at: 1).map(\.end) == ["m", nil])
        #expect(try await nodes.put("h", "h", at: 1) == 200)
        // No region starts there any more, so the repetition changes nothing.
        #expect(try await nodes.post("/v1/regions/merge", #"{"key":"f"}"#, at: 2).status == 200)

        for node in ThreeNodes.all { try nodes.signal(node, SIGKILL) }
        for node in ThreeNodes.all { try nodes.start(node) }
        for key in ["a", "g", "h", "z"] {
            try await nodes.wait("\(key) to be read") { try await nodes.get(key, at: 3) == key }
        }
    }
}
