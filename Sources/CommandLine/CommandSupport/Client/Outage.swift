/// Decides whether a failure of a command that runs for long is worth a failover, and tells the
/// user once per outage.
///
/// A command that has never reached its cluster fails as soon as it has asked each node. One that
/// has made progress outlasts a restart, an election, and the debt of a token with limits.
internal import MartletClient
internal import Settings

package struct Outage {
    package enum Work {
        /// A watch, or the wait for a lock. It waits for its cluster without a limit.
        case waiting
        /// A backup or a restore, which has to end.
        case transfer
    }

    private let server: NodeClient
    private let work: Work
    private let expectsLimits: Bool
    private var failover: Failover
    private var hasSucceeded = false
    /// When the failures since the last success began.
    private var since: ContinuousClock.Instant?
    /// The time from `since` to the end of the last wait for the token's limits. It is no outage.
    private var limitWait = Duration.zero
    /// The end of the wait for a token's debt that the command's earlier requests may have left.
    private var ownDebtEnd: ContinuousClock.Instant?

    private static let pauses = RetryPauses(within: nil, first: .milliseconds(50))
    /// The timeouts that a transfer waits. With the default, they are a minute.
    private static let timeoutsOfTransfer = 6
    /// A backup's version is held for a day at most, so a longer wait for a limit is in vain.
    private static let limitWaitMax = Duration.seconds(86_400)
    /// A longer `Retry-After` is waited in steps, so that a raised limit takes effect.
    package static let limitPauseMax = Duration.seconds(10)

    /// - Parameter expectsLimits: waits for the token's limits from the start, without a warning.
    package init(of work: Work, at server: NodeClient, expectsLimits: Bool = false) {
        (self.work, self.server, self.expectsLimits) = (work, server, expectsLimits)
        failover = Failover(among: server.nodes, .byAttempt, pauses: Self.pauses)
    }

    /// Whether an address is untried after the failure that has just happened.
    package var hasAddressLeft: Bool { failover.hasNodeLeft }

    /// Notes a success.
    package mutating func end() {
        if since != nil { self = Outage(of: work, at: server, expectsLimits: expectsLimits) }
        hasSucceeded = true
        LimitWaits.noteAdmission()
    }

    /// Returns when the next attempt may begin, at the next address, or throws the failure.
    package mutating func wait(after failure: CommandFailure) async throws(CommandFailure) {
        guard mayPass(failure.status) else { throw failure }
        let isExpected = expectsLimits && failure.retryAfter != nil
        if hasSucceeded, !isExpected, since == nil, let cause = failure.diagnosis {
            warn(of: cause)
        }
        let now = ContinuousClock.now
        let start = since ?? now
        since = start
        let patience = server.timeout * Self.timeoutsOfTransfer + min(limitWait, Self.limitWaitMax)
        let mayWait =
            hasSucceeded || isExpected
            ? work == .waiting || now < start + patience : outlastsOwnDebt(failure, at: now)
        // Each node counts the token's use by itself, so an untried one needs no pause.
        let pause = hasAddressLeft ? .zero : min(failure.retryAfter ?? .zero, Self.limitPauseMax)
        guard await failover.goOn(mayWait: mayWait, atLeast: work == .transfer ? pause : .zero)
        else { throw failure }
        if failure.retryAfter != nil { limitWait = .now - start }
    }

    private mutating func outlastsOwnDebt(
        _ failure: CommandFailure, at now: ContinuousClock.Instant
    ) -> Bool {
        guard LimitWaits.hasBegun, let debt = failure.retryAfter else { return false }
        LimitWaits.noteWait(of: debt, isLong: debt > server.timeout)
        let end = ownDebtEnd ?? now + debt + server.timeout
        ownDebtEnd = end
        return now < end
    }

    private func mayPass(_ status: ExitStatus) -> Bool {
        switch status {
        case .tryAgain: true
        // A request has asked all addresses already, but an upload only one.
        case .unreachable: hasSucceeded || work == .transfer
        case .outcomeUnknown: work == .waiting
        default: false
        }
    }

    private func warn(of cause: Diagnosis) {
        let (code, fact) =
            switch work {
            case .waiting: ("reconnecting", cause.fact)
            case .transfer: (cause.code, "continuing after: \(cause.fact)")
            }
        report(Diagnosis(.warning, code, fact, advice: nil), format: .text)
    }
}
