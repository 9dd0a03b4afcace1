/// A node's copy of the tokens with its age, and what it allows.
///
/// An old copy never allows more than a current one could. It may still contain a revoked token, so
/// it allows nothing after a minute. It may lack a new one, so it calls no secret wrong after five
/// seconds. If it has no admin yet, it may lack the first one, so it allows nothing after five.
package import API
package import Base

package struct AccessCopy: Sendable {
    package var table: TokenTable
    /// The table was current at this time or later; nil if that is not known since the start.
    package var confirmedAt: Instant?

    package init(_ table: TokenTable, confirmedAt: Instant?) {
        (self.table, self.confirmedAt) = (table, confirmedAt)
    }

    /// The caller who has shown the peer secret. No stored token can have this name.
    private static func holder(of digest: SecretDigest, _ name: String, _ role: TokenRole) -> Token
    {
        Token(
            id: 0, name: "(\(name))", digest: digest, terms: TokenTerms(role: role),
            createdAt: WallTime(milliseconds: 0))
    }

    private static let ageMax = Limits.tokenCopyAgeMax.wholeNanoseconds
    private static let confirmation = Limits.tokenConfirmation.wholeNanoseconds

    /// From this time on the node serves only what outlasts its copy.
    package var outdatedAt: Instant {
        guard let confirmedAt else { return .origin }
        let limit = table.head.isEnforced ? Self.ageMax : Self.confirmation
        return Instant(nanoseconds: confirmedAt.nanoseconds + limit)
    }

    package func outdated(at now: Instant) -> Problem {
        .tokensOutdated(age: confirmedAt.map(now.since))
    }

    /// Whether a read that accepts data of this age also accepts the copy.
    package func isYounger(thanMilliseconds limit: UInt32?, at now: Instant) -> Bool {
        guard table.head.isEnforced, let limit, let confirmedAt else { return false }
        return now.since(confirmedAt) <= .milliseconds(limit)
    }

    /// The token of a credential; nil if there is none, or it has expired.
    // Hot path: every request.
    package func token(of credential: Credential, at wall: WallTime) -> Token? {
        let token: Token? =
            switch credential {
            case .none: table.anonymous
            case .malformed: nil
            case .secret(let digest), .jwt(let digest): table[digest]
            }
        return token?.hasExpired(at: wall) == false ? token : nil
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

    /// Whether it has every token whose creation has been answered.
    package func isCurrent(at now: Instant) -> Bool {
        confirmedAt.map { now.since($0) <= Limits.tokenConfirmation } ?? false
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
