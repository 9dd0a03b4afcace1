// An HTTP client that reads lists, appends to them in one and in two phases, and repeats requests.
//
// An append is conditional, so a second execution shows as a conflict whose append is visible.
// The client also increments counters without a condition, where it shows as a wrong number.
import Base
import Foundation
import HTTP
import ProcessSupport
import Synchronization
import Testing

/// The state that all clients of a test share.
final class ListRecord: Sendable {
    struct State {
        var transactions: [ListTransaction] = []
        var tick = 0
        var onePhaseCommits = 0
        var twoPhaseCommits = 0
        var replays = 0
        var lostResponses = 0
        var isOver = false
    }

    private let state = Mutex(State())

    func with<Result: Sendable>(_ body: (inout State) -> Result) -> Result {
        state.withLock { body(&$0) }
    }

    func tick() -> Int {
        with {
            $0.tick += 1
            return $0.tick
        }
    }
}

struct ListClient {
    /// Lists whose names sort before and after the padding, so that they are in different parts.
    private static let lists = ["a0", "a1", "a2", "z0", "z1", "z2"]
    /// Clients move to new lists after this many ticks, which keeps the lists short.
    private static let ticksPerGeneration = 1_000
    /// The pause before each write and each retry, which leaves the processors to other tests.
    private static let pause = Duration.milliseconds(50)
    /// After this time a client gives up on a node, which may be paused. It exceeds a lock's TTL.
    private static let timeout = Duration.seconds(4)

    private let number: Int
    private let record: ListRecord
    private let connections: [HTTPClient]
    private var generator: SeededGenerator
    private var node: Int
    private var counter = 0

    init(_ number: Int, of urls: [String], record: ListRecord) throws {
        var options = ClientOptions()
        options.connectTimeout = Self.timeout
        options.responseTimeout = Self.timeout
        connections = try urls.map {
            HTTPClient.patient(try Origin.parse($0).origin, options: options)
        }
        generator = SeededGenerator(seed: testSeed &+ UInt64(number))
        node = number % urls.count
        self.number = number
        self.record = record
    }

    static func list(_ value: String?) -> [Int] {
        // No transaction has the number 0, so the checker reports a damaged element.
        (value ?? "").split(separator: ",").map { Int($0) ?? 0 }
    }

    mutating func run() async throws {
        while !record.with({ $0.isOver }) {
            try await Task.sleep(for: Self.pause)
            if chance(oneIn: 10) { node = (node + 1) % connections.count }
            let generation = record.with { $0.tick } / Self.ticksPerGeneration
            let keys = Self.lists.shuffled(using: &generator).prefix(3).map {
                "\($0)/\(generation)"
            }
            try await readLatest(keys[0])
            if chance(oneIn: 4) { try await increment() } else { try await append(to: keys) }
        }
    }

    private mutating func chance(oneIn count: Int) -> Bool {
        Int.random(in: 0..<count, using: &generator) == 0
    }

