/// No other transaction delays a request for a lock much longer than its `wait_seconds`.
///
/// The checker looks at the leaders of one core, because under faults a client cannot tell such a
/// wait from a lost message.
package import Base

package struct LockWaitEnds: Sendable {
    /// A request may wait for a called write and then for a commit, and timers may be late.
    private static let patienceFactor = 3

    private var waited: [UInt64: Duration] = [:]
    private var lastTurn = Instant.origin

    package init() {}

    /// Takes the requests that wait after a turn, and the time of the core's clock.
    package mutating func observe(
        _ takers: [(write: UInt64, key: Key, wait: Duration, patience: Duration)], at now: Instant
    ) -> Violation? {
        let (before, gap) = (exchange(&waited, with: [:]), max(now, lastTurn).since(lastTurn))
        lastTurn = now
        for taker in takers {
            // A long gap between turns counts only in part, because a paused core can end no wait.
            let total = before[taker.write].map { $0 + min(gap, taker.patience / 2) } ?? .zero
            waited[taker.write] = total
            guard total > taker.wait + taker.patience * Self.patienceFactor else { continue }
            return Violation(
                checker: .progress,
                message: "a request may wait \(taker.wait) for \(taker.key.shown), "
                    + "and has waited \(total)")
        }
        return nil
    }
}
