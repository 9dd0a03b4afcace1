/// A node's copy of the tokens with its age, and what it allows.
///
/// An old copy never allows more than a current one could. It may still contain a revoked token, so
/// it allows nothing after a minute. It may lack a new one, so it calls no secret wrong after five
/// seconds. If it has no admin yet, it may lack the first one, so it allows nothing after five.
package import Base

package struct AccessCopy: Sendable {
    package var table: TokenTable
    /// The table was current at this time or later; nil if that is not known since the start.
    package var confirmedAt: Instant?

    package init(_ table: TokenTable, confirmedAt: Instant?) {
        (self.table, self.confirmedAt) = (table, confirmedAt)
    }

    private static let ageMax = Limits.tokenCopyAgeMax.wholeNanoseconds
    private static let confirmation = Limits.tokenConfirmation.wholeNanoseconds

    /// From this time on the node serves only what outlasts its copy.
    package var outdatedAt: Instant {
        guard let confirmedAt else { return .origin }
        let limit = table.head.isEnforced ? Self.ageMax : Self.confirmation
        return Instant(nanoseconds: confirmedAt.nanoseconds + limit)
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

    /// Whether it has every token whose creation has been answered.
    package func isCurrent(at now: Instant) -> Bool {
        confirmedAt.map { now.since($0) <= Limits.tokenConfirmation } ?? false
    }
}
