/// The connections of a `Client`, and the attempts of each of its calls.
///
/// A request that had no effect goes to the nodes in turn, until it succeeds or its time is over. A
/// write that may have had one is left to `KeyedWrite`.
internal import Base
internal import HTTPCore
private import Synchronization

final class NodePool: Sendable {
    enum Kind {
        case read
        /// A write without an `Idempotency-Key`, which must not be sent twice.
        case plainWrite
        case keyed(KeyedWrite, wasSent: Bool)
    }

    let timeout: Duration
    private let clients: [HTTPClient]
    /// The index of the node that the next call asks first.
    private let preferred = Atomic(0)
    private let turns = RequestTurns()
    /// The time of one attempt. A node that hangs must leave time for the others.
    private let attemptLimit: Duration

    init(_ origins: [Origin], options: ClientOptions, timeout: Duration) {
        self.timeout = timeout
        attemptLimit = origins.count > 1 ? timeout / 3 : timeout
        var options = options
        options.connectTimeout = min(options.connectTimeout, attemptLimit)
        options.idleConnections = RequestTurns.count
        options.isCancellable = true
        clients = origins.map { HTTPClient($0, options: options) }
    }

    func addresses() -> NodeAddresses {
        NodeAddresses(clients, first: preferred.load(ordering: .relaxed))
    }

    /// Lets the node give up a little before the client does, so that its response arrives in time.
    func withTimeout(_ request: ClientRequest) -> ClientRequest {
        var request = request
        let milliseconds = max((attemptLimit * 0.9).wholeNanoseconds / 1_000_000, 1)
        request.headers.append(ClientHeader("request-timeout", "\(Double(milliseconds) / 1_000)"))
        return request
    }

    func read(_ request: ClientRequest) async throws -> ReceivedObject {
        try required(ReceivedObject(try await send(withTimeout(request), .read).body))
    }

    func read(_ path: String, _ query: [String] = []) async throws -> ReceivedObject {
        try await read(ClientRequest("GET", requestTarget(path, query)))
    }

    /// Returns a response with a status of success.
    func send(_ request: ClientRequest, _ kind: Kind) async throws -> ClientResponse {
        // A node would close the connection during a larger body, which looks like a lost response.
        guard request.body?.count ?? 0 <= Limits.bodyBytes else {
            throw MartletError(
                "request_too_large", "A request has at most \(Limits.bodyBytes) bytes. Divide it.")
        }
        let pauses = RetryPauses(within: timeout, first: .milliseconds(20))
        try await turns.begin()
        let nodes = addresses()
        let first = nodes.index
        defer {
            if nodes.index != first { preferred.store(nodes.index, ordering: .relaxed) }
            turns.end()
        }
        if case .keyed(let write, wasSent: true) = kind {
            return try await settle(write, at: nodes, within: pauses.remaining, cause: nil)
        }
        // An attempt with little time could only make the outcome of a write uncertain.
        guard pauses.remaining > timeout / 3 else {
            throw MartletError(
                "overloaded",
                "The request was not sent, because the earlier ones of this client have not ended. "
                    + "Check the nodes, and start fewer requests at a time.")
        }
        return try await attempt(request, kind, at: nodes, pauses)
    }

    private func attempt(
        _ request: ClientRequest, _ kind: Kind, at nodes: NodeAddresses, _ pauses: RetryPauses
    ) async throws -> ClientResponse {
        var (request, pauses, round) = (request, pauses, FailureRound(nodes: nodes.count))
        let isWrite = if case .read = kind { false } else { true }
        while true {
            request.timeout = min(attemptLimit, pauses.remaining)
            let failure: MartletError
            do throws(ClientError) {
                let response = try await nodes.sendOnce(request, isWrite: isWrite)
                if response.isSuccess { return response }
                failure = MartletError(response, from: nodes.current.origin)
            } catch {
                failure = MartletError(error)
            }
            if case .keyed(let write, _) = kind, failure.mayHaveHappened {
                return try await settle(write, at: nodes, within: pauses.remaining, cause: failure)
            }
            // This includes a cancelled call. History otherwise: (1) a node hangs, (2) the caller's
            // own timeout cancels each first attempt, (3) no call ever reaches another node.
            if failure.scope != .request { nodes.moveOn() }
            if isWrite, failure.mayHaveHappened {
                throw MartletError.unknownOutcome(after: failure, isRepeatable: false)
            }
            try await round.wait(after: failure, &pauses)
        }
    }

    private func settle(
        _ write: KeyedWrite, at nodes: NodeAddresses, within limit: Duration, cause: MartletError?
    ) async throws -> ClientResponse {
        let response = await write.settle(at: nodes, within: limit, attemptLimit: attemptLimit)
        guard let response, !response.isOutcomeUnknown else {
            nodes.moveOn()
            throw MartletError.unknownOutcome(after: cause, isRepeatable: true)
        }
        guard response.isSuccess else { throw MartletError(response, from: nodes.current.origin) }
        return response
    }
}

/// Decides whether another attempt follows a failure. Each node gets one before there is a pause.
struct FailureRound {
    private let nodes: Int
    private var failures = 0
    /// Whether a failure of this round may pass.
    private var mayPass = false
    /// A refusal of the token in this round. A node that is down must not hide it.
    private var denial: MartletError?

    /// The least time that is worth an attempt.
    private static let attemptMin = Duration.milliseconds(10)

    init(nodes: Int) { self.nodes = nodes }

    /// Notes that a node has accepted the token. The failures still count, because a watch that
    /// breaks after each first event needs pauses too.
    mutating func forgetDenial() { denial = nil }

    /// Returns when the next attempt may begin, or throws.
    mutating func wait(after failure: MartletError, _ pauses: inout RetryPauses) async throws {
        try Task.checkCancellation()
        guard failure.scope != .request, pauses.remaining > Self.attemptMin else { throw failure }
        mayPass = mayPass || failure.scope == .moment
        failures += 1
        if failure.status == 401 || failure.status == 403 { denial = failure }
        guard failures == nodes else { return }
        if let denial { throw denial }
        guard mayPass, await pauses.wait(atLeast: failure.retryAfter) else {
            try Task.checkCancellation()
            throw failure
        }
        (failures, mayPass) = (0, false)
    }
}
