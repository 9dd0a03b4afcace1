// Reads that wait for the disk, and how many do so at a time.
import Base
import Failpoints
import Foundation
import HTTP
import Injection
import NIOCore
import ProcessSupport
import Runtime
import Testing

@Suite struct ReaderTests {
    /// History: two threads read for all cores, so that on 32 of them two cold reads, or two long
    /// counts, held up all others.
    @Test func eachCoreHasAReader() async throws {
        let path = RunningNodeTests.temporaryFolder()
        defer { try? FileManager.default.removeItem(atPath: path) }
        try await Self.readAtATime(4, path)
    }

    /// In a function of its own, so that nothing refers to the node when it returns.
    private static func readAtATime(_ count: Int, _ path: String) async throws {
        let registry = FailpointRegistry(
            try FailpointSetting.list("read.begin=pause"), generator: SeededGenerator(seed: 1)
        ) { _ in }
        let node = try await RunningNodeTests.start(path, cores: count, failpoints: registry)
        let port = try #require(node.addresses[0].port)
        async let answers = withThrowingTaskGroup(of: Int.self) { group in
            for _ in 0..<count {
                group.addTask {
                    let client = HTTPClient.patient(
                        Origin(scheme: .http, host: "127.0.0.1", port: port))
                    return try await client.send(ClientRequest("GET", "/v1/raw/scan")).status
                }
            }
            return try await group.reduce(into: []) { $0.append($1) }
        }
        defer { _ = registry.perform(.clear(.readBegin)) }
        try await waitUntil("all readers to begin") {
            registry.perform(.show(.readBegin))[0].hits >= UInt64(count)
        }
        _ = registry.perform(.clear(.readBegin))
        #expect(try await answers == Array(repeating: 200, count: count))
        try await node.drain()
    }
}
