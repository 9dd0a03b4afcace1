/// The requests of open transactions that wait for another two-phase commit, each with a reason
/// and an end.
///
/// A commit usually ends within a few round trips, so even `wait_seconds=0` has that much patience.
/// A commit that has outlasted it is *stalled*, perhaps by a silent store, and later requests have
/// none. History otherwise: (1) a stalled commit has 1,000 jobs, (2) a worker tries them in pieces
/// of 16, (3) it waits for each piece.
package import Base
package import Transactions

package struct CommitWaits: Sendable {
    package enum Reason: Hashable, Sendable {
        /// The holder of this key is committing, and its client may know the outcome already.
        case verdict(Key)
        /// A taker has got its new locks, and cannot read their keys yet.
        case newLocks
        /// A commit writes keys for which its transaction has no lock, or one that is too weak.
        case unlockedWrites

        /// The keys that may be reported as `held` when the wait ends. Granted locks are left out,
        /// because `held` would report them as lost.
        package func keys(of work: Transaction) -> [Key] {
            let locks = work.hold?.keys ?? []
            switch self {
            case .verdict(let key): return [key]
            case .newLocks: return locks.filter { !$0.isGranted }.map(\.key)
            case .unlockedWrites:
                let modes = Dictionary(
                    locks.filter(\.isGranted).map { ($0.key, $0.mode) }, uniquingKeysWith: max)
                return LockDemand(writesOf: work).keys.compactMap { key, needed in
                    modes[key].map { $0 >= needed } == true ? nil : key
                }
            }
        }
    }

    package struct Wait: Sendable {
        package let write: WriteTask.Handle
        package var reason: Reason
        let start: Instant
        let end: Instant
    }

    private var waits: [WriteTask.Handle: Wait] = [:]
    var stalled: Set<LockTable.Handle> = []

    package init() {}

    /// A write that waits again keeps its first end.
    package mutating func begin(
        _ write: WriteTask.Handle, for reason: Reason, until end: Instant, at now: Instant
    ) {
        waits[write, default: Wait(write: write, reason: reason, start: now, end: end)].reason =
            reason
    }

    /// Forgets the writes that have left. Returns the waits whose time is over, and the next end;
    /// nil if no write waits.
    package mutating func overdue(at now: Instant, where isPresent: (WriteTask.Handle) -> Bool)
        -> (waits: [Wait], next: Instant)?
    {
        waits = waits.filter { isPresent($0.key) }
        guard !waits.isEmpty else { return nil }
        return (
            waits.values.filter { $0.end <= now }.sorted { $0.write.number < $1.write.number },
            waits.values.map(\.end).filter { $0 > now }.min() ?? .distantFuture
        )
    }
}
