/// The way of one versioned write from its rule to its timestamp.
///
///     decide by a time ─▶ `step(after:)` ─▶ `stamp` ─▶ joins the next entry
///          ▲                                   │
///          └──── a value that it has read expires before the timestamp
///
/// Outside region 1 a leader knows the time only from its last grant, which may be old. A decision
/// by that time is safe, because `stamp` compares it with a new timestamp. A failure gets no
/// timestamp, so the write first asks for the time and decides again.
package import Base
package import Commands
package import Transactions

package struct TransactionAttempt: Sendable {
    package enum Step: Sendable {
        case askForTime
        case commit(TransactionDecision)
        case store(StepDecision)
        /// Nothing is written.
        case answer(TransactionOutcome)
        case refuse(Refusal)
    }

    package enum Stamp: Hashable, Sendable {
        case version(Timestamp)
        /// Decide again by this time. `isStarved` if that has happened again and again.
        case outdated(by: WallTime, isStarved: Bool)
    }

    /// The time by which the rule has decided what has expired.
    private var decidedAt = WallTime(milliseconds: 0)
    private var hasAskedForTime = false
    /// Outside region 1: whether the last granted timestamp is its own.
    package private(set) var hasTimestamp = false
    private var outdatedCount = 0
    /// The first and the last expiry that a step of two-phase commit writes.
    private(set) var expiries: ClosedRange<WallTime>?

    package init() {}

    /// Whether the write would be decided by the time of an earlier grant.
    package func hasOldTime(isOracle: Bool) -> Bool { !isOracle && !hasAskedForTime }

    package mutating func noteTime() { hasAskedForTime = true }
    package mutating func noteTimestamp() { hasTimestamp = true }
    package mutating func noteDecision(by wall: WallTime) { decidedAt = wall }
    mutating func noteStored(_ decision: StepDecision) { expiries = decision.expiries }

    /// - Parameter isNamed: whether the request has an `Idempotency-Key`. Its failures are then
    ///   recorded like a commit.
    package func step(after ruling: TransactionRuling, isNamed: Bool, isOracle: Bool) -> Step {
        let hasOldTime = hasOldTime(isOracle: isOracle)
        switch ruling {
        // The values that have caused these failures may have expired.
        case .failed where hasOldTime, .rangeTooLarge where hasOldTime,
            .answerTooLarge where hasOldTime:
            return .askForTime
        case .decided(let decision): return .commit(decision)
        case .stepped(let decision): return .store(decision)
        case .recorded(let outcome): return .answer(outcome)
        case .failed(let failure):
            return isNamed && failure != .keyTaken
                ? .commit(TransactionDecision(failure: failure))
                : .answer(TransactionOutcome(failure: failure))
        case .conflicting(let conflicts):
            return isNamed
                ? .commit(TransactionDecision(conflicts: conflicts))
                : .answer(TransactionOutcome(conflicts: conflicts))
        case .rangeTooLarge: return .refuse(.rangeTooLarge)
        case .answerTooLarge: return .refuse(.answerTooLarge)
        case .versionExpired(let oldest): return .refuse(.versionExpired(oldest: oldest.rawValue))
        case .unwanted, .notCached, .garbage, .expiries, .section, .locks:
            return .refuse(.deadlineExceeded)
        }
    }

    /// Takes the timestamp of a decision. Other transactions may have advanced the time while a
    /// reader thread evaluated it. History: (1) a transaction reads a lock that ends at 1000, (2)
    /// another client finds at 1001 that it has ended, (3) the first one commits at 1002 as if it
    /// held the lock.
    /// - Parameter validUntil: the first expiry of a value that the decision has read.
    package mutating func stamp(
        writes: Bool, validUntil: WallTime?, from time: inout RegionTime, at now: Now
    ) -> Stamp {
        hasTimestamp = false
        let version = writes ? time.issueCommit(at: now.wall) : time.issuePresent(at: decidedAt)
        guard let validUntil, validUntil <= version.wall else { return .version(version) }
        outdatedCount += 1
        return .outdated(by: version.wall, isStarved: outdatedCount >= Limits.decisionsWithoutLocks)
    }
}
