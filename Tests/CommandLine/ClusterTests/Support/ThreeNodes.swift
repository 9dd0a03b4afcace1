// A cluster of processes on loopback or in a `NodeNetwork`: three, unless a test starts more.
import Base
import Foundation
import Glibc
import HTTP
import ProcessSupport
import Testing

/// - Parameter failpoints: set on every node at every start.
func withThreeNodes(
    failpoints: String = "", cores: ThreeNodes.Cores = .usual,
    _ body: (ThreeNodes) async throws -> Void
) async throws {
    let folder = try makeFolder()
    defer { try? FileManager.default.removeItem(at: folder) }
    let nodes = try await ThreeNodes(in: folder, cores: cores) { program, _ in
        failpoints.isEmpty ? program : program.with("MARTLET_FAILPOINTS", failpoints)
    }
    try await body(nodes)
}

final class ThreeNodes {
    enum Cores {
        case usual
        /// The nodes begin with 2, 3 and 1 cores, and each restart changes the number.
        case varying
    }

    let folder: URL
    private(set) var programs: [Int: RunningProgram] = [:]
    private(set) var clients: [Int: HTTPClient] = [:]
    private var ports: [Int: Int] = [:]
    /// Signs the nodes' certificates; nil without TLS.
    private let authority: TestAuthority?
    /// The nodes' network; nil for loopback.
    private let network: NodeNetwork?
    private let placed: (Program, Int) -> Program
    private let cores: Cores
    private var startCounts: [Int: Int] = [:]

    static let all = 1...3

    /// Starts the nodes and waits until all vote. Each joins through the previous one.
    /// - Parameters:
    ///   - count: the number of nodes to start.
    ///   - authority: signs a certificate for each node.
    ///   - network: gives each node its own address.
    ///   - placed: changes how a node's program is run.
    init(
        in folder: URL, started count: Int = 3, certifiedBy authority: TestAuthority? = nil,
        on network: NodeNetwork? = nil, cores: Cores = .usual,
        placed: @escaping (Program, Int) -> Program = { program, _ in program }
    ) async throws {
        self.placed = placed
        self.cores = cores
        self.folder = folder
        self.authority = authority
        self.network = network
        let planned = 1...max(count, Self.all.count)
        for node in planned { try authority?.sign("n\(node)") }
        for node in planned { ports[node] = try Int(freePort()) }
        for node in planned.prefix(count) {
            try start(node, joining: node == 1 ? nil : node - 1)
            try await votes(node, asking: node == 1 ? 1 : node - 1)
        }
    }

    func votes(_ node: Int, asking other: Int) async throws {
        try await wait("store \(node) to vote") {
            try await self.stores(other)
                .contains { $0.store == "\(node)" && $0.role != "learner" }
        }
    }

    deinit { for program in programs.values { program.close() } }

    func url(_ node: Int) -> String {
        "\(authority == nil ? "http" : "https")://\(place(node))"
    }

    /// Chooses another port for the node's next start.
    func move(_ node: Int) throws { ports[node] = try Int(freePort()) }

    private func host(_ node: Int) -> String { network?.host(node) ?? "127.0.0.1" }

    private func place(_ node: Int) -> String { "\(host(node)):\(port(node))" }

    func port(_ node: Int) -> Int { ports[node] ?? 0 }

    /// Returns a new client, which uses TLS if the nodes do.
    func client(_ node: Int) -> HTTPClient {
        let port = ports[node] ?? 0
        guard let authority else {
            return HTTPClient.patient(Origin(scheme: .http, host: host(node), port: port))
        }
        return HTTPClient.patient(
            Origin(scheme: .https, host: "127.0.0.1", port: port),
            options: ClientOptions(trust: .authorities(path: authority.path("trust.crt"))))
    }

    /// Starts a node with the same arguments each time, except for varying cores.
    /// - Parameters:
    ///   - dying: a failpoint at which the node crashes, possibly before it is ready.
    ///   - passes: how often the node passes that failpoint before it crashes.
    ///   - flags: replace the TLS flags.
    func start(
        _ node: Int, joining other: Int? = nil, failpoints: String = "", dying point: String? = nil,
        after passes: Int = 0, flags: [String]? = nil
    ) throws {
        let coreCount =
            cores == .usual ? Program.loops : 1 + (node + startCounts[node, default: 0]) % 3
        startCounts[node, default: 0] += 1
        var arguments = [
            "serve", "--data-dir", "n\(node)", "--listen", place(node),
            "--cores", "\(coreCount)", "--cache-size", "16MiB",
        ]
        arguments += flags ?? authority?.flags("n\(node)", believing: "trust.crt") ?? []
        if network != nil { arguments += ["--insecure", "--open"] }
        if let other { arguments += ["--join", url(other)] }
        if !failpoints.isEmpty { arguments += ["--failpoints", failpoints] }
        let crash = passes > 0 ? "\(passes)*off->panic" : "panic"
        if let point { arguments += ["--failpoints", "\(point)=\(crash)"] }
        // No test reads the stack trace of a crash.
        let wanted = Program(arguments: arguments).with("SWIFT_BACKTRACE", "enable=no").in(folder)
        let program = try (network?.placed(wanted, at: node) ?? placed(wanted, node)).start()
        programs[node] = program
        if point != nil { return }
        _ = try program.ready()
        clients[node] = client(node)
    }

