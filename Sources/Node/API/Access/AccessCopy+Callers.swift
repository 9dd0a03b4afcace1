/// Finds the caller of a request in a copy of the tokens, or the problem that refuses it.
package import Base
package import TokenRules

extension AccessCopy {
    /// The caller who has shown the peer secret. No stored token can have this name.
    private static func holder(of digest: SecretDigest, _ name: String, _ role: TokenRole) -> Token
    {
        Token(
            id: 0, name: "(\(name))", digest: digest, terms: TokenTerms(role: role),
            createdAt: WallTime(milliseconds: 0))
    }

    package func outdated(at now: Instant) -> Problem {
        .tokensOutdated(age: confirmedAt.map(now.since))
    }

    /// The token of a request; nil while requests need none.
    package func caller(
        _ sender: Sender, of route: Route, _ method: Method, at now: Now
    ) throws(Problem) -> Token? {
        guard table.head.isEnforced else { return nil }
        if let token = token(of: sender.credential, at: now.wall) { return token }
        let peers = table.head.peerSecret.digest
        if sender.credential == .secret(peers), sender.isLoopback, route == .token, method == .put {
            return Self.holder(of: peers, "recovery", .admin)
        }
        // A member looks for the new addresses of the others.
        if sender.credential == .secret(peers), route == .stores, method == .get {
            return Self.holder(of: peers, "store", .monitor)
        }
        throw refusal(of: sender.credential, at: now.instant)
    }

    /// Why a credential without a token is refused.
    func refusal(of credential: Credential, at now: Instant) -> Problem {
        guard credential != .none, credential != .malformed else {
            // A joining store does not know yet whether there is an `anonymous`.
            return table.revision == 0 ? outdated(at: now) : .unauthenticated(credential)
        }
        return isCurrent(at: now) ? .unauthenticated(credential) : outdated(at: now)
    }

    package func refusal(of fault: JWTFault, at now: Instant) -> Problem {
        // A malformed JWT may be a new secret with two dots.
        let mayBeValid = if case .malformed = fault { true } else { fault.dependsOnTable }
        return mayBeValid && !isCurrent(at: now) ? outdated(at: now) : fault.problem
    }

    /// Why the body of a request is not worth reading; nil if it may be. The gateway checks every
    /// request that passes.
    package func screen(_ method: Method, _ route: Route, from sender: Sender, at now: Now)
        -> Problem?
    {
        // No route without a need takes a body, so it is not read for a stranger there either.
        do throws(Problem) {
            _ = try caller(sender, of: route, method, at: now)
            return nil
        } catch {
            return error
        }
    }
}

extension JWTFault {
    package var problem: Problem { Problem(.unauthenticated, "\(reason) \(advice)") }
}
