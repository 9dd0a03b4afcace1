// Clients that write new keys into all regions and read each one back through another node.
import Base
import HTTP
import ProcessSupport
import Synchronization
import Testing

final class SpreadWriters: Sendable {
    private struct State {
        var acknowledged: Set<String> = []
        var failures: [String] = []
        var isOver = false
    }

    private let state = Mutex(State())
    private let clients: [HTTPClient]

    /// The keys at which tests split. Each one is the prefix of some written keys.
    static let borders = (100..<300).map { "k\($0)" }

    init(of nodes: ThreeNodes) { clients = ThreeNodes.all.map(nodes.client) }

    /// The requests that returned an error or no response.
    var failures: [String] { state.withLock { $0.failures } }

    /// Runs that many clients during `body`.
    func beside(_ count: Int, _ body: () async throws -> Void) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            defer { state.withLock { $0.isOver = true } }
            for client in 0..<count { group.addTask { try await self.run(client) } }
            try await body()
        }
    }

    func awaitWrites(_ count: Int, _ nodes: ThreeNodes) async throws {
        let goal = state.withLock { $0.acknowledged.count } + count
        try await nodes.wait("\(count) writes") { state.withLock { $0.acknowledged.count } >= goal }
    }

    /// Checks the replicas of each node.
    func expectNothingLost(_ nodes: ThreeNodes) async throws {
        let acknowledged = state.withLock { $0.acknowledged }
        for node in nodes.programs.keys {
            let keys = try await nodes.rawKeys("k", "&replica=any", at: node)
            let lost = acknowledged.subtracting(keys)
            #expect(lost.isEmpty, violation("on node \(node)"))
            let isAscending = zip(keys, keys.dropFirst()).allSatisfy { $0 < $1 }
            #expect(isAscending, violation("on node \(node)"))
        }
    }

    private func run(_ client: Int) async throws {
        var count = 0
        while !(state.withLock { $0.isOver }) {
            count += 1
            let border = Self.borders[(count * 37 + client * 50) % Self.borders.count]
            let key = "\(border)/\(client)-\(count)"
            let put = ClientRequest("PUT", "/v1/raw/kv/\(key)", body: Bytes(key.utf8))
            guard try await send(put, through: count)?.status == 200 else { continue }
            state.withLock { _ = $0.acknowledged.insert(key) }
            let read = try await send(ClientRequest("GET", "/v1/raw/kv/\(key)"), through: count + 1)
            if let read, read.status < 500 { #expect(read.text == key) }
        }
    }

    private func send(_ request: ClientRequest, through turn: Int) async throws -> ClientResponse? {
        do {
            let response = try await clients[turn % clients.count].ask(request)
            if response.status != 200 { state.withLock { $0.failures.append(response.text) } }
            return response
        } catch {
            state.withLock { $0.failures.append("\(error)") }
            // This limits the rate of attempts while a node is down.
            try await Task.sleep(for: .milliseconds(10))
            return nil
        }
    }
}
