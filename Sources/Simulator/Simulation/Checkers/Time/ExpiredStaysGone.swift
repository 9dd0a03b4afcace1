/// After a response has reported a value as absent, no later response returns it, regardless of
/// clock changes, leader changes and restarts.
///
/// `Linearizability` cannot check this for expiring values, because it uses a clock, and a clock
/// that was set back would allow any result. Stale reads are exempt.
internal import Base

package struct ExpiredStaysGone {
    /// The responses that reported a key as absent, in order of arrival.
    private struct Absences {
        var endedAt: [Instant] = []
        /// For each response, the latest start of any request up to and including it.
        var invokedAt: [Instant] = []

        /// The latest request that was answered before that instant.
        func latest(before instant: Instant) -> Instant? {
            var (low, high) = (0, endedAt.count)
            while low < high {
                let middle = (low + high) / 2
                if endedAt[middle] < instant { low = middle + 1 } else { high = middle }
            }
            return low == 0 ? nil : invokedAt[low - 1]
        }
    }

    private let calls: [Call]

    package init(calls: [Call]) { self.calls = calls.filter { $0.ask?.staleMilliseconds == nil } }

    package func violations() -> [Violation] {
        var written: [Bytes: Instant] = [:]
        var absences: [Key: Absences] = [:]
        for call in calls.sorted(by: { $0.effectBefore < $1.effectBefore })
        where call.isAcknowledged {
            if let stored = call.command.storedValue { written[stored.value] = call.effectBefore }
            for (key, seen) in call.seenValues where seen == .absent {
                let last = absences[key]?.invokedAt.last ?? .origin
                absences[key, default: Absences()].endedAt.append(call.effectBefore)
                absences[key]?.invokedAt.append(max(last, call.invokedAt))
            }
        }
        return calls.flatMap { call in
            call.seenValues.compactMap { key, seen in
                guard case .value(let value, _) = seen, let there = written[value],
                    let absent = absences[key]?.latest(before: call.invokedAt), absent > there
                else { return nil }
                return Violation(
                    checker: .expiry,
                    message: "call \(call.id) \(call.command.shown) returns \(value.shownValue), "
                        + "which an earlier answer said was gone")
            }
        }
    }
}