    /// Sometimes returns enough further writes to require two phases.
    private mutating func drawPadding() -> [String] {
        guard chance(oneIn: 4) else { return [] }
        return (0..<onePhaseKeysMax).map { #"{"op":"put","key":"m\#(number)/\#($0)","value":""}"# }
    }

    private mutating func readLatest(_ key: String) async throws {
        let began = record.tick()
        guard case .answered(let response) = try await send(ClientRequest("GET", "/v1/kv/\(key)"))
        else { return }
        let list = response.status == 404 ? [] : Self.list(response.text)
        let read = ListTransaction(began: began, ended: record.tick(), reads: [key: list])
        record.with { $0.transactions.append(read) }
    }

    /// Reads all keys and appends to all but the first, which makes write skew possible.
    private mutating func append(to keys: [String]) async throws {
        let gets = jsonArray(keys.map { #"{"op":"get","key":"\#($0)"}"# })
        let began = record.tick()
        guard case .answered(let response) = try await send(.post("/v1/txn", #"{"then":\#(gets)}"#))
        else { return }
        let view = try TransactionResponse(response)
        let found = Array(zip(keys, try #require(view.results).map { $0.entry?.value }))
        let reads = Dictionary(uniqueKeysWithValues: found.map { ($0, Self.list($1)) })
        let read = ListTransaction(began: began, ended: record.tick(), reads: reads)

        let element = record.tick()
        let padding = drawPadding()
        let puts = found.dropFirst().map {
            #"{"op":"put","key":"\#($0)","value":"\#($1 ?? ""),\#(element)"}"#
        }
        let operations = jsonArray(puts + padding)
        let comparisons = found.map { key, value in
            value.map { #"{"key":"\#(key)","value":"\#($0)"}"# }
                ?? #"{"key":"\#(key)","exists":false}"#
        }
        let conditional = #"{"compare":\#(jsonArray(comparisons)),"then":\#(operations)}"#
        let optimistic = """
            {"read_version":"\(view.version ?? "")","ops":\(operations),
            "read_keys":[{"key":"\(keys[0])"}]}
            """
        let (path, body) = chance(oneIn: 2) ? ("/v1/txn", conditional) : ("/v1/commit", optimistic)
        let reply =
            if chance(oneIn: 2) {
                try await send(.post(path, body))
            } else {
                try await sendUntilAnswered(.post(path, body, idempotencyKey: "\(element)"))
            }
        let write = ListTransaction(
            began: element, ended: record.tick(), reads: reads, appends: Array(keys.dropFirst()),
            outcome: try reply.outcome())
        record.with { $0.transactions += [read, write] }
        if write.outcome == .committed { countCommit(isPadded: !padding.isEmpty) }
    }

    private mutating func increment() async throws {
        let padding = drawPadding()
        let increments = ["b", "y"].map {
            #"{"op":"increment","key":"\#($0)\#(number)","delta":1}"#
        }
        let request = ClientRequest.post(
            "/v1/txn", #"{"then":\#(jsonArray(increments + padding))}"#,
            idempotencyKey: "\(record.tick())")
        guard case .answered(let first) = try await sendUntilAnswered(request) else { return }
        counter += 1
        let values = try TransactionResponse(first).results?.compactMap(\.value)
        try #require(values == ["\(counter)", "\(counter)"], "\(first.text.prefix(300))")
        countCommit(isPadded: !padding.isEmpty)
        guard case .answered(let second) = try await sendUntilAnswered(request) else { return }
        try #require(second["martlet-replayed"] == "true" && second.text == first.text)
        record.with { $0.replays += 1 }
    }

    private func countCommit(isPadded: Bool) {
        record.with { if isPadded { $0.twoPhaseCommits += 1 } else { $0.onePhaseCommits += 1 } }
    }

    private enum Reply {
        case answered(ClientResponse)
        /// The request certainly had no effect.
        case refused
        case lost

        func outcome() throws -> ListTransaction.Outcome {
            switch self {
            case .refused: return .aborted
            case .lost: return .unknown
            case .answered(let response):
                let succeeded = try TransactionResponse(response).succeeded
                return response.status == 200 && succeeded != false ? .committed : .aborted
            }
        }
    }

    /// Gives up only at the end of the test.
    private mutating func sendUntilAnswered(_ request: ClientRequest) async throws -> Reply {
        while !record.with({ $0.isOver }) {
            if case .answered(let response) = try await send(request) { return .answered(response) }
            try await Task.sleep(for: Self.pause)
        }
        return .lost
    }

    /// Sends a request once, and moves to the next node after a failure.
    private mutating func send(_ request: ClientRequest) async throws -> Reply {
        let hadNoEffect: Bool
        do {
            let response = try await connections[node].send(request)
            if response.status == 200 { return .answered(response) }
            let problem = try TransactionResponse(response)
            if ["key_not_found", "txn_conflict"].contains(problem.code) {
                return .answered(response)
            }
            try #require([429, 503, 504].contains(response.status), "\(response.text)")
            hadNoEffect = problem.code != "outcome_unknown"
        } catch let error as ClientError {
            hadNoEffect = error.neverBegan
        }
        node = (node + 1) % connections.count
        if hadNoEffect { return .refused }
        record.with { $0.lostResponses += 1 }
        return .lost
    }
}
