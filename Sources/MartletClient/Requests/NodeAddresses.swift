/// The addresses that one command or one call may use, with failover to the next if a node does not
/// answer.
///
/// A write with an unknown outcome is never sent to another node, where it could overwrite a later
/// write, unless an `Idempotency-Key` prevents that (`KeyedWrite`).
package import HTTPCore

package final class NodeAddresses {
    private let clients: [HTTPClient]
    private(set) var index: Int
    /// A write was sent to this node and its outcome is unknown.
    private var isBound = false
    /// nil if the connections have a fixed secret, or none.
    var token: TokenRenewal?

    package static let urlDefault = "http://127.0.0.1:7171"

    /// - Parameter clients: at least one.
    package init(_ clients: [HTTPClient], first: Int = 0, tokens: TokenSource? = nil) {
        self.clients = clients
        index = first
        if let tokens, let secret = tokens.latest { token = TokenRenewal(tokens, secret: secret) }
    }

    /// The addresses in a list with commas. Spaces and a comma at the end do not matter.
    /// - Parameter hasAuthority: the user has named a certificate authority, and so expects TLS.
    ///   The default scheme is then `https`, and only loopback may have `http`.
    package static func origins(in list: String, hasAuthority: Bool = false) throws(ClientError)
        -> [Origin]
    {
        // A password may contain a comma, and its first part would then be shown as a port.
        if list.contains("@") { _ = try Origin.parse(list) }
        var texts = list.split(separator: ",").map { item in
            String(item.drop { $0 == " " }.prefix { $0 != " " })
        }.filter { !$0.isEmpty }
        if texts.isEmpty { texts = [""] }
        var origins: [Origin] = []
        for text in texts {
            let impliesTLS = hasAuthority && text.firstRange(of: "://") == nil
            let origin = try Origin.parse(base: impliesTLS ? "https://" + text : text)
            guard !hasAuthority || origin.scheme == .https || origin.isLoopback else {
                throw .invalidURL(
                    url: text,
                    reason: "it has no TLS, although a certificate authority is given; begin it "
                        + "with https://, or unset the authority for a cluster without TLS")
            }
            origins.append(origin)
        }
        return origins
    }

    /// The node that answered last, or the first one.
    package var current: HTTPClient { clients[index] }

    package var count: Int { clients.count }

    /// Continues with the next node. Only a caller with a schedule of its own needs this in place
    /// of `Failover`.
    package func moveOn() {
        isBound = false
        index = (index + 1) % clients.count
    }

    /// Returns the response of the first node that gives one, or throws the last error.
    /// - Parameter failed: called for each node that gives none, while it is the current one.
    package func send(
        _ request: ClientRequest, isWrite: Bool, failed: (ClientError) async -> Void = { _ in }
    ) async throws(ClientError) -> ClientResponse {
        let response = try await ask(isWrite: isWrite, failed: failed) { () throws(ClientError) in
            try await sendOnce(request, isWrite: isWrite)
        }
        if isWrite { isBound = response.isOutcomeUnknown }
        return response
    }

    /// The same for a request that changes nothing and whose response is read while it arrives. Its
    /// timeout limits each wait for further bytes.
    package func stream(
        _ request: ClientRequest, failed: (ClientError) async -> Void = { _ in }
    ) async throws(ClientError) -> ResponseReader {
        try await ask(isWrite: false, failed: failed) { () throws(ClientError) in
            try await authorized(request, isStream: true, head: \ResponseReader.head) {
                (request) throws(ClientError) in
                try await ReverseProxy.checkPath(of: request, at: current)
                return ResponseReader(try await current.stream(request), from: current.origin)
            }
        }
    }

    /// Begins a request to the current node whose body follows in pieces. It takes the newest
    /// secret, because a refusal may get lost while the body is being sent.
    package func upload(_ request: ClientRequest) async throws(ClientError) -> Upload {
        await token?.renew(within: .zero)
        return try await current.upload(token?.secret.authorize(request) ?? request)
    }

    /// Returns whether a new secret has come after an upload got 401.
    /// - Parameter hadBegun: the node had accepted the secret, which no response may have shown.
    package func renewToken(after upload: ClientRequest, hadBegun: Bool) async -> Bool {
        guard let token else { return false }
        if hadBegun { token.secret.note(ClientResponse(status: 200), to: upload) }
        token.secret.note(ClientResponse(status: 401), to: upload)
        return await token.renew(within: upload.timeout ?? .zero)
    }

    /// Why no new secret could be read after the last refusal.
    package var tokenFailure: (any Error)? { token?.sourceFailure }

    /// Asks only the current node.
    func sendOnce(_ request: ClientRequest, isWrite: Bool) async throws(ClientError)
        -> ClientResponse
    {
        let response = try await authorized(request, isStream: false, head: { $0 }) {
            (request) throws(ClientError) in
            try await ReverseProxy.checkPath(of: request, at: current)
            return try await current.send(request)
        }
        if isWrite { try ReverseProxy.checkOutcome(ofWrite: response) }
        return response
    }

    private func authorized<Answer>(
        _ request: ClientRequest, isStream: Bool, head: (Answer) -> ClientResponse,
        _ attempt: (ClientRequest) async throws(ClientError) -> Answer
    ) async throws(ClientError) -> Answer {
        guard let token, !request.has("authorization") else { return try await attempt(request) }
        return try await token.send(request, to: current, isStream: isStream, head: head, attempt)
    }

    private func ask<Answer>(
        isWrite: Bool, failed: (ClientError) async -> Void,
        _ attempt: () async throws(ClientError) -> Answer
    ) async throws(ClientError) -> Answer {
        var failover = Failover(among: self, .byRound)
        while true {
            do throws(ClientError) {
                return try await attempt()
            } catch {
                await failed(error)
                if isWrite, error.mayHaveHappened { isBound = true }
                guard !isBound, await failover.goOn(mayWait: false) else { throw error }
            }
        }
    }
}

extension ClientError {
    /// The node may have carried out the request, and only the answer is missing.
    var mayHaveHappened: Bool {
        if case .notProcessed = self { false } else { !isConnectFailure }
    }
}
