/// The phase of a commit between its prewrites and its timestamp, if it has claims.
///
/// The timestamp follows the probes. History otherwise: (1) a claim gets 10, (2) the holder is
/// deleted at 12, (3) the probe finds no holder, and version 11 has a duplicate.
internal import Base
internal import Commands
internal import Replication
internal import Transactions

extension TwoPhaseCommit {
    mutating func beginProbes(by map: RegionMap, at now: Instant, _ effects: inout [Effect]) {
        guard case .probing = phase else { return }
        let claims = attempt.prepared.flatMap { $0?.claims ?? [] }
        attempt.probes = ClaimProbes(
            claims, of: attempt.start, by: map, lockTime: now.since(attempt.beganAt))
        if case let order = plan?.jointKeys, order != nil || plan?.isUndo == true {
            attempt.probes?.holders = ClaimHolders(of: claims, inOrder: order)
        }
        beginRound(at: now, &effects)
    }

    private mutating func beginRound(at now: Instant, _ effects: inout [Effect]) {
        attempt.beganAt = now
        follow(attempt.probes?.nextRound(), at: now, &effects)
    }

    mutating func follow(_ next: ClaimProbes.Next?, at now: Instant, _ effects: inout [Effect]) {
        switch next {
        case nil: invariant(false, "an attempt that probes has its probes")
        case .send(let probes): effects += probes.map { .send(.probe($0)) }
        case .pause(let pause): pauseEnd = now + pause
        case .commit: decideWithTimestamp(&effects)
        // The start is a spare timestamp, and the holder of the value may have expired since then.
        case .fail where attempt.hasOldStart, .refuseRows where attempt.hasOldStart:
            finishParts(.rolledBack, &effects)
        case .fail(let failure): fail(failure, &effects)
        case .refuseRows(let rows, let map): refuse(rows, by: map, &effects)
        case .giveWay:
            finishParts(.rolledBack, &effects)
            let round = now.since(attempt.beganAt)
            pauseEnd = now + ClaimProbes.pause(after: restartCount, of: attempt.start, round: round)
        case .refuse(let refusal): giveUp(refusal, &effects)
        }
    }

    /// Records the failure as the outcome of the request.
    mutating func fail(_ failure: TransactionOutcome.Failure, _ effects: inout [Effect]) {
        attempt.failure = TransactionOutcome(failure: failure)
        effects.append(.withdrawSteps)
        decideWithTimestamp(&effects)
    }

    /// An undo begins again with the holders. A batch and a restore record no outcome, and their
    /// gateway repeats them without the rows.
    private mutating func refuse(_ rows: [RefusedRow], by map: RegionMap, _ effects: inout [Effect])
    {
        let results = attempt.prepared.compactMap { $0?.outcome.results.first?.undone }
        if var wider = plan, let undo = wider.undo, undo.source == nil {
            if let failure = widened.widen(&wider, after: results, for: rows, by: map) {
                return fail(failure, &effects)
            }
            plan = wider
        } else {
            var outcome = TransactionOutcome(failure: rows[0].failure)
            (outcome.refusedRows, outcome.results) = (rows, results.map { .undone($0) })
            answer(.transaction(outcome), &effects)
        }
        finishParts(.rolledBack, &effects)
    }

    mutating func endPause(at now: Instant, _ effects: inout [Effect]) {
        pauseEnd = nil
        if case .probing = phase { return beginRound(at: now, &effects) }
        if case .pausing = phase { beginAttempt(&effects) }
    }
}

extension PreparedPart {
    /// Whether this revision claims more than the part that was probed before the timestamp.
    func claimsMore(than probed: PreparedPart) -> Bool {
        claims.contains { revised in
            let earlier = probed.claims.first { $0.index == revised.index }
            return !Set(earlier?.all ?? []).isSuperset(of: revised.all)
        }
    }
}
