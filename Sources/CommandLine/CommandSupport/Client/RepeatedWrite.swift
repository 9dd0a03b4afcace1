/// A command's write of versioned keys, which is repeated until its outcome is known.
package import ArgumentParser
internal import Base
package import HTTPCore
internal import MartletClient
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
    private let server: NodeClient
    private let write: KeyedWrite

    /// - Parameter name: the `Idempotency-Key`; by default the user's, or a new one.
    package init(_ request: ClientRequest, at server: NodeClient, name: String? = nil) {
        self.server = server
        write = KeyedWrite(
            server.withTimeout(request), name: name ?? server.repetition?.idempotencyKey)
    }

    /// Returns the response, whatever its status. The repetitions get one more timeout in total.
    package func send() async throws(CommandFailure) -> ClientResponse {
        let first = await attempt(write.request)
        guard Self.isUnknown(first) else { return try first.get() }
        let (nodes, limit) = (server.nodes, server.timeout)
        let settled = await write.settle(
            at: nodes, within: limit, attemptLimit: limit / nodes.count)
        if let settled { return settled }
        if server.repetition != nil, case .failure(var failure) = first {
            failure.diagnosis?.advice =
                "--idempotency-key \(shellQuoted(write.name))   "
                + "# with this, a second run cannot write twice"
            throw failure
        }
        return try first.get()
    }

    private func attempt(_ request: ClientRequest) async -> Result<ClientResponse, CommandFailure> {
        do throws(CommandFailure) {
            return .success(try await server.sendWithinLimits(request, changes: .key))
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
}
