/// The secret that one call, watch or command sends, and the rules for taking a new one.
///
/// A request that got 401 had no effect, so it may continue with any secret of a file. An uncertain
/// write takes only a secret of the same owner. History otherwise: (1) an increment commits, and
/// its response is lost, (2) the file gets another token, (3) the repetition finds no outcome of
/// that token, and counts again. A node cannot name the owner of a secret that has ended, so it is
/// asked before the first write.
///
/// A function never changes the owner of a call, so the node is also asked before the first read.
/// History otherwise: (1) a server's function returns the token of its latest visitor, (2) a
/// visitor with a wrong token gets 401, (3) the repetition reads with that of the next visitor.
internal import HTTPCore

final class TokenRenewal {
    let source: TokenSource
    private(set) var secret: KnownSecret {
        didSet { caller?.replace(with: secret) }
    }
    private let caller: CallerSecret?
    /// Why the source had no secret when it was last asked.
    private(set) var sourceFailure: (any Error)?
    /// Whether a write is being repeated that may have taken effect.
    var isWriteUncertain = false

    /// The new secrets that one attempt tries. A function may return invalid ones without end.
    private static let renewalsMax = 2
    /// The share of an attempt's time that it may wait for a new secret.
    private static let waitShare = 0.7

    init(_ source: TokenSource, secret: KnownSecret, caller: CallerSecret? = nil) {
        self.source = source
        self.caller = caller
        self.secret = secret
    }

    /// Makes an attempt with the secret, and after 401 with its successor.
    /// - Parameter isStream: waits for the successor also if the source is a function, because a
    ///   rotation ends a stream before any source can have the new secret.
    func send<Answer>(
        _ request: ClientRequest, to node: HTTPClient, isStream: Bool,
        head: (Answer) -> ClientResponse,
        _ attempt: (ClientRequest) async throws(ClientError) -> Answer
    ) async throws(ClientError) -> Answer {
        let start = ContinuousClock.now
        var rest: ClientRequest {
            guard !isStream, let timeout = request.timeout else { return request }
            // Whole tenths keep the timeout that an error names readable.
            let tenths = Int(start.duration(to: .now) / .milliseconds(100))
            var rest = request
            rest.timeout = max(timeout - .milliseconds(100 * tenths), .milliseconds(1))
            return rest
        }
        if isWriteUncertain { try await renewForSameOwner(at: node, like: request) }
        var renewals = 0
        while true {
            if !source.isFile || (request.has("idempotency-key") && source.beginWrite()) {
                try await askOwner(of: secret, at: node, like: rest)
            }
            let answer = try await attempt(secret.authorize(rest))
            secret.note(head(answer), to: request)
            guard head(answer).status == 401, !isWriteUncertain, renewals < Self.renewalsMax else {
                return answer
            }
            let limit = [rest.timeout, rest.silence].compactMap(\.self).min() ?? .zero
            let wait: Duration = isStream || source.isFile ? limit * Self.waitShare : .zero
            if source.isFile {
                guard await renew(within: wait) else { return answer }
            } else {
                guard try await renewForSameCaller(at: node, like: rest, within: wait) else {
                    return answer
                }
            }
            renewals += 1
        }
    }

    /// Takes the secret of a file, and returns whether that is a new one.
    @discardableResult
    func renew(within limit: Duration) async -> Bool {
        var pauses = RetryPauses(
            within: min(limit, secret.rotationTimeLeft), first: .milliseconds(10))
        repeat {
            if let new = await successor() {
                secret = new
                return true
            }
        } while await pauses.wait()
        return false
    }

    /// Returns whether the function has a new secret of the same caller.
    private func renewForSameCaller(
        at node: HTTPClient, like request: ClientRequest, within limit: Duration
    ) async throws(ClientError) -> Bool {
        let refused = secret
        var isUndecided = false
        var pauses = RetryPauses(
            within: min(limit, refused.rotationTimeLeft), first: .milliseconds(10))
        repeat {
            if refused.owner != nil {
                let new = try await renewForSameOwner(at: node, like: request)
                isUndecided = new?.isUndecided == true
            } else if let new = await successor(), new.isRefresh(of: refused) {
                secret = new
            }
            if secret !== refused { return true }
        } while await pauses.wait()
        // The 401 would end the call, although its next secret may soon be accepted.
        if isUndecided { throw .notProcessed(address: node.origin.authority) }
        return false
    }

    /// Returns the source's new secret, also if it was not taken.
    @discardableResult
    private func renewForSameOwner(at node: HTTPClient, like request: ClientRequest)
        async throws(ClientError) -> KnownSecret?
    {
        guard let owner = secret.owner, let new = await successor() else { return nil }
        try await askOwner(of: new, at: node, like: request)
        if new.owner == owner { secret = new }
        return new
    }

    private func successor() async -> KnownSecret? {
        do {
            let new = try await source.readAgain()
            sourceFailure = nil
            return new.header == secret.header ? nil : new
        } catch {
            // A file may be missing or empty while it is replaced.
            sourceFailure = error
            return nil
        }
    }

    private func askOwner(of secret: KnownSecret, at node: HTTPClient, like request: ClientRequest)
        async throws(ClientError)
    {
        guard !secret.isOwnerAsked else { return }
        var question = ClientRequest("GET", KnownSecret.ownerTarget, timeout: request.timeout)
        question.silence = request.silence
        do throws(ClientError) {
            secret.note(try await node.send(secret.authorize(question)), to: question)
        } catch {
            // Only the question for the owner has failed, so the caller's request has not been
            // sent.
            throw error.isConnectFailure ? error : .notProcessed(address: node.origin.authority)
        }
    }
}
