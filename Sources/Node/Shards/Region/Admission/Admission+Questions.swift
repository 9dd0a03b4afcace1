/// What the other parts of a region ask the `Admission`.
internal import Base
internal import Commands
internal import Transactions

extension Admission {
    var hasIntent: Bool { deletions.hasIntent }
    var isDeleting: Bool { !deletions.isIdle }
    /// The writes that wait for a closed range.
    var queuedCount: Int { ranges.queuedCount }

    /// History that this prevents: (1) a put is admitted and waits for a latch, (2) another store
    /// leads and locks the key, (3) this replica leads again, and the put ignores the lock.
    func hasSeenAllLocks(_ pass: Pass) -> Bool { pass.lockGeneration == locks.generation }

    /// Whether a versioned write has passed the gate, or its part has a lock.
    func hasLetIn(_ task: WriteTask) -> Bool {
        if case .commitStep(.prewrite(let part)) = task.command, locks.contains(part.id) {
            return true
        }
        return task.pass.lockGeneration != nil
    }

    /// Whether a write of this versioned key may have a timestamp, and no applied entry yet.
    func isBeingWritten(_ key: Key, on work: borrowing CoreWork) -> Bool {
        work.latches.isWritten(work.latches.slot(ofVersioned: key)) || gate.isRunning(on: key)
            || locks.hasAsyncWrite(of: key)
    }

    /// Whether the latches alone answer `isBeingWritten`.
    var hasOnlyLatchedWrites: Bool { !gate.hasWide && locks.isEmpty }

    /// Whether the state of all these keys is the same before and after the unapplied entries.
    func areSettled(_ keys: [Key], on work: borrowing CoreWork) -> Bool {
        for key in keys where isBeingWritten(key, on: work) { return false }
        return true
    }

    /// Describes something that is still held; nil if there is nothing.
    package var heldResource: String? {
        if !ranges.isIdle { return "a closed range" }
        if !gate.isEmpty { return "a place in the gate of transactions" }
        if keyLocks.count > 0 { return "\(keyLocks.count) locks of open transactions" }
        return locks.isEmpty ? nil : "\(locks.count) locks"
    }
}
