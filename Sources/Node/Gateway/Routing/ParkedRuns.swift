/// The requests whose run was refused without any effect, and waits to be sent again.
///
/// A run waits for a leader, or for the end of a range delete that has closed its keys. It is sent
/// again when the leader of its region becomes known, and at `nextDeadline` at the latest. All runs
/// share that one timer, so a run may be sent earlier than it asked for, but never later. The runs
/// leave in the order in which they came.
///
/// A request that ends meanwhile is not searched for. Its handle is stale, and is skipped by the
/// caller. `RetryAllowance` limits how long one request may wait.
package import Base

package struct ParkedRuns: Sendable {
    private var waiting: [CommandExchange.Handle] = []
    private var retryAt = Instant.distantFuture

    package init() {}

    package var nextDeadline: Instant { waiting.isEmpty ? .distantFuture : retryAt }

    package func isDue(at now: Instant) -> Bool { retryAt <= now }

    package mutating func park(_ exchange: CommandExchange.Handle, until deadline: Instant) {
        retryAt = min(retryAt, deadline)
        waiting.append(exchange)
    }

    /// Removes all runs, and stops the timer.
    package mutating func takeAll() -> [CommandExchange.Handle] {
        retryAt = .distantFuture
        defer { waiting = [] }
        return waiting
    }

    /// Removes some runs. The others keep their order and their timer.
    package mutating func take(
        where isTaken: (CommandExchange.Handle) -> Bool
    ) -> [CommandExchange.Handle] {
        var (taken, kept): ([CommandExchange.Handle], [CommandExchange.Handle]) = ([], [])
        for exchange in waiting {
            if isTaken(exchange) { taken.append(exchange) } else { kept.append(exchange) }
        }
        waiting = kept
        return taken
    }
}
