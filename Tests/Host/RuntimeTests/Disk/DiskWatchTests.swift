// A log that cannot be cut, because a follower is gone or what the data has on disk cannot be read:
// the data is flushed for it once in a while, and the thread that looks at the disk waits for none.
import Base
import Failpoints
import Foundation
import HTTP
import Injection
import NIOCore
import ProcessSupport
import Runtime
import Testing

@Suite(.serialized) struct DiskWatchTests {
    /// A node that never cuts its log, with more in it than may be unflushed.
    private func withLongLog(
        _ failpoints: String, _ body: (FailpointRegistry) async throws -> Void
    ) async throws {
        let path = RunningNodeTests.temporaryFolder()
        defer { try? FileManager.default.removeItem(atPath: path) }
        let registry = FailpointRegistry(
            try FailpointSetting.list("disk.flushed=return;disk.look=yield;\(failpoints)"),
            generator: SeededGenerator(seed: 1)
        ) { _ in }
        try await Self.write(path, registry, body)
    }

    /// In a function of its own, so that nothing refers to the node when it returns.
    private static func write(
        _ path: String, _ registry: FailpointRegistry,
        _ body: (FailpointRegistry) async throws -> Void
    ) async throws {
        let node = try await RunningNodeTests.start(path, failpoints: registry)
        let port = try #require(node.addresses[0].port)
        let client = HTTPClient.patient(Origin(scheme: .http, host: "127.0.0.1", port: port))
        let value = Bytes(repeating: 7, count: Limits.valueBytes)
        for _ in 0...Limits.logBytesUnflushed / value.count {
            let put = ClientRequest("PUT", "/v1/raw/kv/k", body: value)
            #expect(try await client.send(put).status == 200)
        }
        try await body(registry)
        try await node.drain()
    }

    private func wait(for count: UInt64, of point: Failpoint, _ registry: FailpointRegistry)
        async throws
    {
        try await waitUntil("\(count) hits of \(point)") { hits(point, registry) >= count }
    }

    private func hits(_ point: Failpoint, _ registry: FailpointRegistry) -> UInt64 {
        registry.perform(.show(point))[0].hits
    }

    /// History: a leader with one store down wrote out everything at each look, twice a second.
    @Test func itIsFlushedForOnce() async throws {
        try await withLongLog("flush.begin=yield") { registry in
            try await wait(for: 1, of: .flushBegin, registry)
            try await wait(for: hits(.diskLook, registry) + 4, of: .diskLook, registry)
            #expect(hits(.flushBegin, registry) == 1)
        }
    }

    /// History: the reserve is given back by a look, and a flush that lacks room waits for it.
    @Test func theDiskIsLookedAtDuringTheFlush() async throws {
        try await withLongLog("flush.begin=pause") { registry in
            defer { _ = registry.perform(.clear(.flushBegin)) }
            try await wait(for: 1, of: .flushBegin, registry)
            try await wait(for: hits(.diskLook, registry) + 2, of: .diskLook, registry)
        }
    }
}
