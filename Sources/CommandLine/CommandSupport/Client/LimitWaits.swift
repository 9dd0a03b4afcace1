/// The waits of a command for the limits of its token.
///
/// A refusal of its first request ends a command, so a script learns at once that the token is used
/// up. Later requests wait. History otherwise: (1) a command needs two requests, (2) the token
/// allows one a second, (3) every run fails at the second.
internal import API
package import HTTPCore
internal import Settings
internal import Synchronization
internal import Terminal

/// The state belongs to the process, because a command may have several connections to one node.
package enum LimitWaits {
    private static let begun = Atomic(false)
    private static let waited = Atomic(false)
    private static let warned = Atomic(false)

    /// After this many refusals of one request, other clients evidently use up the token's rate.
    fileprivate static let refusalsMax = 20

    /// Whether a node has admitted a request.
    static var hasBegun: Bool { begun.load(ordering: .relaxed) }
    package static var hasWaited: Bool { waited.load(ordering: .relaxed) }

    static func noteAdmission() { begun.store(true, ordering: .relaxed) }

    /// Explains the first wait that outlasts the timeout.
    static func noteWait(of pause: Duration, isLong: Bool) {
        waited.store(true, ordering: .relaxed)
        guard isLong, !warned.exchange(true, ordering: .relaxed) else { return }
        report(
            Diagnosis(
                .warning, ProblemCode.rateLimited.rawValue,
                "the command keeps to the limit of its token, and continues in "
                    + "\(pause.components.seconds)s",
                advice: "a token with a higher limit, if that is too slow"), format: .text)
    }
}

extension NodeClient {
    /// A copy that does not wait for the token's limits, for a caller that paces its requests
    /// itself or can do without them.
    package var withoutLimitWaits: NodeClient {
        var copy = self
        copy.waitsForLimits = false
        return copy
    }

    /// Like `send`, but waits for the token's limits if the command has begun.
    package func sendWithinLimits(
        _ request: ClientRequest, changes: Change
    ) async throws(CommandFailure) -> ClientResponse {
        let patience: Duration? = waitsForLimits && LimitWaits.hasBegun ? nil : .zero
        return try await admitted(within: patience) { () async throws(CommandFailure) in
            try await send(request, changes: changes)
        }
    }

    /// Repeats a request after each `Retry-After` of a limit, and returns the last response.
    /// - Parameter patience: the longest wait in all; nil for no bound.
    package func admitted(
        within patience: Duration?, _ request: () async throws(CommandFailure) -> ClientResponse
    ) async throws(CommandFailure) -> ClientResponse {
        var waited = Duration.zero
        for _ in 1..<LimitWaits.refusalsMax {
            let response = try await request()
            guard response.status == 429,
                ServerProblem(response).code == ProblemCode.rateLimited.rawValue
            else { return response }
            let seconds = response["retry-after"].flatMap { UInt32($0) } ?? 0
            let pause = Duration.seconds(max(seconds, 1))
            waited += pause
            if let patience, waited > patience { return response }
            LimitWaits.noteWait(of: pause, isLong: patience == nil && waited > timeout)
            do { try await Task.sleep(for: pause) } catch { return response }
        }
        return try await request()
    }
}
