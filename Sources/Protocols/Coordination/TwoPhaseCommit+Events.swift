/// What the coordinator of a commit is told, what it asks for, and its phases.
package import Commands
package import Replication
package import Transactions

extension TwoPhaseCommit {
    package enum Event: Sendable {
        case started
        /// The same with an unused timestamp, which may be older than the request.
        case startedAt(Timestamp)
        /// Each step gets one outcome, unless it was withdrawn.
        case answered(CommitStep, Outcome)
        /// The outcome of an `ask`.
        case timestamped(Outcome)
        /// The immediate answer to `needsRegions`.
        indirect case regions(RegionMap)
        case deadlineReached
        /// The request's time is over, or its client has left.
        case abandoned
    }

    package enum Effect: Hashable, Sendable {
        case send(CommitStep)
        /// Like `send`, but it gets no outcome.
        case notify(CommitStep)
        case ask(TimestampStep)
        /// The outcomes of all steps so far are no longer needed.
        case withdrawSteps
        /// Asks for the region map, which only probes need. This is the last effect of its event.
        case needsRegions
        /// The one answer to the client.
        case answer(Outcome)
    }

    enum Phase: Sendable {
        case takingStartTimestamp
        case prewriting
        case probing
        case takingCommitTimestamp
        /// The primary part was asked for this verdict, which has this answer.
        case deciding(Verdict, Outcome)
        /// The primary part was asked to roll back what a resolver may commit. The request ends
        /// with the refusal, if there is one.
        case retracting(Refusal?)
        case finishing(Verdict)
        /// The attempt has given way to another claim, and has no locks any more.
        case pausing
        case done
    }
}
