// Several nodes of one cluster in this process, each with failpoints of its own, which a test sets
// while they run. No process can die here: that is for the simulator and for programs.
import Base
import Failpoints
import Foundation
import HTTP
import Injection
import Logging
import NIOCore
import ProcessSupport
import Replication
import RocksStorage
import Runtime
import Testing

final class LocalCluster {
    private struct Member {
        var node: RunningNode
        var failpoints: FailpointRegistry
        var client: HTTPClient
        var url: String
    }

    private let folder = RunningNodeTests.temporaryFolder()
    private var members: [Int: Member] = [:]

    private var replicas = NodeSettings.defaultReplicas

    var nodes: [Int] { members.keys.sorted() }

    /// Runs a test with a cluster in which all nodes are voters.
    static func with(
        _ count: Int, replicas: Int = NodeSettings.defaultReplicas,
        _ body: (LocalCluster) async throws -> Void
    ) async throws {
        let cluster = LocalCluster()
        cluster.replicas = replicas
        defer { try? FileManager.default.removeItem(atPath: cluster.folder) }
        do {
            for node in 1...count { try await cluster.start(node) }
            try await cluster.wait("all to vote") { try await cluster.voters().count == count }
            try await cluster.waitForChanges()
            try await body(cluster)
        } catch {
            try await cluster.stop()
            throw error
        }
        try await cluster.stop()
    }

    // MARK: Nodes

    /// The first begins a cluster, each other joins it.
    func start(_ number: Int, failpoints text: String = "") async throws {
        let joined = members.isEmpty ? nil : try await join(as: number)
        try await start(number, joined, text)
    }

    /// Asks the leader for a number. Where the new store is it says itself, when it has a port.
    func join(as number: Int, timeout: String = "10") async throws -> Joined {
        // With a shared address, this store would replace one that has not connected yet.
        let body = #"{"address":"http://127.0.0.\#(number):9","nonce":"n\#(number)"}"#
        let answer = try await send("POST", "/v1/stores", body, timeout, at: try await leader())
        try #require(answer.status == 200, "\(answer.text)")
        return try JSONDecoder().decode(Joined.self, from: Data(answer.body))
    }

