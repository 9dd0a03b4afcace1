/// Deletes a range of raw keys atomically in several regions: two-phase commit with presumed abort.
///
/// 1. The first region (the primary) and then the others count their keys and store an intent,
///    which closes the keys for reads and writes.
/// 2. The primary records the decision in its intent. This is the moment of the delete.
/// 3. The other regions delete their keys and their intents, and the primary does so last.
///
/// So an intent whose primary has no intent was cancelled. A leader with an overdue intent runs
/// this coordinator as a resolver, which asks the primary and finishes the work.
///
/// Deletes cannot deadlock. The first attempt prepares the other regions in parallel, and never
/// waits for them. If one is busy, the next attempt takes the regions in key order, and waits.
///
/// A prepare with an unknown outcome is never repeated; a new attempt begins. History that this
/// prevents: (1) the repeated prepare succeeds, and its region applies the delete, (2) a client
/// writes there, (3) the first prepare arrives, and a resolver applies the delete again.
package import Base
package import Commands
internal import Raw
package import Replication
internal import Storage

package struct CrossRegionDeletion: Sendable {
    package enum Event: Sendable {
        /// Also starts the coordinator.
        case deadlineReached
        case answered(DeletionStep, Outcome)
        /// No region has taken the step, and its keys now span regions.
        case returned(DeletionStep)
        /// The client's deadline has passed, or the client has left.
        case abandoned
    }

    package enum Effect: Hashable, Sendable {
        case send(DeletionStep)
        /// Emitted once, and never by a resolver.
        case answer(Outcome)
    }

    private enum Phase: Hashable, Sendable {
        case preparing, committing, applyingOthers, applyingLast, cancelling, asking, done
    }

    private struct Attempt: Sendable {
        var id: DeletionID?
        /// The pieces that may have an intent. The first one is applied last.
        var closed: [KeyRange] = []
        var live = 0
        var weight = RangeWeight.none
        /// The number of commit steps whose outcome is unknown.
        var unknownCommits = 0
    }

    private let range: KeyRange
    private var phase = Phase.preparing
    /// The keys to which the step of this phase is still to be sent.
    private var pieces: RangePieces
    private var hasPhaseFailed = false
    private var attempt = Attempt()
    private var attemptCount = 1
    private var isOrdered = false
    private var isAnswered = false
    /// When the next heartbeat is due.
    package private(set) var nextDeadline: Instant?

    package init(_ range: KeyRange) {
        self.range = range
        pieces = RangePieces([range])
    }

    package init(resolving intent: DeletionIntent) {
        self.init(intent.whole)
        isAnswered = true
        attempt.id = intent.id
        attempt.closed = [intent.keys]
        if intent.isPrimary { attempt.closed.append(range.rest(after: intent.keys)) }
        begin(.asking, [primaryKey])
    }

    package var isDone: Bool { phase == .done }

    private var primaryKey: KeyRange { KeyRange(start: range.start, end: range.start.successor) }

    package mutating func step(
        _ event: Event, by map: RegionMap, at now: Instant, into effects: inout [Effect]
    ) {
        switch event {
        case .deadlineReached:
            guard let due = nextDeadline, due <= now else { break }
            nextDeadline = now + Limits.lockHeartbeat
            effects.append(.send(DeletionStep(.heartbeat, id: attempt.id, keys: primaryKey)))
        case .returned(let step): pieces.putBack(step.keys)
        case .answered(let step, let outcome):
            guard step.action != .heartbeat else { break }
            pieces.finishPiece()
            receive(outcome, of: step, at: now, into: &effects)
        case .abandoned: abandon(into: &effects)
        }
        if phase == .preparing, hasPhaseFailed {
            pieces.stop()
            // The intents expire even if a prepare in flight takes long.
            nextDeadline = nil
        }
        while pieces.isDone, !isDone { beginNextPhase(into: &effects) }
        while let action,
            let keys = pieces.next(
                by: map, limit: action == .prepare ? 1 : Limits.regionsWrittenAtOnce)
        {
            effects.append(.send(DeletionStep(action, id: attempt.id, keys: keys, of: range)))
        }
    }

    private var action: DeletionStep.Action? {
        switch phase {
        case .preparing: attempt.id == nil || isOrdered ? .prepare : .tryPrepare
        case .committing: .commit
        case .applyingOthers, .applyingLast: .apply
        case .cancelling: .cancel
        case .asking: .status
        case .done: nil
        }
    }

    private mutating func begin(_ next: Phase, _ ranges: [KeyRange] = []) {
        phase = next
        pieces = RangePieces(ranges)
        hasPhaseFailed = false
    }

    private mutating func beginNextPhase(into effects: inout [Effect]) {
        switch phase {
        case .preparing where hasPhaseFailed: begin(.cancelling, attempt.closed)
        case .preparing: begin(.committing, [primaryKey])
        case .applyingOthers where !hasPhaseFailed: begin(.applyingLast, [attempt.closed[0]])
        case .applyingOthers, .applyingLast:
            // After a failure the primary keeps the decision, and resolvers apply it.
            answer(.raw(.rangeDeleted(count: attempt.live, dryRun: false)), into: &effects)
            begin(.done)
        case .cancelling where !isAnswered && attemptCount < Limits.deletionAttempts:
            (attempt, nextDeadline) = (Attempt(), nil)
            attemptCount += 1
            begin(.preparing, [range])
        case .cancelling, .committing, .asking, .done:
            answer(phase == .committing ? Self.unknown : .refused(.noLeader), into: &effects)
            begin(.done)
        }
    }

    private mutating func receive(
        _ outcome: Outcome, of step: DeletionStep, at now: Instant, into effects: inout [Effect]
    ) {
        switch (phase, outcome) {
        case (.preparing, .rangeDeletion(.prepared(let id, let live, let weight))):
            if attempt.id == nil { nextDeadline = now + Limits.lockHeartbeat }
            attempt.id = id
            attempt.closed.append(step.keys)
            attempt.live += live
            attempt.weight.keys += weight.keys
            attempt.weight.keyBytes += weight.keyBytes
            if attempt.weight.keys > Limits.keysPerRangeDelete
                || attempt.weight.keyBytes - attempt.weight.keys > Limits.keyBytesPerRangeDelete
            {
                hasPhaseFailed = true
                answer(.refused(.rangeTooLarge), into: &effects)
            }
        case (.preparing, .rangeDeletion(.busy)): (hasPhaseFailed, isOrdered) = (true, true)
        case (.preparing, .refused(.outcomeUnknown)), (.preparing, .refused(.deadlineExceeded)):
            hasPhaseFailed = true
            if attempt.id != nil { attempt.closed.append(step.keys) }
        case (.preparing, _):
            hasPhaseFailed = true
            answer(outcome, into: &effects)
        case (.committing, .rangeDeletion(.committed)), (.asking, .rangeDeletion(.committed)):
            begin(.applyingOthers, Array(attempt.closed.dropFirst()))
        case (.committing, .refused(.outcomeUnknown)):
            attempt.unknownCommits += 1
            if attempt.unknownCommits < Limits.deletionAttempts { begin(.committing, [primaryKey]) }
        // After an unknown commit, `absent` may mean that resolvers have applied the delete.
        case (.committing, _) where attempt.unknownCommits == 0: begin(.cancelling, attempt.closed)
        case (.asking, .rangeDeletion(.absent)):
            begin(.cancelling, [attempt.closed[0]])
        default: if outcome != .rangeDeletion(.absent) { hasPhaseFailed = true }
        }
    }

    private mutating func abandon(into effects: inout [Effect]) {
        switch phase {
        case .preparing, .cancelling:
            hasPhaseFailed = true
            answer(.refused(.deadlineExceeded), into: &effects)
        case .committing: answer(Self.unknown, into: &effects)
        case .applyingOthers, .applyingLast:
            answer(.raw(.rangeDeleted(count: attempt.live, dryRun: false)), into: &effects)
        case .asking, .done: break
        }
    }

    private mutating func answer(_ outcome: Outcome, into effects: inout [Effect]) {
        if !isAnswered { effects.append(.answer(outcome)) }
        isAnswered = true
    }

    private static let unknown = Outcome.refused(
        .outcomeUnknown("the first region of the range did not confirm the delete"))
}
