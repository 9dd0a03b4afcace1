// The coordinator of a two-phase commit crashes between any two steps. All keys become readable
// without it and show the same outcome, and a repeated request takes effect once.
import Foundation
import Glibc
import HTTP
import ProcessSupport
import Testing

@Suite struct CoordinatorCrashTests {
    private static let keyCount = onePhaseKeysMax + 1
    /// Far more crashes than a commit has steps, even with the heartbeats of a slow machine.
    private static let roundsMax = 60

    private func increments(of count: Int, idempotencyKey: String?) -> ClientRequest {
        let operations = (0..<count).map { #"{"op":"increment","key":"k\#($0)","delta":1}"# }
        return .post(
            "/v1/txn", #"{"then":\#(jsonArray(operations))}"#, idempotencyKey: idempotencyKey)
    }

    /// Repeats a request while the cluster is unavailable.
    @discardableResult
    private func complete(
        _ request: ClientRequest, at node: Int, of nodes: ThreeNodes
    ) async throws -> ClientResponse {
        var last: ClientResponse?
        try await nodes.wait("a response of store \(node)") {
            last = try await nodes.send(request, at: node)
            // A read that times out has waited for a lock that was never resolved.
            return last?.status != 503 && last?.text.contains("/outcome_unknown") == false
        }
        let response = try #require(last)
        try #require(response.status == 200, "\(response.text)")
        return response
    }

    /// Returns the number that all keys must have, in single reads and in a snapshot.
    private func commonValue(
        of count: Int, at node: Int, of nodes: ThreeNodes
    ) async throws -> Int {
        var values = Set<String>()
        for key in ["k999", "k0"] {
            let read = ClientRequest("GET", "/v1/kv/\(key)")
            values.insert(try await complete(read, at: node, of: nodes).text)
        }
        let scan = ClientRequest("GET", "/v1/scan?limit=10000")
        let page = try TransactionResponse(try await complete(scan, at: node, of: nodes))
        #expect(page.entries?.count == count)
        values.formUnion((page.entries ?? []).map(\.value))
        try #require(values.count == 1, "the keys show different outcomes: \(values)")
        return try #require(values.first.flatMap { Int($0) })
    }

    /// A follower crashes when the reply to a step arrives, and a leader before it executes one.
    /// `panic` ends the process without any cleanup, like `kill -9`.
    @Test(arguments: [(false, false), (false, true), (true, true)])
    func allKeysShowTheSameOutcome(isLeader: Bool, hasIdempotencyKey: Bool) async throws {
        let folder = try makeFolder()
        defer { try? FileManager.default.removeItem(at: folder) }
        let nodes = try await ThreeNodes(in: folder) { program, _ in
            program.with(["--enable-failpoints"])
        }
        try await complete(increments(of: Self.keyCount, idempotencyKey: "first"), at: 1, of: nodes)
        let failpoint = "/v1/debug/failpoints/" + (isLeader ? "shard.write" : "forward.answered")
        var before = try await commonValue(of: Self.keyCount, at: 1, of: nodes)
        var steps = 1
        var effects = Set<Int>()
        for round in 0..<Self.roundsMax {
            let leader = try await nodes.leader()
            let coordinator = isLeader ? leader : leader % 3 + 1
            let other = coordinator % 3 + 1
            var arming = ClientRequest.post(failpoint, #"{"actions":"\#(steps)*off->panic"}"#)
            arming.method = "PUT"
            try await complete(arming, at: coordinator, of: nodes)
            let request = increments(
                of: Self.keyCount, idempotencyKey: hasIdempotencyKey ? "round-\(round)" : nil)
            // A crash closes the connection without a response.
            let response = try? await nodes.send(request, at: coordinator)
            let effect = try await commonValue(of: Self.keyCount, at: other, of: nodes) - before
            #expect(effect == 1 || effect == 0 && response?.status != 200, "after \(steps) steps")
            let cleared = try? await nodes.send(ClientRequest("DELETE", failpoint), at: coordinator)
            if hasIdempotencyKey {
                let repeated = try await complete(request, at: other, of: nodes)
                #expect(effect == 0 || repeated["martlet-replayed"] == "true")
                #expect(try TransactionResponse(repeated).results?.last?.value == "\(before + 1)")
            }
            before += hasIdempotencyKey ? 1 : effect
            #expect(try await commonValue(of: Self.keyCount, at: other, of: nodes) == before)
            if cleared == nil {
                let messages = try nodes.awaitEnd(coordinator).messages
                #expect(messages.contains(#""event":"failpoint""#), "\(messages)")
                effects.insert(effect)
                steps += 1
                try nodes.start(coordinator)
                try await complete(ClientRequest("GET", "/v1/version"), at: coordinator, of: nodes)
            } else if effects == [0, 1] {
                return
            } else {
                // Heartbeats and elections change the number of steps, so one was missed.
                steps = max(1, steps - 2)
            }
        }
        Issue.record("crashes must cause a rollback and a commit; the effects were \(effects)")
    }

    @Test(arguments: [onePhaseKeysMax, onePhaseKeysMax + 1])
    func aResponseIsReplayedAfterAllNodesWereKilled(count: Int) async throws {
        try await withThreeNodes { nodes in
            let request = increments(of: count, idempotencyKey: "payment")
            let first = try await complete(request, at: 2, of: nodes)
            for node in ThreeNodes.all { try nodes.signal(node, SIGKILL) }
            for node in ThreeNodes.all { try nodes.start(node) }
            for node in ThreeNodes.all {
                let repeated = try await complete(request, at: node, of: nodes)
                #expect(repeated["martlet-replayed"] == "true")
                #expect(repeated.text == first.text)
            }
            #expect(try await commonValue(of: count, at: 3, of: nodes) == 1)
        }
    }
}