    func start(_ number: Int, _ joined: Joined?, _ text: String = "") async throws {
        var generator = SystemRandomNumberGenerator()
        let now = WallTime(milliseconds: UInt64(Date().timeIntervalSince1970 * 1000))
        let path = "\(folder)/n\(number)"
        let directory = try DataDirectory(
            path: path, now: now, using: &generator,
            joining: joined.map {
                StoreIdentity(
                    cluster: $0.cluster, clusterName: $0.name, store: UInt64($0.store) ?? 0,
                    created: now)
            })
        var settings = NodeSettings(
            dataDirectory: path, listen: [NodeSettings.Endpoint(host: "127.0.0.1", port: 0)],
            cores: Program.loops, tls: nil, takesClearFromAnywhere: false, cacheBytes: 16 << 20,
            connections: 100, allowedHosts: [],
            build: BuildInfo(version: "0.0.0", revision: "abc", swift: "6.3"),
            logLinesDropped: { 0 }, servesFailpoints: false,
            peers: members.reduce(into: [:]) { $0[StoreID(UInt32($1.key))] = $1.value.url })
        settings.replicas = replicas
        let failpoints = FailpointRegistry(
            try FailpointSetting.list(text), generator: SeededGenerator(seed: UInt64(number))
        ) { _ in }
        let node = try await RunningNode.start(
            settings, directory: directory, failpoints: failpoints,
            logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() },
            failed: { Issue.record("a node of a test has failed: \($0)") })
        let port = try #require(node.addresses[0].port)
        members[number] = Member(
            node: node, failpoints: failpoints,
            client: HTTPClient.patient(Origin(scheme: .http, host: "127.0.0.1", port: port)),
            url: "http://127.0.0.1:\(port)")
    }

    func file(_ name: String, of number: Int) throws -> Data {
        try Data(contentsOf: URL(filePath: "\(folder)/n\(number)/\(name)"))
    }

    /// As a signal does it.
    func drain(_ number: Int) async throws {
        try await members.removeValue(forKey: number)?.node.drain()
    }

    /// Stops all nodes concurrently, so that none waits for a transfer target.
    private func stop() async throws {
        for node in nodes { try set("drain.yield=return(kept)", at: node) }
        let last = members.values.map(\.node)
        members = [:]
        try await withThrowingTaskGroup(of: Void.self) { group in
            for node in last { group.addTask { try await node.drain() } }
            try await group.waitForAll()
        }
    }

    // MARK: Failpoints

    /// Nothing else is set there afterwards.
    func set(_ text: String, at node: Int) throws {
        let failpoints = try #require(members[node]?.failpoints)
        _ = failpoints.perform(.clearAll)
        for setting in try FailpointSetting.list(text) { _ = failpoints.perform(.set(setting)) }
    }

    func hits(_ point: Failpoint, at node: Int) -> UInt64 {
        members[node]?.failpoints.perform(.show(point)).first?.hits ?? 0
    }

    // MARK: Requests

    /// - Parameter timeout: in seconds.
    func send(
        _ method: String, _ target: String, _ body: String? = nil, _ timeout: String = "10",
        at node: Int
    ) async throws -> ClientResponse {
        var headers = [ClientHeader("request-timeout", timeout)]
        if body != nil, method != "PUT" {
            headers.append(ClientHeader("content-type", "application/json"))
        }
        return try await #require(members[node]).client.send(
            ClientRequest(method, target, headers: headers, body: body.map { Bytes($0.utf8) }))
    }

    func put(
        _ key: String, _ value: String, timeout: String = "10", at node: Int
    ) async throws -> ClientResponse {
        try await send("PUT", "/v1/raw/kv/\(key)", value, timeout, at: node)
    }

    func get(_ key: String, at node: Int) async throws -> String? {
        let answer = try await send("GET", "/v1/raw/kv/\(key)", at: node)
        return answer.status == 200 ? answer.text : nil
    }

    struct Joined: Decodable {
        struct Store: Decodable {
            var store: String
            var role: String

            enum CodingKeys: String, CodingKey {
                case store = "store_id"
                case role
            }
        }

        var cluster: String
        var name: String
        var store: String
        var stores: [Store]

        enum CodingKeys: String, CodingKey {
            case cluster = "cluster_id"
            case name = "cluster_name"
            case store = "store_id"
            case stores
        }
    }

    func stores(at node: Int) async throws -> [Joined.Store] {
        let answer = try await send("GET", "/v1/stores", at: node)
        guard answer.status == 200 else { return [] }
        return try JSONDecoder().decode(Joined.self, from: Data(answer.body)).stores
    }

    func voters() async throws -> [String] {
        try await stores(at: leader()).filter { $0.role != "learner" }.map(\.store)
    }

    /// Until no change is under way, that of a learner into a voter included: what is asked of the
    /// leader meanwhile is refused.
    func waitForChanges() async throws {
        try await wait("the leader to take a change") {
            let leader = try await self.leader()
            let path = "/v1/regions/1/transfer-leader"
            let toItself = #"{"store_id":"\#(leader)"}"#
            return try await self.send("POST", path, toItself, at: leader).status == 200
        }
    }

    /// As it sees itself.
    func leader() async throws -> Int {
        var found = 0
        try await wait("a store to lead") {
            for node in self.nodes {
                let leads = try await self.stores(at: node)
                    .contains { $0.role == "leader" && $0.store == "\(node)" }
                if leads { found = node }
            }
            return found != 0
        }
        return found
    }

    func wait(_ what: String, _ holds: () async throws -> Bool) async throws {
        try await waitUntil(what, holds)
    }

}
