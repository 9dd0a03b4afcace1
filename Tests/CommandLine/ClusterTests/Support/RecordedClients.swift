// Clients that record their requests, responses and times for the simulator's history checkers.
import Base
import Foundation
import Glibc
import HTTP
import ProcessSupport
import Raw
import Simulation
import Synchronization
import Testing

final class RecordedClients: Sendable {
    private struct State {
        var calls: [Call] = []
        var acknowledged = 0
        var isOver = false
        /// The value of each entity tag, from responses that showed both.
        var fingerprints: [String: Fingerprint] = [:]
    }

    private let state = Mutex(State())
    private let clients: [HTTPClient]
    private static let keys = ["a", "b", "z", "b/1"]

    /// After this time a client records the outcome as unknown.
    private static let timeout = Duration.seconds(1)

    init(of urls: [String]) throws {
        var options = ClientOptions()
        options.connectTimeout = Self.timeout
        options.responseTimeout = Self.timeout
        clients = try urls.map { HTTPClient.patient(try Origin.parse($0).origin, options: options) }
    }

    /// Runs `count` clients until `body` returns.
    func beside(_ count: Int, seed: UInt64, _ body: () async throws -> Void) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            defer { state.withLock { $0.isOver = true } }
            for client in 0..<count { group.addTask { await self.run(client, seed: seed) } }
            try await body()
        }
    }

    /// Acknowledged writes between two faults.
    private static let progress = 60

    /// Waits until `progress` more writes are acknowledged.
    func goOn(_ nodes: ThreeNodes, _ what: String) async throws {
        let before = state.withLock { $0.acknowledged }
        try await nodes.wait("writes \(what)") {
            self.state.withLock { $0.acknowledged } >= before + Self.progress
        }
    }

    func expectLinearizable(readsAtLeast least: Int, seed: UInt64) {
        let calls = calls
        let (violations, undecided) = HistoryCheckers(calls: calls).violations()
        // The other checkers need the order of effects, which only the simulator knows.
        let bad = violations.filter { $0.checker == .linearizability || $0.checker == .atomicity }
        #expect(bad.isEmpty, violation("clients' seed \(seed)\n\(bad)"))
        #expect(undecided == 0, "too much was going on for the search")
        let reads = calls.count { if case .read = $0.answer { true } else { false } }
        #expect(reads >= least, "\(calls.count) calls")
    }

    /// The calls in the order of their start, which the checkers require.
    private var calls: [Call] {
        var calls = state.withLock { $0.calls }.sorted { $0.invokedAt < $1.invokedAt }
        for index in calls.indices { calls[index].id = index }
        return calls
    }

    /// Sends one request after the other to random nodes until the clients are stopped.
    private func run(_ client: Int, seed: UInt64) async {
        var generator = SeededGenerator(seed: seed &* 31 &+ UInt64(client))
        var tag: String?
        var count = 0
        while !(state.withLock { $0.isOver }) {
            count += 1
            let key = Self.keys.randomElement(using: &generator) ?? "a"
            let wanted = PlannedRequest(
                key, value: "\(client)-\(count)", lastTag: tag,
                Int.random(in: 0..<20, using: &generator))
            let node = Int.random(in: clients.indices, using: &generator)
            let response = await ask(wanted, client: client, count: count, node: node)
            if let response, response.status == 200, let seen = response["etag"] { tag = seen }
            // Limits the rate of requests to an unreachable node.
            if response == nil { try? await Task.sleep(for: .milliseconds(10)) }
        }
    }

    private func ask(
        _ planned: PlannedRequest, client: Int, count: Int, node: Int
    ) async -> ClientResponse? {
        let began = Self.now()
        var response: ClientResponse?
        let answer: Answer
        do {
            let got = try await clients[node].ask(planned.request)
            response = got
            if let tag = got["etag"], let value = planned.value(shownBy: got) {
                state.withLock { $0.fingerprints[tag] = Fingerprint(of: value) }
            }
            answer = planned.answer(got) { tag in state.withLock { $0.fingerprints[tag] } }
        } catch {
            answer = error.neverBegan ? .refused("\(error)") : .unknown("\(error)")
        }
        let ended = Self.now()
        guard let command = planned.command({ tag in state.withLock { $0.fingerprints[tag] } })
        else {
            return response
        }
        state.withLock { state in
            if case .written = answer { state.acknowledged += 1 }
            if case .deleted = answer { state.acknowledged += 1 }
            state.calls.append(
                Call(
                    id: state.calls.count, client: client, request: client << 32 | count,
                    node: node, command, from: began, to: ended, answer))
        }
        return response
    }

    private static func now() -> Instant {
        var time = timespec()
        clock_gettime(CLOCK_MONOTONIC, &time)
        return Instant(
            nanoseconds: UInt64(time.tv_sec) * 1_000_000_000 + UInt64(time.tv_nsec))
    }
}

