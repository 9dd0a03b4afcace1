// A bank of a thousand accounts: clients transfer money in transactions, and every snapshot has the
// exact total.
import Base
import Foundation
import HTTP
import ProcessSupport
import Synchronization
import Testing

final class Tellers: Sendable {
    private static let accounts = 1_000
    private static let balance = 1_000
    private static let timeout = Duration.seconds(2)
    /// Transfers and audits between two faults.
    private static let progress = 40

    /// Thirty keys at which tests split. The transfers of neighbouring accounts cross them.
    static let borders = (0..<30).map { "account/\(105 + $0 * 30)" }

    private struct State {
        var transfers = 0
        var audits = 0
        var isOver = false
        var mistakes: [String] = []
        /// The highest version that any client has received.
        var told: UInt64 = 0
    }

    private struct Page: Decodable {
        struct Entry: Decodable { var value: String }
        var entries: [Entry]
        var version: String
        var nextCursor: String?

        enum CodingKeys: String, CodingKey {
            case entries, version
            case nextCursor = "next_cursor"
        }
    }

    private struct Outcome: Decodable {
        var succeeded: Bool
        var version: String
    }

    private let state = Mutex(State())
    private let clients: [HTTPClient]

    init(of urls: [String]) throws {
        var options = ClientOptions()
        options.connectTimeout = Self.timeout
        options.responseTimeout = Self.timeout
        clients = try urls.map { HTTPClient.patient(try Origin.parse($0).origin, options: options) }
    }

    var mistakes: [String] { state.withLock { $0.mistakes } }

    private func transact(_ body: String, at node: Int) async throws -> ClientResponse {
        try await clients[node].ask(
            ClientRequest(
                "POST", "/v1/txn", headers: [ClientHeader("content-type", "application/json")],
                body: Bytes(body.utf8)))
    }

    func open() async throws {
        let puts = (0..<Self.accounts).map {
            #"{"op":"put","key":"account/\#($0)","value":"\#(Self.balance)"}"#
        }
        let response = try await transact(
            #"{"then":[\#(puts.joined(separator: ","))]}"#, at: 0)
        #expect(response.status == 200, "\(response.text)")
    }

    func beside(_ count: Int, _ body: () async throws -> Void) async throws {
        state.withLock { $0.isOver = false }
        try await withThrowingTaskGroup(of: Void.self) { group in
            defer { state.withLock { $0.isOver = true } }
            for teller in 0..<count { group.addTask { await self.run(teller) } }
            try await body()
        }
    }

    func goOn(_ nodes: ThreeNodes, _ what: String) async throws {
        let before = state.withLock { ($0.transfers, $0.audits) }
        try await nodes.wait("transfers and audits \(what)") {
            self.state.withLock {
                $0.transfers >= before.0 + Self.progress && $0.audits > before.1
            }
        }
    }

    private func run(_ teller: Int) async {
        var generator = SeededGenerator(seed: UInt64(teller) + 1)
        while !(state.withLock { $0.isOver }) {
            let node = Int.random(in: clients.indices, using: &generator)
            do {
                if teller == 0 {
                    try await audit(at: node)
                } else {
                    let from = Int.random(in: 0..<Self.accounts, using: &generator)
                    let to = (from + 1 + teller) % Self.accounts
                    try await transfer(from, to, at: node)
                }
            } catch {
                // The outcome is unknown. The next audit shows that the transfer was atomic.
                try? await Task.sleep(for: .milliseconds(10))
            }
        }
    }

    private func transfer(_ from: Int, _ to: Int, at node: Int) async throws {
        let told = state.withLock { $0.told }
        let response = try await transact(
            """
            {"compare":[{"key":"account/\(from)","exists":true}],"then":[
            {"op":"increment","key":"account/\(from)","delta":-1},
            {"op":"increment","key":"account/\(to)","delta":1}]}
            """, at: node)
        guard response.status == 200 else { return }
        let outcome = try JSONDecoder().decode(Outcome.self, from: Data(response.body))
        let version = UInt64(outcome.version) ?? 0
        state.withLock { state in
            state.transfers += 1
            state.told = max(state.told, version)
            if !outcome.succeeded || version <= told {
                state.mistakes.append("a transfer at \(version), after \(told) was told")
            }
        }
    }

    private func audit(at node: Int) async throws {
        let told = state.withLock { $0.told }
        var total = 0
        var count = 0
        var version: String?
        var target = "/v1/scan?prefix=account/&limit=300"
        while true {
            let response = try await clients[node].ask(ClientRequest("GET", target))
            guard response.status == 200 else { return }
            let page = try JSONDecoder().decode(Page.self, from: Data(response.body))
            total += page.entries.reduce(0) { $0 + (Int($1.value) ?? 0) }
            count += page.entries.count
            let isSame = version == nil || version == page.version
            version = page.version
            guard isSame, let next = page.nextCursor else { break }
            target = "/v1/scan?limit=300&cursor=\(next)"
        }
        state.withLock { state in
            state.audits += 1
            if total != Self.accounts * Self.balance || count != Self.accounts {
                state.mistakes.append("\(count) accounts have \(total) at \(version ?? "")")
            }
            if UInt64(version ?? "") ?? 0 < told {
                state.mistakes.append("a snapshot at \(version ?? ""), after \(told) was told")
            }
        }
    }
}
