/// A write of versioned keys with an `Idempotency-Key`. It takes effect once, whichever nodes
/// receive it, so it can be repeated until its outcome is known.
///
/// A refused repetition proves nothing. History: (1) a write committed and its response was lost,
/// (2) the repetition got 503 during the election, (3) the client reported "try again", and the
/// user's second increment counted twice.
internal import Base
package import HTTPCore

package struct KeyedWrite: Sendable {
    package let name: String
    package private(set) var request: ClientRequest

    /// The refusals that a node records as the outcome of a write.
    private static let recordedCodes = [
        "precondition_failed", "key_not_found", "not_a_number", "number_overflow", "txn_conflict",
        "not_json", "patch_failed",
    ]

    /// - Parameter name: the `Idempotency-Key`; nil for a new one.
    package init(_ request: ClientRequest, name: String?) {
        self.name = name ?? "martlet-" + String(UInt128.random(in: .min ... .max), radix: 36)
        self.request = request
        self.request.headers.append(ClientHeader("idempotency-key", self.name))
    }

    /// Repeats the write at the following nodes.
    /// - Parameter attemptLimit: the time of one attempt. A node that hangs must leave time for the
    ///   others.
    /// - Returns: the outcome; otherwise the last `outcome_unknown` of a node, which contains the
    ///   id of the transaction; otherwise nil.
    package func settle(
        at nodes: NodeAddresses, within limit: Duration, attemptLimit: Duration
    ) async -> ClientResponse? {
        var pauses = RetryPauses(within: limit)
        var repetition = request
        var unknown: ClientResponse?
        while await pauses.wait() {
            nodes.moveOn()
            repetition.timeout = min(pauses.remaining, attemptLimit)
            // The caller reports the failure of the first attempt.
            guard let response = try? await nodes.send(repetition, isWrite: true) else { continue }
            if Self.isOutcome(response) { return response }
            if response.isOutcomeUnknown { unknown = response }
        }
        return unknown
    }

    /// Whether the transaction was decided: it has committed, or its failure is recorded.
    private static func isOutcome(_ response: ClientResponse) -> Bool {
        response.isSuccess || response["martlet-replayed"] != nil
            || recordedCodes.contains(response.problem?.text("code") ?? "")
    }
}
