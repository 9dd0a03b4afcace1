/// A write of versioned keys with an `Idempotency-Key`, which is repeated until its outcome is
/// known. It takes effect once, whichever nodes receive it.
///
/// A refused repetition proves nothing. History: (1) a write committed and its response was lost,
/// (2) the repetition got 503 during the election, (3) the command reported "try again", and the
/// user's second increment counted twice.
internal import API
package import ArgumentParser
internal import Base
package import HTTP
internal import Settings

/// The option of the commands whose second run would change the data again.
package struct RepetitionOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "For versioned keys: runs of the same command with this name take effect once "
                + "within 24 hours.", valueName: "name"))
    package var idempotencyKey: String?

    package init() {}

    package func validate() throws {
        guard let name = idempotencyKey?.utf8 else { return }
        if name.isEmpty || !name.allSatisfy({ (0x21...0x7E).contains($0) }) {
            throw ValidationError("--idempotency-key is ASCII without spaces, such as a UUID.")
        }
    }
}

package struct RepeatedWrite {
    private let name: String
    private let server: NodeClient
    private var request: ClientRequest

    package init(_ request: ClientRequest, at server: NodeClient) {
        self.server = server
        self.request = request
        let random = (0..<16).map { _ in UInt8.random(in: .min ... .max) }
        let text = String(decoding: Base64.encodeForURL(random), as: UTF8.self)
        name = server.repetition?.idempotencyKey ?? "martlet-\(text)"
        self.request.headers.append(ClientHeader("idempotency-key", name))
    }

    /// Returns the response, whatever its status. The repetitions get one more timeout in total.
    package func send() async throws(CommandFailure) -> ClientResponse {
        var unknown = await attempt(request)
        guard Self.isUnknown(unknown) else { return try unknown.get() }
        var pauses = RetryPauses(within: server.timeout)
        var repetition = request
        while await pauses.wait() {
            server.nodes.moveOn()
            // A node that hangs leaves time for the others.
            repetition.timeout = min(pauses.remaining, server.timeout / server.nodes.count)
            guard case .success(let response) = await attempt(repetition) else { continue }
            if Self.isOutcome(response) { return response }
            // This response contains the id under which the outcome can be asked for later.
            if Self.isUnknown(.success(response)) { unknown = .success(response) }
        }
        if server.repetition != nil, case .failure(var failure) = unknown {
            failure.diagnosis?.advice =
                "--idempotency-key \(shellQuoted(name))   "
                + "# with this, a second run cannot write twice"
            throw failure
        }
        return try unknown.get()
    }

    private func attempt(_ request: ClientRequest) async -> Result<ClientResponse, CommandFailure> {
        do throws(CommandFailure) {
            return .success(try await server.send(request, changes: .key))
        } catch {
            return .failure(error)
        }
    }

    private static func isUnknown(_ result: Result<ClientResponse, CommandFailure>) -> Bool {
        switch result {
        case .success(let response): ServerProblem(response).exitStatus == .outcomeUnknown
        case .failure(let failure): failure.status == .outcomeUnknown
        }
    }

    /// Whether the transaction was decided: it has committed, or its failure is recorded.
    private static func isOutcome(_ response: ClientResponse) -> Bool {
        let recorded: [ProblemCode] = [
            .preconditionFailed, .keyNotFound, .notANumber, .numberOverflow,
        ]
        return (200..<300).contains(response.status) || response["martlet-replayed"] != nil
            || recorded.map(\.rawValue).contains(ServerProblem(response).code ?? "")
    }
}

/// The growing pauses between the attempts of one request.
package struct RetryPauses {
    private let end: ContinuousClock.Instant
    private var pause = Duration.milliseconds(100)

    private static let pauseMax = Duration.seconds(1)

    package init(within limit: Duration) { end = .now + limit }

    var remaining: Duration { max(end - .now, .milliseconds(1)) }

    /// Waits before the next attempt. Returns false if there is no time for one.
    package mutating func wait() async -> Bool {
        guard pause < remaining else { return false }
        do { try await Task.sleep(for: pause) } catch { return false }
        pause = min(pause * 2, Self.pauseMax)
        return true
    }
}
