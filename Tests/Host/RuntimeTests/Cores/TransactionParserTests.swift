// A node serves other requests while it parses large transactions.
import Base
import Failpoints
import Foundation
import HTTP
import Injection
import NIOCore
import ProcessSupport
import Runtime
import Testing

@Suite struct TransactionParserTests {
    private static func transaction(writing key: String) -> ClientRequest {
        let value = String(repeating: "v", count: Limits.transactionBytesParsedInline)
        let puts = [key, "z"].map { #"{"op":"put","key":"\#($0)","value":"\#(value)"}"# }
        return ClientRequest(
            "POST", "/v1/txn", headers: [ClientHeader("content-type", "application/json")],
            body: Bytes(#"{"then":[\#(puts.joined(separator: ","))]}"#.utf8))
    }

    @Test func theEventLoopStaysFree() async throws {
        let path = RunningNodeTests.temporaryFolder()
        defer { try? FileManager.default.removeItem(atPath: path) }
        try await Self.serveBesideTheParser(path)
    }

    /// In a function of its own, so that nothing refers to the node when it returns.
    private static func serveBesideTheParser(_ path: String) async throws {
        let registry = FailpointRegistry(
            try FailpointSetting.list("gateway.parse=pause"), generator: SeededGenerator(seed: 1)
        ) { _ in }
        // The read needs the event loop of the transactions.
        let node = try await RunningNodeTests.start(path, cores: 1, failpoints: registry)
        let port = try #require(node.addresses[0].port)
        let client = HTTPClient.patient(Origin(scheme: .http, host: "127.0.0.1", port: port))
        async let first = client.send(transaction(writing: "a"))
        async let second = client.send(transaction(writing: "b"))
        async let invalid = client.send(transaction(writing: ""))
        defer { _ = registry.perform(.clear(.gatewayParse)) }
        try await waitUntil("the parser") { registry.perform(.show(.gatewayParse))[0].hits > 0 }
        #expect(try await client.send(ClientRequest("GET", "/v1/kv/z")).status == 404)
        _ = registry.perform(.clear(.gatewayParse))
        let statuses = try await [first.status, second.status, invalid.status]
        #expect(statuses == [200, 200, 400])
        let count = try await client.send(ClientRequest("GET", "/v1/count"))
        #expect(count.text.contains(#""count":3"#))
        try await node.drain()
    }
}
