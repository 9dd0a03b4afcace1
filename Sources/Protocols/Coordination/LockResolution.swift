/// The steps that end one overdue lock (Percolator §2.2; TiKV's `CheckSecondaryLocks`).
///
///     status of the primary → [check each secondary → finish the primary] → finish the lock
///
/// The steps in brackets are those of an async commit. It is committed if every part has a
/// `minCommit`, and is rolled back otherwise. The verdict counts once the primary has recorded it.
/// History that this prevents: (1) one part has no `minCommit`, and the resolver decides on a
/// rollback, (2) the coordinator commits the primary, (3) the resolver rolls back its lock.
///
/// If the request records its outcome, the resolver builds that from the `PartResults` of all
/// parts, so it asks the others even after it has found a commit.
internal import Base
internal import Replication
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
    /// The version of a part that has committed.
    private var committed: Timestamp?
    /// One for each part so far; empty if the request records no outcome.
    private var results: [PartResults?] = []

    package init(of lock: LockID, primary: LockID) {
        self.lock = lock
        self.primary = primary
    }

    package var firstStep: CommitStep { .status(primary) }

    /// - Parameter outcome: nil if the step was refused.
    package mutating func next(after step: CommitStep, _ outcome: StepOutcome?) -> Next {
        switch (step, outcome) {
        case (.check, .committed(let found, let stored)):
            committed = found
            return next(with: stored)
        // Only a recovery loses a part of a committed transaction.
        case (.check, .finished) where committed != nil: return next(with: [])
        case (.check, .finished(.committed(let found))) where !results.isEmpty:
            committed = found
            return next(with: [])
        case (.check, .finished(let verdict)): return .send(.finish(primary, verdict, outcome: []))
        case (_, .finished(let verdict)):
            return step.lock == lock ? .resolved : .send(.finish(lock, verdict, outcome: []))
        case (_, .locked(minCommit: nil, _, _)):
            return .send(.finish(primary, .rolledBack, outcome: []))
        case (_, .locked(let minCommit?, let secondaries, let stored)):
            version = max(version, minCommit)
            unchecked += secondaries.enumerated().map {
                LockID(start: primary.start, part: $0.offset + 1, anchor: $0.element)
            }
            return next(with: stored)
        default: return .postponed
        }
    }

    private mutating func next(with stored: Bytes) -> Next {
        do throws(DecodeError) {
            if !stored.isEmpty || !results.isEmpty {
                results.append(try PartResults(decoding: stored))
            }
        } catch {
            // The locks have decided, so the commit goes on. Repetitions get `outcome_expired`.
            results.append(nil)
        }
        guard unchecked.isEmpty else { return .send(.check(unchecked.removeFirst())) }
        let version = committed ?? version
        let record = results.isEmpty ? [] : PartResults.record(of: results, at: version)
        return .send(.finish(primary, .committed(version), outcome: record))
    }
}
