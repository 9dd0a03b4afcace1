/// The steps that end one overdue lock (Percolator §2.2; TiKV's `CheckSecondaryLocks`).
///
///     status of the primary → [check each secondary → finish the primary] → finish the lock
///
/// The steps in brackets are those of an async commit. It is committed if every part has a
/// `minCommit`, and is rolled back otherwise. The verdict counts once the primary has recorded it.
/// History that this prevents: (1) one part has no `minCommit`, and the resolver decides on a
/// rollback, (2) the coordinator commits the primary, (3) the resolver rolls back its lock.
internal import Base
package import Transactions

package struct LockResolution: Sendable {
    package enum Next: Hashable, Sendable {
        case send(CommitStep)
        case resolved
        /// The transaction is alive, or a leader has not answered. The region reports the lock
        /// again.
        case postponed
    }

    private let lock: LockID
    private let primary: LockID
    /// The secondary parts that were not asked yet.
    private var unchecked: [LockID] = []
    /// The greatest `minCommit` so far.
    private var version = Timestamp.zero

    package init(of lock: LockID, primary: LockID) {
        self.lock = lock
        self.primary = primary
    }

    package var firstStep: CommitStep { .status(primary) }

    /// - Parameter outcome: nil if the step was refused.
    package mutating func next(after step: CommitStep, _ outcome: StepOutcome?) -> Next {
        switch (step, outcome) {
        case (.check, .finished(let verdict)): return .send(.finish(primary, verdict, outcome: []))
        case (_, .finished(let verdict)):
            return step.lock == lock ? .resolved : .send(.finish(lock, verdict, outcome: []))
        case (_, .locked(minCommit: nil, _)):
            return .send(.finish(primary, .rolledBack, outcome: []))
        case (_, .locked(let minCommit?, let secondaries)):
            version = max(version, minCommit)
            unchecked += secondaries.enumerated().map {
                LockID(start: primary.start, part: $0.offset + 1, anchor: $0.element)
            }
            guard unchecked.isEmpty else { return .send(.check(unchecked.removeFirst())) }
            return .send(.finish(primary, .committed(version), outcome: []))
        default: return .postponed
        }
    }
}
