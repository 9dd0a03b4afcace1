/// What a gateway counts of two-phase commits.
internal import Commands
internal import Telemetry
internal import Transactions

struct CommitCounters: Sendable {
    private var committed: UInt64 = 0
    private var notCommitted: UInt64 = 0
    private var unknown: UInt64 = 0
    private var conflicts: UInt64 = 0
    private var replays: UInt64 = 0
    var asyncCommits: UInt64 = 0
    var restarts: UInt64 = 0
    var overloads: UInt64 = 0
    var locksResolved: UInt64 = 0

    /// Counts the answer to a client.
    mutating func count(_ answer: Outcome) {
        if case .transaction(let outcome) = answer {
            guard !outcome.isReplayed else { return replays += 1 }
            if outcome.isCommitted { committed += 1 } else { notCommitted += 1 }
            if !outcome.conflicts.isEmpty { conflicts += 1 }
        } else if case .refused(.outcomeUnknown) = answer {
            unknown += 1
        } else {
            notCommitted += 1
        }
    }

    func measure(into scrape: inout Scrape) {
        scrape.add(.twoPhaseCommits, committed, ["committed"])
        scrape.add(.twoPhaseCommits, notCommitted, ["not_committed"])
        scrape.add(.twoPhaseCommits, unknown, ["unknown"])
        scrape.add(.asyncCommits, asyncCommits)
        scrape.add(.transactionConflicts, conflicts)
        scrape.add(.transactionReplays, replays)
        scrape.add(.transactionRestarts, restarts)
        scrape.add(.locksResolved, locksResolved)
        scrape.add(.overloaded, overloads, [Refusal.Resource.largeTransactions.label])
    }
}