extension ClientError {
    /// Whether the request certainly had no effect.
    var neverBegan: Bool {
        if case .notProcessed = self { true } else { isConnectFailure }
    }
}

/// One request, as HTTP and as the checkers' command.
private struct PlannedRequest {
    private enum Kind {
        case get
        case put
        case create
        case replace(tag: String)
        case delete
    }

    private let kind: Kind
    private let key: String
    private let value: Bytes

    init(_ key: String, value: String, lastTag: String?, _ draw: Int) {
        self.key = key
        self.value = Bytes(value.utf8)
        kind =
            switch draw {
            case ..<9: .get
            case ..<15: .put
            case ..<17: .create
            case ..<18: .delete
            default: lastTag.map { .replace(tag: $0) } ?? .put
            }
    }

    /// Returns the value to which the response's entity tag belongs.
    func value(shownBy response: ClientResponse) -> Bytes? {
        switch (response.status, kind) {
        case (200, .get): response.body
        case (200, .put), (200, .create), (200, .replace): value
        default: nil
        }
    }

    var request: ClientRequest {
        let path = "/v1/raw/kv/\(key)"
        func put(_ headers: [ClientHeader]) -> ClientRequest {
            ClientRequest("PUT", path, headers: headers, body: value)
        }
        return switch kind {
        case .get: ClientRequest("GET", path)
        case .delete: ClientRequest("DELETE", path)
        case .put: put([])
        case .create: put([ClientHeader("if-none-match", "*")])
        case .replace(let tag): put([ClientHeader("if-match", tag)])
        }
    }

    /// Returns nil if the value of the tag is unknown.
    func command(_ fingerprint: (String) -> Fingerprint?) -> RawCommand? {
        let key = Key(utf8: key)
        switch kind {
        case .get: return .get(key)
        case .delete: return .delete(RawDelete(key: key))
        case .put: return .put(RawPut(key: key, value: value))
        case .create: return .put(RawPut(key: key, value: value, condition: .absent))
        case .replace(let tag):
            return fingerprint(tag).map {
                .put(RawPut(key: key, value: value, condition: .matchesAny([$0])))
            }
        }
    }

    func answer(
        _ response: ClientResponse, _ fingerprint: (String) -> Fingerprint?
    ) -> Answer {
        struct Problem: Decodable {
            var code: String
            var retry: String
            var actual: String?

            enum CodingKeys: String, CodingKey {
                case actual = "actual_etag"
                case code, retry
            }
        }
        switch (response.status, kind) {
        case (200, .get): return .read(.value(response.body, expiresAt: nil))
        case (404, .get): return .read(.absent)
        case (200, .delete): return .deleted(previous: nil)
        case (200, _): return .written(previous: nil)
        default: break
        }
        guard
            let problem = try? JSONDecoder().decode(Problem.self, from: Data(response.body))
        else { return .unknown("\(response.status) without a problem") }
        if problem.code == "precondition_failed" {
            guard let tag = problem.actual else { return .conditionFailed(actual: nil) }
            // If no client has seen that value, only the lack of an effect is known.
            return fingerprint(tag).map { .conditionFailed(actual: $0) } ?? .refused(problem.code)
        }
        return problem.retry == "same_request"
            ? .refused(problem.code) : .unknown(problem.code)
    }
}
