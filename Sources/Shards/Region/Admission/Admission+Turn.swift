/// What the `Admission` tells a write that wants to begin.
package import Commands

extension Admission {
    package enum Turn: Hashable, Sendable {
        case begins
        case waits(Cause)
        case refused(Refusal)
        /// The locks alone give the answer. It does no harm if this replica no longer leads.
        case answered(Outcome)
    }

    package enum Cause: Hashable, Sendable {
        case latch, lock
        /// The write has closed its range, and begins through `takeReadyRanges`.
        case olderWrites
        /// A closed range, an earlier step or an earlier transaction.
        case turn
    }
}
