/// The addresses that a command may use, with failover to the next if a node does not answer.
///
/// A write with an unknown outcome is never sent to another node, where it could overwrite a later
/// write, unless an `Idempotency-Key` prevents that (`RepeatedWrite`).
internal import API
internal import Base
package import HTTP
internal import Settings

package final class NodeAddresses {
    private let clients: [HTTPClient]
    private var index = 0
    /// A write was sent to this node and its outcome is unknown.
    private var isBound = false

    /// - Parameter clients: at least one.
    package init(_ clients: [HTTPClient]) { self.clients = clients }

    /// The node that answered last, or the first one.
    package var current: HTTPClient { clients[index] }

    package var count: Int { clients.count }

    /// Continues with the next node, for a write that takes effect only once.
    package func moveOn() {
        isBound = false
        index = (index + 1) % clients.count
    }

    /// The answer of the first node that gives one.
    /// - Parameter failed: called for each node that gives none, while it is the current one.
    package func send(
        _ request: ClientRequest, isWrite: Bool, failed: (ClientError) async -> CommandFailure
    ) async throws(CommandFailure) -> ClientResponse {
        let response = try await ask(isWrite: isWrite, failed: failed) {
            (node) throws(ClientError) in
            try await ReverseProxy.checkPath(of: request, at: node)
            let response = try await node.send(request)
            if isWrite { try ReverseProxy.checkOutcome(ofWrite: response) }
            return response
        }
        if isWrite { isBound = ServerProblem(response).code == ProblemCode.outcomeUnknown.rawValue }
        return response
    }

    /// The same for a request that changes nothing and whose response is read while it arrives.
    func stream(
        _ request: ClientRequest, failed: (ClientError) async -> CommandFailure
    ) async throws(CommandFailure) -> StreamedResponse {
        try await ask(isWrite: false, failed: failed) { (node) throws(ClientError) in
            try await ReverseProxy.checkPath(of: request, at: node)
            return try await node.stream(request)
        }
    }

    private func ask<Answer>(
        isWrite: Bool, failed: (ClientError) async -> CommandFailure,
        _ attempt: (HTTPClient) async throws(ClientError) -> Answer
    ) async throws(CommandFailure) -> Answer {
        var failures: [CommandFailure] = []
        while true {
            do throws(ClientError) {
                return try await attempt(current)
            } catch {
                failures.append(await failed(error))
                if isWrite, error.mayHaveHappened { isBound = true }
                guard !isBound, failures.count < clients.count else {
                    throw Self.summary(failures)
                }
                index = (index + 1) % clients.count
            }
        }
    }

    /// The last failure, with the facts of all.
    private static func summary(_ failures: [CommandFailure]) -> CommandFailure {
        var failure = failures[failures.count - 1]
        guard failures.count > 1 else { return failure }
        let facts = failures.compactMap { $0.diagnosis?.fact }
        failure.diagnosis?.fact = "none of the nodes answers: " + facts.joined(separator: "; ")
        return failure
    }
}

extension ClientError {
    /// The node may have carried out the request, and only the answer is missing.
    fileprivate var mayHaveHappened: Bool {
        if case .notProcessed = self { false } else { !isConnectFailure }
    }
}
