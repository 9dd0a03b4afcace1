/// The coordinator of one transaction that commits in two phases (Percolator §2.2).
///
///     start timestamp → prewrite the primary part → prewrite the others → commit timestamp
///         → finish the primary, which decides → answer the client → finish the others
///
/// Async commit answers earlier, if every lock has a `minCommit`. Otherwise the same attempt
/// continues as above:
///
///     start timestamp → prewrite all parts → answer the client → finish all parts
///
/// A lock does not keep a value from expiring. A part that has read a value which has expired at
/// the commit timestamp is prewritten again at that timestamp, before the primary is finished.
///
/// Claims in unique indexes are probed before the commit timestamp (`ClaimProbes`).
///
/// It stores nothing. If it stops, the leaders finish its parts (`LockResolution`).
///
/// Transactions cannot deadlock, because a prewrite waits for a lock only while its transaction has
/// no lock on higher keys. The first attempt sends several prewrites at once, which therefore do
/// not wait, except for locks that are being removed. If one is blocked, the next attempt locks the
/// parts one by one in the order of keys. The name comes before all keys, so it joins a part only
/// in the first attempt, and that part never waits.
///
/// Each attempt reads and decides anew, so the coordinator may begin again after any rollback. It
/// never begins again while the verdict of the primary is unknown
/// (docs/dev/bugs-of-other-systems.md row 95).
package import Base
internal import Commands
internal import Replication
package import Transactions

