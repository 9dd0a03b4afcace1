/// A write of versioned keys with an `Idempotency-Key`. It takes effect once, whichever nodes
/// receive it, so it can be repeated until its outcome is known.
///
/// A refused repetition proves nothing, unless every node refuses these bytes at any time. History:
/// (1) a write committed and its response was lost, (2) the repetition got 503 during the election,
/// (3) the client reported "try again", and the user's second increment counted twice.
internal import Base
package import HTTPCore
internal import JSONBytes

package struct KeyedWrite: Sendable {
    package let name: String
    package private(set) var request: ClientRequest

    /// The refusals that a node records as the outcome of a write.
    private static let recordedCodes = [
        "precondition_failed", "key_not_found", "not_a_number", "number_overflow", "txn_conflict",
        "not_json", "patch_failed", "patch_too_large", "unique_violation", "type_mismatch",
    ]
    /// The refusals that depend only on the bytes of a request. An unknown field or parameter is
    /// none of them, because the node of an earlier attempt may run a later release.
    private static let malformedCodes = [
        "malformed_json", "invalid_base64", "invalid_range", "body_required", "key_empty",
        "key_too_large", "value_too_large", "target_too_long",
    ]

    /// - Parameter name: the `Idempotency-Key`; nil for a new one.
    package init(_ request: ClientRequest, name: String?) {
        self.name = name ?? Self.newName()
        self.request = request
        self.request.headers.append(ClientHeader("idempotency-key", self.name))
    }

    package static func newName() -> String {
        "martlet-" + String(UInt128.random(in: .min ... .max), radix: 36)
    }

    /// Repeats the write at the following nodes.
    /// - Parameters:
    ///   - attemptLimit: the longest silence of one attempt. A node that hangs must leave time for
    ///     the others.
    ///   - isGenuine: is asked for each response, and returns false for one to be ignored.
    /// - Returns: the outcome; otherwise the last `outcome_unknown` of a node, which contains the
    ///   id of the transaction; otherwise nil.
    package func settle(
        at nodes: NodeAddresses, within limit: Duration, attemptLimit: Duration,
        isGenuine: (ClientResponse) -> Bool = { _ in true }
    ) async -> ClientResponse? {
        var failover = Failover(among: nodes, .byAttempt, pauses: RetryPauses(within: limit))
        var repetition = request
        repetition.silence = attemptLimit
        var unknown: ClientResponse?
        nodes.token?.isWriteUncertain = true
        defer { nodes.token?.isWriteUncertain = false }
        while await failover.goOn(mayWait: true) {
            repetition.timeout = failover.remaining
            // The caller reports the failure of the first attempt.
            guard let response = try? await nodes.send(repetition, isWrite: true),
                isGenuine(response)
            else { continue }
            if Self.isOutcome(response) || Self.isAlwaysRefused(response) { return response }
            if response.isOutcomeUnknown { unknown = response }
        }
        return unknown
    }

    /// Whether the transaction was decided: it has committed, or its failure is recorded.
    package static func isOutcome(_ response: ClientResponse) -> Bool {
        response.isSuccess || response["martlet-replayed"] != nil
            || recordedCodes.contains(response.problem?.text("code") ?? "")
    }

    /// Whether all earlier attempts, which had the same bytes, were refused too.
    private static func isAlwaysRefused(_ response: ClientResponse) -> Bool {
        guard let problem = response.problem, let code = problem.text("code") else { return false }
        switch code {
        // Without this field, the node has counted the keys of a range, which may have changed.
        case "request_too_large": return problem["actual"] != nil
        case "invalid_argument":
            guard problem["errors"] != nil else { return true }
            do {
                let pointers = try problem.objects("errors").map { $0.text("pointer") ?? "" }
                return !pointers.contains { isDisputed($0) }
            } catch {
                // A list that cannot be read proves nothing.
                return false
            }
        default: return malformedCodes.contains(code)
        }
    }

    /// Whether another release may accept the mistake at this place during an upgrade. A later one
    /// may know an operation, and an earlier one does not check the shape of a whole patch.
    private static func isDisputed(_ pointer: String) -> Bool {
        if pointer == "body" || pointer.hasSuffix("/op") { return true }
        let parts = pointer.split(separator: "/").map { String($0) }
        return parts.count == 3 && ["then", "otherwise", "ops"].contains(parts[0])
            && parts[2].hasPrefix("value")
    }
}