    func signal(_ node: Int, _ signal: Int32) throws {
        let program = try #require(programs[node])
        program.send(signal)
        guard signal != SIGSTOP, signal != SIGCONT else { return }
        let outcome = try #require(program.wait(.seconds(20)), "it did not end")
        // SwiftNIO logs this if work is submitted to an event loop that has ended.
        #expect(!outcome.messages.contains("has already shut down"), "\(outcome.messages)")
        programs[node] = nil
    }

    /// Waits until the node ends by itself.
    func awaitEnd(_ node: Int) throws -> Program.Outcome {
        let program = try #require(programs[node])
        // A node that does not end stays in `programs`, so that `deinit` kills it.
        let outcome = try #require(
            program.wait(.seconds(30)), "it did not end: \(program.messages)")
        programs[node] = nil
        return outcome
    }

    // MARK: Requests

    func put(_ key: String, _ value: String, at node: Int) async throws -> Int {
        try await send(
            ClientRequest("PUT", "/v1/raw/kv/\(key)", body: Bytes(value.utf8)), at: node
        ).status
    }

    func get(_ key: String, at node: Int) async throws -> String? {
        let response = try await send(ClientRequest("GET", "/v1/raw/kv/\(key)"), at: node)
        return response.status == 200 ? response.text : nil
    }

    func send(_ request: ClientRequest, at node: Int) async throws -> ClientResponse {
        try await #require(clients[node]).ask(request)
    }

    struct Store: Decodable {
        var store: String
        var address: String
        var role: String

        enum CodingKeys: String, CodingKey {
            case store = "store_id"
            case address, role
        }
    }

    func stores(_ node: Int) async throws -> [Store] {
        struct List: Decodable { var stores: [Store] }
        let response = try await send(ClientRequest("GET", "/v1/stores"), at: node)
        guard response.status == 200 else { return [] }
        return try JSONDecoder().decode(List.self, from: Data(response.body)).stores
    }

    /// Returns the leader according to a running node.
    func leader() async throws -> Int {
        var found: Int?
        try await wait("a leader") {
            for node in self.programs.keys {
                let leader = try await self.stores(node).first { $0.role == "leader" }
                if let number = leader.flatMap({ Int($0.store) }), self.programs[number] != nil {
                    found = number
                    return true
                }
            }
            return false
        }
        return try #require(found)
    }

    /// Transfers the leadership to a store.
    func lead(_ target: Int) async throws {
        let transfer = ClientRequest(
            "POST", "/v1/regions/1/transfer-leader",
            headers: [ClientHeader("content-type", "application/json")],
            body: Bytes(#"{"store_id":"\#(target)"}"#.utf8))
        try await wait("store \(target) to lead") {
            let leader = try await self.leader()
            if leader == target { return true }
            // This fails after another election or if the target lags, and is then repeated.
            _ = try await self.send(transfer, at: leader)
            return false
        }
    }

    /// Returns the region's `commit_index` or `applied_index` on a store.
    func index(_ name: String, at node: Int) async throws -> Int {
        let region = try await send(ClientRequest("GET", "/v1/regions/1"), at: node)
        let object = try JSONSerialization.jsonObject(with: Data(region.body)) as? [String: Any]
        return try #require(object?[name] as? Int, "\(region.text)")
    }

    func metric(_ line: String, at node: Int) async throws -> Int? {
        let response = try await send(ClientRequest("GET", "/metrics"), at: node)
        let found = response.text.split(separator: "\n").first { $0.hasPrefix(line + " ") }
        return found?.split(separator: " ").last.flatMap { Int($0) }
    }

    // MARK: Waiting

    /// Polls a condition, and fails with the logs of all nodes after that many minutes.
    func wait(_ what: String, minutes: Int = 1, _ holds: () async throws -> Bool) async throws {
        func logs() -> String {
            programs.sorted { $0.key < $1.key }.map { "\n\($0.key):\n\($0.value.messages)" }
                .joined()
        }
        try await waitUntil(
            what + logs(), within: .seconds(60 * minutes), every: .milliseconds(50), holds)
    }
}