package struct TwoPhaseCommit: Sendable {

    /// nil after the answer, which frees the values.
    var plan: CommitPlan?
    private var anchors: [Key]
    /// See `CommitPlan.isSmall`.
    package let isSmall: Bool
    private let allowsAsyncCommit: Bool
    var phase = Phase.done
    var attempt = CommitAttempt()
    private(set) var branch = CommitPlan.Branch.then
    var widened = WidenedUndo()
    private var isInKeyOrder = false
    private var hasMetAlias = false
    /// When the next heartbeat is due, or the wait for a rollback ends.
    private var due: Instant?
    /// When the next round of probes or the next attempt may begin.
    var pauseEnd: Instant?
    package private(set) var restartCount = 0
    /// Whether the client was answered directly after the prewrites.
    package private(set) var hasCommittedAsync = false

    /// See `Prewrite.mayOmitIntents`.
    package var mayOmitIntents = false
    /// Whether it ends with its answer to a small commit, and leaves the finishes to the leaders.
    package var sendsNotices = false

    package init(_ plan: CommitPlan) {
        var plan = plan
        allowsAsyncCommit = plan.allowsAsyncCommit
        if allowsAsyncCommit { plan.joinName() }
        self.plan = plan
        anchors = plan.anchors
        isSmall = plan.isSmall
    }

    package var nextDeadline: Instant? { pauseEnd.map { min($0, due ?? $0) } ?? due }
    package var isDone: Bool { if case .done = phase { true } else { false } }

    package mutating func step(_ event: Event, at now: Instant, into effects: inout [Effect]) {
        switch event {
        case .started: beginAttempt(&effects)
        case .startedAt(let start):
            resetAttempt()
            attempt.hasOldStart = true
            beginPrewrites(start, at: now, &effects)
        case .answered(.heartbeat, _): break
        case .answered(let step, let outcome): take(outcome, of: step, at: now, &effects)
        case .timestamped(let outcome): takeTimestamp(outcome, at: now, &effects)
        case .regions(let map): beginProbes(by: map, at: now, &effects)
        case .deadlineReached:
            if let pauseEnd, pauseEnd <= now { endPause(at: now, &effects) }
            guard let end = due, end <= now else { return }
            if case .retracting = phase {
                due = nil
                return answer(Self.unknown, &effects)
            }
            due = now + Limits.lockHeartbeat
            effects.append(.send(.heartbeat(lock(0))))
        case .abandoned:
            if case .prewriting = phase, isInDoubt { retract(&effects) }
            switch phase {
            case .retracting:
                phase = .retracting(.deadlineExceeded)
                due = now + Limits.rollbackWait
            case .takingStartTimestamp, .prewriting, .probing, .takingCommitTimestamp, .pausing:
                giveUp(.deadlineExceeded, &effects)
            case .deciding: answer(Self.unknown, &effects)
            case .finishing, .done: answer(.refused(.deadlineExceeded), &effects)
            }
        }
    }

    private mutating func take(
        _ outcome: Outcome, of step: CommitStep, at now: Instant, _ effects: inout [Effect]
    ) {
        switch (phase, outcome) {
        case (.prewriting, _) where attempt.awaitsNames:
            for due in attempt.collect((step, outcome), hasAlias: plan?.hasAlias == true) {
                if case .prewriting = phase { takePrewrite(due.outcome, of: due.step, &effects) }
            }
        case (.prewriting, _): takePrewrite(outcome, of: step, &effects)
        case (.probing, _):
            guard case .probe(let probe) = step else { return }
            follow(attempt.probes?.receive(outcome, of: probe), at: now, &effects)
        case (.deciding(let wanted, let result), .commitStep(.finished(let verdict))):
            if verdict == wanted { answer(result, &effects) }
            finishParts(verdict, &effects)
        case (.retracting(let refusal), .commitStep(.finished(let verdict))):
            if verdict != .rolledBack { answer(Self.unknown, &effects) }
            if let refusal { answer(.refused(refusal), &effects) }
            finishParts(verdict, &effects)
        case (.deciding, _), (.retracting, _):
            answer(Self.unknown, &effects)
            end(&effects)
        case (.finishing(let verdict), _):
            // A part that could not be finished is resolved by its leader.
            attempt.stepsInFlight -= 1
            sendVerdicts(verdict, &effects)
        case (.takingStartTimestamp, _), (.takingCommitTimestamp, _), (.pausing, _), (.done, _):
            break
        }
    }

    private mutating func takeTimestamp(
        _ outcome: Outcome, at now: Instant, _ effects: inout [Effect]
    ) {
        switch (phase, outcome) {
        case (.takingStartTimestamp, .timestamps(.issued(let start))):
            beginPrewrites(start, at: now, &effects)
        case (.takingCommitTimestamp, .timestamps(.issued(let version))):
            decide(at: version, &effects)
        case (.takingStartTimestamp, _), (.takingCommitTimestamp, _):
            giveUp(outcome.definiteRefusal ?? .noLeader, &effects)
        default: break
        }
    }

    // MARK: The first phase

    private mutating func resetAttempt() {
        attempt = CommitAttempt(partCount: anchors.count)
        // No single part knows that the second branch is the right one, or the result of an undo.
        attempt.isAsync = allowsAsyncCommit && branch == .then && widened.avoided == nil
        if attempt.isAsync { attempt.writes = plan?.writtenRanges(branch) }
    }

    mutating func beginAttempt(_ effects: inout [Effect]) {
        resetAttempt()
        phase = .takingStartTimestamp
        effects.append(.ask(.start))
    }

    private mutating func beginPrewrites(
        _ start: Timestamp, at now: Instant, _ effects: inout [Effect]
    ) {
        (attempt.start, attempt.beganAt) = (start, now)
        phase = .prewriting
        due = now + Limits.lockHeartbeat
        sendPrewrites(&effects)
    }

    /// The primary is locked before any other part, so that a resolver does not roll back a slow
    /// transaction. The parts of an async commit are small, and are sent together.
    private mutating func sendPrewrites(_ effects: inout [Effect]) {
        let isLast = attempt.stepsInFlight == 0 && attempt.nextPart == anchors.count - 1
        let isAlone = isInKeyOrder || attempt.nextPart == 0 || isLast
        let isAtOnce = attempt.isAsync && !isInKeyOrder
        let window = isAtOnce ? anchors.count : isAlone ? 1 : Limits.partsInFlight
        while let plan, attempt.stepsInFlight < window, attempt.nextPart < anchors.count {
            var prewrite = attempt.nextPrewrite(of: plan, branch)
            let isHighest = attempt.nextPart == anchors.count && !plan.isPrimaryHighest
            prewrite.canWait = isAtOnce ? isHighest : isAlone
            prewrite.mayOmitIntents = mayOmitIntents
            effects.append(.send(.prewrite(prewrite)))
        }
    }

    private mutating func takePrewrite(
        _ outcome: Outcome, of step: CommitStep, _ effects: inout [Effect]
    ) {
        let part = step.lock?.part ?? 0
        attempt.stepsInFlight -= 1
        if case .commitStep(.prepared(let prepared)) = outcome {
            if case .prewrite(let sent) = step, sent.positions != nil {
                let place = part == 0 ? 0 : attempt.results.count
                attempt.results.insert(PartResults(of: sent, prepared.outcome.results), at: place)
            }
            return take(prepared, ofPart: part, &effects)
        }
        if case .refused(.outcomeUnknown) = outcome {
            return isInDoubt ? retract(&effects) : finishParts(.rolledBack, &effects)
        }
        if attempt.revision == nil { attempt.locked.removeAll { $0 == part } }
        if case .commitStep(.recorded(let recorded)) = outcome {
            // An alias counts only if the primary has no record afterwards. History: (1) the
            // primary lock expires, (2) a copy of the request commits, (3) part 1 finds its alias.
            if part == 0 || hasMetAlias { answer(.transaction(recorded), &effects) }
            hasMetAlias = true
        } else if part == 0, plan?.isJoined == true, outcome.needsSeparateName {
            // Without the name, the highest part may wait although all are sent at once.
            isInKeyOrder = outcome.isRetry && plan?.isPrimaryHighest == false
            return finishParts(.rolledBack, &effects)
        } else if outcome.heldKey != nil {
            // With its other locks it would hold up readers for as long as that client likes.
            answer(outcome, &effects)
        } else if let refusal = outcome.definiteRefusal {
            answer(.refused(refusal), &effects)
        }
        isInKeyOrder = true
        finishParts(.rolledBack, &effects)
    }

    private mutating func take(
        _ prepared: PreparedPart, ofPart part: Int, _ effects: inout [Effect]
    ) {
        attempt.note(prepared, ofPart: part)
        if let failure = widened.avoided, attempt.undoneBytes > Limits.widenedUndoBytes {
            return fail(failure, &effects)
        }
        if !prepared.outcome.conflicts.isEmpty {
            let failure = TransactionOutcome(conflicts: prepared.outcome.conflicts)
            // The primary may have no lock yet, and has no outcome to record.
            guard !isSmall || plan?.identity != nil else {
                answer(.transaction(failure), &effects)
                return finishParts(.rolledBack, &effects)
            }
            attempt.failure = failure
            effects.append(.withdrawSteps)
            return takeCommitTimestamp(&effects)
        }
        if branch == .then, prepared.outcome.mismatch != nil,
            !isSmall || plan?.hasOtherBranch != false || attempt.revision != nil
        {
            branch = .otherwise
            return finishParts(.rolledBack, &effects)
        }
        sendPrewrites(&effects)
        sendRevisions(&effects)
        if attempt.stepsInFlight == 0 { judgeParts(&effects) }
    }

    /// All parts are locked. A failed operation counts only if its branch was the right one.
    private mutating func judgeParts(_ effects: inout [Effect]) {
        let parts = attempt.prepared.compactMap(\.self)
        if attempt.isAsync, let plan, let version = parts.compactMap(\.minCommit).max() {
            let outcome = plan.outcome(of: parts, branch, at: version)
            return commitAsync(outcome, &effects)
        }
        let mismatch = plan?.mismatch(in: parts)
        if branch == .then, let mismatch {
            // The other branch is empty, and these locks keep the comparisons as they are.
            branch = .otherwise
            attempt.failure = TransactionOutcome(version: .zero, mismatch: mismatch, results: [])
            return takeCommitTimestamp(&effects)
        }
        if branch == .otherwise && mismatch == nil || attempt.hasOutdatedFailure
            || attempt.hasLateClaims
        {
            branch = .then
            return finishParts(.rolledBack, &effects)
        }
        if let excess = parts.lazy.compactMap(\.excess).first {
            return giveUp(excess == .range ? .rangeTooLarge : .answerTooLarge, &effects)
        }
        if let failure = parts.lazy.compactMap(\.outcome.failure).first {
            guard failure != .keyTaken else {
                answer(.transaction(TransactionOutcome(failure: failure)), &effects)
                return finishParts(.rolledBack, &effects)
            }
            attempt.failure = TransactionDecision(failure: failure).outcome(at: .zero)
        } else if parts.contains(where: { !$0.claims.isEmpty }) {
            phase = .probing
            return effects.append(.needsRegions)
        }
        decideWithTimestamp(&effects)
    }

    mutating func decideWithTimestamp(_ effects: inout [Effect]) {
        guard let version = attempt.revision?.version else { return takeCommitTimestamp(&effects) }
        decide(at: version, &effects)
    }

    /// It is taken after all prewrites, so every reader with a later timestamp finds all locks.
    private mutating func takeCommitTimestamp(_ effects: inout [Effect]) {
        phase = .takingCommitTimestamp
        effects.append(.ask(.commit(plan?.writtenRanges(branch) ?? [.all])))
    }

    // MARK: Async commit

    /// Whether a resolver may find that all parts have a `minCommit`.
    private var isInDoubt: Bool { attempt.isAsync && attempt.nextPart == anchors.count }

    /// The locks have decided: every resolver arrives at the same verdict. So no part waits for the
    /// primary, and a committed one keeps its verdict in the place of its lock (`OutcomeSearch`).
    private mutating func commitAsync(_ outcome: TransactionOutcome, _ effects: inout [Effect]) {
        hasCommittedAsync = true
        if !attempt.results.isEmpty {
            attempt.record = PartResults.record(of: attempt.results, at: outcome.version)
        }
        answer(.transaction(outcome), &effects)
        finishParts(.committed(outcome.version), &effects)
    }

    /// Rolls back the primary alone, where a resolver records its verdict too. History that this
    /// prevents: (1) the response to the last prewrite is lost, (2) a resolver commits all parts,
    /// (3) the coordinator begins again, and the transaction takes effect twice.
    private mutating func retract(_ effects: inout [Effect]) {
        effects.append(.withdrawSteps)
        phase = .retracting(nil)
        due = nil
        finishPrimary(.rolledBack, &effects)
    }

    // MARK: The second phase

    private mutating func decide(at version: Timestamp, _ effects: inout [Effect]) {
        let parts = attempt.prepared.compactMap(\.self)
        let outdated = attempt.partsOutdated(at: version)
        guard let plan, outdated.isEmpty else { return revise(outdated, at: version, &effects) }
        var outcome = attempt.failure ?? plan.outcome(of: parts, branch, at: version)
        outcome.version = version
        let record = plan.identity.map { RecordedOutcome.encode(outcome, of: $0) } ?? []
        guard record.count <= Limits.outcomeBytes else { return giveUp(.answerTooLarge, &effects) }
        let verdict: Verdict = attempt.failure == nil ? .committed(version) : .failed(version)
        phase = .deciding(verdict, .transaction(outcome))
        finishPrimary(verdict, outcome: record, &effects)
    }

    private mutating func finishPrimary(
        _ verdict: Verdict, outcome: Bytes = [], _ effects: inout [Effect]
    ) {
        attempt.locked.removeAll { $0 == 0 }
        effects.append(.send(.finish(lock(0), verdict, outcome: outcome)))
    }

    /// Only while neither this coordinator nor a resolver can have committed the primary.
    mutating func giveUp(_ refusal: Refusal, _ effects: inout [Effect]) {
        answer(.refused(refusal), &effects)
        finishParts(.rolledBack, &effects)
    }

    /// Unlocks all parts. If the client has no answer by then, the next attempt follows.
    mutating func finishParts(_ verdict: Verdict, _ effects: inout [Effect]) {
        effects.append(.withdrawSteps)
        phase = .finishing(verdict)
        due = nil
        attempt.prepared = []
        attempt.stepsInFlight = 0
        sendVerdicts(verdict, &effects)
    }

    private mutating func sendVerdicts(_ verdict: Verdict, _ effects: inout [Effect]) {
        while isSmall || attempt.stepsInFlight < Limits.partsInFlight, !attempt.locked.isEmpty {
            let id = lock(attempt.locked.removeFirst())
            var step = CommitStep.finish(id, verdict, outcome: [])
            if isSmall, case .committed(let version) = verdict {
                step = .finishLater(id, version, outcome: id.part == 0 ? attempt.record : [])
            }
            let isNotice = sendsNotices && hasCommittedAsync
            effects.append(isNotice ? .notify(step) : .send(step))
            if !isNotice { attempt.stepsInFlight += 1 }
        }
        guard attempt.stepsInFlight == 0 else { return }
        plan?.separateName()
        guard let plan else { return end(&effects) }
        anchors = plan.anchors
        restartCount += 1
        if pauseEnd == nil { beginAttempt(&effects) } else { phase = .pausing }
    }

    mutating func answer(_ outcome: Outcome, _ effects: inout [Effect]) {
        if plan.take() != nil { effects.append(.answer(outcome)) }
    }

    private mutating func end(_ effects: inout [Effect]) {
        effects.append(.withdrawSteps)
        phase = .done
        (due, pauseEnd) = (nil, nil)
    }

    private func lock(_ part: Int) -> LockID {
        LockID(start: attempt.start, part: part, anchor: anchors[part])
    }

    private static let unknown = Outcome.refused(
        .outcomeUnknown("the commit was sent, and no leader has confirmed it in time"))
}
