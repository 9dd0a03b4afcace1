/// Takes a call or a command from a node that has failed to the next one, and paces its attempts.
///
/// Every node gets one attempt. Further ones follow only if the caller may wait, so that a wrong
/// address is reported immediately. The caller must know that its request does no harm twice.

package struct Failover {
    package enum Pace {
        /// For a request that someone waits for: a pause follows only when all nodes have failed.
        case byRound
        /// For a repetition or a stream, which must not spin however its attempts end.
        case byAttempt
    }

    private let nodes: NodeAddresses
    private let pace: Pace
    private var pauses: RetryPauses
    /// The failed attempts; with `byRound`, those of the current round.
    package private(set) var failures = 0

    package init(
        among nodes: NodeAddresses, _ pace: Pace, pauses: RetryPauses = RetryPauses(within: nil)
    ) {
        (self.nodes, self.pace, self.pauses) = (nodes, pace, pauses)
    }

    /// Whether a node is untried after the failure that has just happened.
    package var hasNodeLeft: Bool { failures + 1 < nodes.count }

    /// The time that is left for all further attempts.
    var remaining: Duration { pauses.remaining }

    /// Returns true when the next attempt may begin, at the next node. Otherwise the failed node
    /// stays the current one, so that an error can name it.
    /// - Parameter least: the pause for which a node has asked.
    package mutating func goOn(mayWait: Bool, atLeast least: Duration = .zero) async -> Bool {
        guard hasNodeLeft || mayWait else { return false }
        if pace == .byAttempt || !hasNodeLeft {
            guard await pauses.wait(atLeast: least) else { return false }
        }
        failures = pace == .byRound && !hasNodeLeft ? 0 : failures + 1
        nodes.moveOn()
        return true
    }
}
