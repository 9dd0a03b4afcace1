/// Decides whether a failure of a command that runs for long is worth a failover, and tells the
/// user once per outage.
///
/// A command that has never reached its cluster fails as soon as it has asked each node. One that
/// has made progress outlasts a restart or an election.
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
    private var failover: Failover
    private var hasSucceeded = false
    /// When the failures since the last success began.
    private var since: ContinuousClock.Instant?

    private static let pauses = RetryPauses(within: nil, first: .milliseconds(50))
    /// The timeouts that a transfer waits. With the default, they are a minute.
    private static let timeoutsOfTransfer = 6

    package init(of work: Work, at server: NodeClient) {
        (self.work, self.server) = (work, server)
        failover = Failover(among: server.nodes, .byAttempt, pauses: Self.pauses)
    }

    /// Whether an address is untried after the failure that has just happened.
    package var hasAddressLeft: Bool { failover.hasNodeLeft }

    /// Notes a success.
    package mutating func end() {
        if since != nil { self = Outage(of: work, at: server) }
        hasSucceeded = true
    }

    /// Returns when the next attempt may begin, at the next address, or throws the failure.
    package mutating func wait(after failure: CommandFailure) async throws(CommandFailure) {
        guard mayPass(failure.status) else { throw failure }
        if hasSucceeded, since == nil, let cause = failure.diagnosis { warn(of: cause) }
        let start = since ?? .now
        since = start
        let hasTime = work == .waiting || .now < start + server.timeout * Self.timeoutsOfTransfer
        guard await failover.goOn(mayWait: hasSucceeded && hasTime) else { throw failure }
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
