/// Prewrites those parts of a commit again whose values have expired at its timestamp.
internal import Base
internal import Transactions

extension TwoPhaseCommit {
    /// A revised part writes no key that has no intent yet, or a latest read could have missed the
    /// write. So the attempt is rolled back after a failed operation, which has left no intents. An
    /// optimistic transaction is rolled back too, and its next attempt reports the conflict. So is
    /// an undo, which would take its own intents for versions.
    mutating func revise(_ parts: [Int], at version: Timestamp, _ effects: inout [Effect]) {
        guard attempt.revision == nil, attempt.failure == nil, plan?.isOptimistic == false,
            plan?.isUndo == false
        else {
            return finishParts(.rolledBack, &effects)
        }
        attempt.revision = (version, parts)
        phase = .prewriting
        sendRevisions(&effects)
    }

    mutating func sendRevisions(_ effects: inout [Effect]) {
        while let plan, attempt.stepsInFlight < Limits.partsInFlight,
            let prewrite = attempt.nextRevision(of: plan, branch)
        {
            effects.append(.send(.prewrite(prewrite)))
        }
    }
}
