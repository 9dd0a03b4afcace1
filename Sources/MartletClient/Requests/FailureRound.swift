/// Decides whether a failure of a `Client` is worth a failover, and which failure a call reports.
///
/// The last failure is often that of a stopped node, which must not hide the refusal of another
/// one.
struct FailureRound {
    private let nodes: NodeAddresses
    private var failover: Failover
    /// The least time that is worth an attempt. With less, it could only make a write uncertain.
    private let attemptMin: Duration
    /// Whether a failure of this round may pass.
    private var mayPass = false
    /// The last of the failures that say most about the cause.
    private var reported: MartletError?

    /// An attempt needs this share of the timeout, or this time, which covers a distant node.
    private static let attemptShare = 0.05
    private static let attemptTime = Duration.milliseconds(250)

    init(among nodes: NodeAddresses, _ pauses: RetryPauses, timeout: Duration) {
        self.nodes = nodes
        failover = Failover(among: nodes, .byRound, pauses: pauses)
        attemptMin = min(timeout * Self.attemptShare, Self.attemptTime)
    }

    /// Notes that a node has accepted the request. The failures still count, because a watch that
    /// breaks after each first event needs pauses too.
    mutating func forgetRefusal() { reported = nil }

    /// Returns when the next attempt may begin at the next node, or throws.
    mutating func wait(after failure: MartletError) async throws {
        // The next call avoids the failed node, also if this one ends here. History otherwise:
        // (1) a node hangs, (2) the caller's own timeout cancels each first attempt, (3) no
        // call ever reaches another node.
        let failed = nodes.index
        defer { if failure.scope != .request, nodes.index == failed { nodes.moveOn() } }
        try Task.checkCancellation()
        guard failure.scope != .request else { throw failure }
        let telling = reported.flatMap { Evidence($0) > Evidence(failure) ? $0 : nil } ?? failure
        reported = telling
        mayPass = mayPass || failure.scope == .moment
        let mayWait = mayPass && Evidence(telling) != .denial
        if !failover.hasNodeLeft { mayPass = false }
        guard await failover.goOn(mayWait: mayWait, atLeast: failure.retryAfter),
            failover.remaining > attemptMin
        else {
            try Task.checkCancellation()
            throw telling
        }
    }

    /// What a failure says about the cause, from the least to the most.
    private enum Evidence: Comparable {
        case silence, response, denial

        init(_ failure: MartletError) {
            if failure.status == 401 || failure.status == 403 {
                self = .denial
            } else {
                self = failure.code == "unreachable" ? .silence : .response
            }
        }
    }
}
