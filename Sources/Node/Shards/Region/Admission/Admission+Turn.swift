/// What the `Admission` tells a write that wants to begin, and what it gives it.
package import Commands

extension Admission {
    /// What one write holds, and where it is queued.
    struct Pass: Sendable {
        var latches: LatchHold?
        /// Set from the moment in which a member of a group begins.
        var group: WriteGroups.Handle?
        var ticket: TransactionGate.Ticket?
        /// The `RangeGate` epoch in which a raw write has begun.
        var epoch: UInt64?
        /// `LockTable.generation` when a versioned write has passed the gate.
        var lockGeneration: UInt64?
        /// Its share of `CoreWork.bulkBytes`; zero unless it is a bulk commit.
        var bulkBytes: UInt32 = 0
    }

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
